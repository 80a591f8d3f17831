sources += files(
  'audit_state.c',
  'chain.c',
  'committer.c',
  'deferred.c',
  'directory.c',
  'note_backlog.c',
  'notes.c',
  'protection.c',
  'replay_cache.c',
  'stats.c')

subdir('backup')
subdir('logic')
subdir('sqlite')
subdir('postgres')
subdir('publish')
subdir('cluster')
subdir('migrate')
