sources += files(
  'next_action.c',
  'retry_after.c')
