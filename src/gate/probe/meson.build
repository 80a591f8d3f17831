sources += files(
  'ask.c',
  'ask_command.c',
  'ask_http.c',
  'ask_page.c',
  'ask_scope.c',
  'command_input.c',
  'freshness.c',
  'job.c',
  'key_values.c',
  'lookup_refusal.c',
  'other_results.c',
  'searched_values.c',
  'unmarking.c')
