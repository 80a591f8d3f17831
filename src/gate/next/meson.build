sources += files(
  'retry_after.c')
