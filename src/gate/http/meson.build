sources += files(
  'face.c',
  'face_response.c',
  'links.c',
  'pass.c',
  'problem_format.c',
  'problem_help.c',
  'problem_response.c',
  'request_line.c',
  'sdk.c',
  'sigv4.c',
  'status.c',
  'stripe_error.c',
  'trace.c')
