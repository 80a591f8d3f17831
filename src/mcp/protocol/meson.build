sources += files(
  'events.c',
  'headers.c',
  'message.c',
  'span.c')
