sources += files(
  'catalog.c',
  'merge.c',
  'precedence.c')
