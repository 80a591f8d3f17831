sources += files(
  'bridge_hook.c',
  'channel.c',
  'launch.c',
  'refusal.c',
  'scope.c',
  'supervisor.c',
  'tool_list.c',
  'wrapper.c')
