sources += files(
  'api_caller.c',
  'api_keys.c',
  'api_session.c',
  'key_wish.c')
