cli_sources += files(
  'cmd_drill.c',
  'cmd_drill_init.c',
  'command_drill.c',
  'drill_run.c',
  'drill_run_gateway.c',
  'drill_setup.c')
