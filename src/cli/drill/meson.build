cli_sources += files(
  'cmd_drill.c',
  'cmd_drill_init.c',
  'cmd_init.c',
  'command_drill.c',
  'drill_setup.c',
  'init_choices.c',
  'init_file.c',
  'init_outcome.c',
  'init_rule.c',
  'init_search.c',
  'trial.c',
  'trial_gateway.c',
)
