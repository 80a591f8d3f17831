sources += files(
  'gate.c',
  'generation.c',
  'interception.c',
  'projects.c',
  'realms.c',
  'routing.c',
  'worker.c')
