# In layer order: each part may include headers only from the parts above it.
sources += files(
  'gate.h',
  'adoption.c',
  'caps.c',
  'headers.c',
  'key_declaration.c',
  'mutations.c',
  'name_cache.c',
  'operations.c',
  'policy.c',
  'problem.c',
  'profile_key.c',
  'project.c',
  'query.c',
  'reads.c',
  'resource_limits.c',
  'restore_hold.c',
  'station.c',
  'task_headers.c',
  'trailers.c',
  'tunnel.c',
  'waiting.c')

subdir('view')
subdir('credential')
subdir('caller')
subdir('approval')
subdir('preview')
subdir('notify')
subdir('upstream')
subdir('background')
subdir('flow')
subdir('version_1')
subdir('report')
subdir('http')
subdir('peers')
subdir('server')
