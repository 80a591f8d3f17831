sources += files(
  'api_health.c',
  'disk_usage.c',
  'idle_rules.c',
  'metrics.c',
  'operator_warnings.c')
