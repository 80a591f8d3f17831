sources += files(
  'api.c',
  'api_write.c',
  'deployments.c',
  'effects.c',
  'faults.c',
  'sandbox.c',
  'sandbox_main.c',
  'shelf.c')
