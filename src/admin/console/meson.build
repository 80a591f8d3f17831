sources += files(
  'api_events.c',
  'api_outcomes.c',
  'console.c',
  'console_files.c')
