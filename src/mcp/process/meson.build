sources += files(
  'channel.c',
  'scope.c',
  'supervisor.c',
  'tool_list.c',
  'wrapper.c')
