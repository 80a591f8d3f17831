sources += files(
  'attach.c',
  'channel.c',
  'control.c',
  'scope.c',
  'supervisor.c',
  'tool_list.c',
  'wrapper.c')
