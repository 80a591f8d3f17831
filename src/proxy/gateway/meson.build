sources += files(
  'queries.c',
  'runs.c',
  'session.c',
  'upstreams.c')
