sources += files(
  'evidence.c',
  'index.c',
  'page.c',
  'prover.c')
