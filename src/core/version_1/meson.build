sources += files(
  'creation.c',
  'name_read.c',
  'named_read.c',
  'named_read_model.c',
  'sign_in.c')
