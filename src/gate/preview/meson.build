sources += files(
  'body.c',
  'mask.c',
  'preview.c',
  'token_shape.c')
