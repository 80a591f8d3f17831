sources += files(
  'events.c',
  'headers.c',
  'message.c',
  'recognise.c',
  'similar.c',
  'span.c')
