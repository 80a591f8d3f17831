sources += files(
  'harmless.c',
  'trust.c')
