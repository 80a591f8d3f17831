sources += files(
  'admission.c',
  'authority.c',
  'central.c',
  'credentials.c',
  'endpoint.c',
  'listener.c',
  'run_end.c',
  'sessions.c',
  'slots.c',
  'tunnels.c')
