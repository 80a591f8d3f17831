sources += files(
  'gate.c',
  'generation.c',
  'routing.c',
  'worker.c')
