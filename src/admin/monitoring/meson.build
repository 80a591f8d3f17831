sources += files(
  'api_health.c',
  'disk_usage.c',
  'metrics.c',
  'operator_warnings.c')
