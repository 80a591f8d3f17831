sources += files(
  'confirm.c',
  'continuation.c',
  'decline.c',
  'dispatch.c',
  'face.c',
  'input.c',
  'quote.c',
  'repeat.c',
  'repeat_text.c',
  'result.c',
  'stop.c',
  'transport.c',
  'waiters.c')
