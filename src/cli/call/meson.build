cli_sources += files(
  'call_request.c',
  'call_view.c',
  'cmd_call.c',
  'cmd_call_prune.c')
