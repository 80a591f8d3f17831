sources += files(
  'confinement.c',
  'credential.c',
  'echo.c',
  'grant.c',
  'secrets.c')
