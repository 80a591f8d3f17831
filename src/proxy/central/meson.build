sources += files(
  'admission.c',
  'authority.c',
  'central.c',
  'credentials.c',
  'endpoint.c',
  'listener.c',
  'sessions.c',
  'tunnels.c')
