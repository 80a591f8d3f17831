sources += files(
  'runs.c',
  'session.c',
  'upstreams.c')
