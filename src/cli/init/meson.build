cli_sources += files(
  'cmd_config_import.c',
  'cmd_init.c',
  'init_choices.c',
  'init_fields.c',
  'init_file.c',
  'init_outcome.c',
  'init_output.c',
  'init_profile.c',
  'init_recovery.c',
  'init_rule.c',
  'init_screen.c',
  'init_search.c',
  'init_token.c')
