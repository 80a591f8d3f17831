sources += files(
  'advice.c',
  'describe.c',
  'recovered.c',
  'routes.c',
  'shape.c',
  'snippet.c',
  'tap.c',
  'tap_call.c',
  'tap_marker.c',
  'tap_tool.c',
  'trace.c',
  'verdict.c',
)
