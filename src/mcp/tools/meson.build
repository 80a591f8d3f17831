sources += files(
  'http_result.c',
  'tools.c',
  'tools_list.c',
  'tools_read.c',
  'tools_request.c',
  'tools_status.c')
