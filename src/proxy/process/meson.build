sources += files(
  'certificate.c',
  'child.c',
  'environment.c',
  'link.c',
  'listener.c',
  'relay.c',
  'request.c',
  'roots.c',
  'tunnel.c')
