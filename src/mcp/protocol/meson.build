sources += files(
  'events.c',
  'headers.c',
  'message.c',
  'recognise.c',
  'schema.c',
  'similar.c')
