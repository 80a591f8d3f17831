# In layer order: each part may include headers only from the parts above it.
sources += files(
  'gate.h',
  'adoption.c',
  'coverage.c',
  'edits.c',
  'headers.c',
  'key_declaration.c',
  'mutations.c',
  'operations.c',
  'policy.c',
  'problem.c',
  'profile_key.c',
  'project.c',
  'query.c',
  'reads.c',
  'report_place.c',
  'report_text.c',
  'resource_limits.c',
  'restore_hold.c',
  'run_report.c',
  'station.c',
  'trailers.c',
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
subdir('http')
subdir('peers')
subdir('server')
