sources += files(
  'credential.c',
  'grant.c',
  'secrets.c')
