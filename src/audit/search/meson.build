sources += files(
  'audit_read.c',
  'evidence.c',
  'index.c',
  'page.c',
  'prover.c')
