sources += files(
  'redactor.c',
  'secret_match.c')
