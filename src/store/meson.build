sources += files(
  'chain.c',
  'committer.c',
  'directory.c',
  'note_list.c',
  'notes.c',
  'protection.c',
  'replay_cache.c')

subdir('backup')
subdir('logic')
subdir('sqlite')
subdir('postgres')
subdir('publish')
subdir('cluster')
subdir('migrate')
