sources += files(
  'account.c',
  'caller.c',
  'caller_header.c',
  'caller_jwt.c',
  'carriers.c',
  'credential_check.c',
  'issuer.c',
  'keys.c',
  'name_cache.c',
  'names.c',
  'principal.c',
  'tenant.c')
