sources += files(
  'http_access.c',
  'http_endpoint.c',
  'http_session.c',
  'intercept.c',
  'intercept_record.c',
  'intercept_response.c')
