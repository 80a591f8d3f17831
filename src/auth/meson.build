sources += files(
  'callers.c',
  'cookie.c',
  'jwks.c',
  'jwks_file.c',
  'jwt.c',
  'key.c',
  'limiter.c',
  'session.c',
  'signature.c')
