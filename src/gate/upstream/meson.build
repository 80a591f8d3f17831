sources += files(
  'ask.c',
  'ask_http.c',
  'ask_now.c',
  'backpressure.c',
  'credential.c',
  'forward.c',
  'grant.c',
  'job.c',
  'rpc.c',
  'secrets.c',
  'transport.c',
  'transport_http.c')
