sources += custom_target('bridge_hook',
  input: files('../../../hooks/node/mcp_remote.mjs'),
  output: 'bridge_hook_text.h',
  command: [files('../../../tools/embed-text'), '@INPUT@'],
  capture: true)

sources += files(
  'bridge_hook.c',
  'channel.c',
  'launch.c',
  'refusal.c',
  'scope.c',
  'supervisor.c',
  'tool_list.c',
  'wrapper.c')
