sources += files(
  'document.c',
  'host_file.c',
  'jsonc.c',
  'rewrite.c',
  'toml.c')
