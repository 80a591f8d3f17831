sources += files(
  'bridge.c',
  'document.c',
  'host_file.c',
  'jsonc.c',
  'rewrite.c',
  'toml.c')
