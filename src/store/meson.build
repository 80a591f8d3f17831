# In layer order: each part may include headers only from the parts above it.
sources += files(
  'call_writes.c',
  'chain.c',
  'committer.c',
  'deferred.c',
  'definitions.c',
  'directory.c',
  'gather.c',
  'note_backlog.c',
  'notes.c',
  'owner.c')

subdir('publish')
subdir('logic')
subdir('sqlite')
subdir('postgres')
subdir('backup')
subdir('cluster')
subdir('migrate')

sources += files(
  'audit_state.c',
  'replay_cache.c',
  'stats.c')
