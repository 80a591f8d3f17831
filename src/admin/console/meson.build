sources += files(
  'api_events.c',
  'api_outcomes.c',
  'console.c')
