sources += files(
  'queries.c',
  'runs.c',
  'session.c',
  'upstreams.c',
  'version_1/lost_writes.c')
