sources += files(
  'attach.c',
  'channel.c',
  'control.c',
  'supervisor.c',
  'wrapper.c')
