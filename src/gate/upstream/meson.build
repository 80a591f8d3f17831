sources += files(
  'ask.c',
  'ask_http.c',
  'ask_now.c',
  'ask_scope.c',
  'backpressure.c',
  'forward.c',
  'freshness.c',
  'job.c',
  'refused.c',
  'rpc.c',
  'transport.c',
  'transport_http.c')
