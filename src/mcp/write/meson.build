sources += files(
  'continuation.c',
  'dispatch.c',
  'face.c',
  'input.c',
  'result.c',
  'transport.c')
