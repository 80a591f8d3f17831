sources += files(
  'gate.c',
  'generation.c',
  'worker.c')
