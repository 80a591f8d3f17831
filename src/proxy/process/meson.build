sources += files(
  'certificate.c',
  'child.c',
  'contacts.c',
  'environment.c',
  'link.c',
  'listener.c',
  'npm.c',
  'relay.c',
  'request.c',
  'roots.c',
  'tunnel.c')
