sources += files(
  'buffers.c',
  'catalog.c',
  'child.c',
  'hub_call.c',
  'mask.c',
  'negotiate.c',
  'pool.c',
  'run.c',
  'server.c',
  'session.c')
