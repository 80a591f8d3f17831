sources += files(
  'buffers.c',
  'catalog.c',
  'child.c',
  'hub_call.c',
  'mask.c',
  'negotiate.c',
  'output_log.c',
  'pool.c',
  'routing.c',
  'rpc.c',
  'run.c',
  'server.c',
  'session.c')
