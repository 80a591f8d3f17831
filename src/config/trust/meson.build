sources += files(
  'trust.c')
