sources += files(
  'gate.c',
  'generation.c',
  'interception.c',
  'routing.c',
  'worker.c')
