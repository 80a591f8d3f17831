sources += files(
  'http_access.c',
  'http_endpoint.c',
  'http_response.c',
  'http_session.c',
  'remote.c')
