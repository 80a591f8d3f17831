sources += files(
  'confinement.c',
  'credential.c',
  'echo.c',
  'file.c',
  'grant.c',
  'proxy_ca.c',
  'secrets.c')
