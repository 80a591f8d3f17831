sources += files(
  'confirm_name.c',
  'events.c',
  'headers.c',
  'message.c',
  'similar.c',
  'span.c')
