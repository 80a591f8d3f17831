sources += files(
  'body.c',
  'preview.c')
