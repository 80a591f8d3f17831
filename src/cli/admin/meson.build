cli_sources += files(
  'admin_call.c',
  'admin_client.c',
  'cmd_console.c',
  'cmd_key.c',
  'cmd_secret.c',
  'cmd_status.c')
