cli_sources += files(
  'cmd_backup.c',
  'cmd_restore.c',
  'cmd_store.c',
  'cmd_vault.c')
