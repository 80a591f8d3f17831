sources += files(
  'disk.c',
  'keys.c',
  'log_folder.c')
