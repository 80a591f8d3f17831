cli_sources += files(
  'cmd_drill.c',
  'cmd_drill_init.c')
