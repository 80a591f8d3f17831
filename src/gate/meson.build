sources += files(
  'gate.c',
  'generation.c',
  'memory_limit.c',
  'policy.c',
  'problem.c',
  'reads.c',
  'restore_hold.c',
  'worker.c')

subdir('flow')
subdir('http')
subdir('caller')
subdir('upstream')
subdir('probe')
subdir('background')
subdir('view')
subdir('peers')
