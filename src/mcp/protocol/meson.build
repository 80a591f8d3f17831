sources += files(
  'events.c',
  'headers.c',
  'message.c',
  'similar.c',
  'span.c')
