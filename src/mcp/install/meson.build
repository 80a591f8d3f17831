sources += files(
  'bridge.c',
  'document.c',
  'entry_launch.c',
  'host_file.c',
  'jsonc.c',
  'rewrite.c',
  'toml.c')
