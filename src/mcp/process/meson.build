sources += files(
  'channel.c',
  'launch.c',
  'scope.c',
  'supervisor.c',
  'tool_list.c',
  'wrapper.c')
