cli_sources += files(
  'call_request.c',
  'cmd_call.c')
