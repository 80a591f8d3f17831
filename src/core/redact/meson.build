sources += files(
  'redactor.c',
  'secret_match.c',
  'sign_in_name.c')
