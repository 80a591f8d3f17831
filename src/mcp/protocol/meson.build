sources += files(
  'confirm_name.c',
  'events.c',
  'headers.c',
  'message.c',
  'recognise.c',
  'schema.c',
  'similar.c')
