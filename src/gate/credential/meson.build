sources += files(
  'confinement.c',
  'credential.c',
  'echo.c',
  'file.c',
  'grant.c',
  'secrets.c')
