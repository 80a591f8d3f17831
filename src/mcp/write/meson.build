sources += files(
  'continuation.c',
  'dispatch.c',
  'face.c',
  'input.c',
  'quote.c',
  'result.c',
  'stop.c',
  'transport.c',
  'waiters.c')
