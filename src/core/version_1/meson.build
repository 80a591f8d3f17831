sources += files(
  'creation.c',
  'name_read.c',
  'named_read.c',
  'sign_in.c')
