sources += files(
  'pipes.c',
  'proxy.c',
  'server.c',
  'session.c',
  'shell.c',
  'target.c',
  'tool_result.c')
