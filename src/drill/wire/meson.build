sources += files(
  'pipes.c',
  'proxy.c',
  'proxy_wire.c',
  'server.c',
  'session.c',
  'shell.c',
  'target.c',
  'tool_result.c')
