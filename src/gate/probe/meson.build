sources += files(
  'ask_scope.c',
  'freshness.c')
