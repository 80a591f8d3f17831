sources += files(
  'box.c',
  'files.c',
  'master.c',
  'vault.c',
  'vault_open.c')
