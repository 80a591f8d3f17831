sources += files(
  'secret_match.c')
