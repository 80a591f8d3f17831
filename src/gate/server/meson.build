sources += files(
  'documents.c',
  'former_accounts.c',
  'gate.c',
  'generation.c',
  'interception.c',
  'key_changes.c',
  'projects.c',
  'realms.c',
  'routing.c',
  'worker.c')
