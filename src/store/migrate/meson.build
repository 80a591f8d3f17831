sources += files(
  'audit_log.c',
  'copy.c',
  'credentials.c',
  'migrate.c',
  'operations.c',
  'tables.c',
)
