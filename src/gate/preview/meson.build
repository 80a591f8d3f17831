sources += files(
  'body.c',
  'preview.c',
  'search.c')
