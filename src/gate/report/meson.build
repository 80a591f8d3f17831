sources += files(
  'coverage.c',
  'declared_report.c',
  'intercepted.c',
  'keyless_report.c',
  'pass_report.c',
  'recorder.c',
  'rejection.c',
  'remote_report.c',
  'replay_report.c',
  'report_place.c',
  'report_text.c',
  'run_report.c',
  'unreachable.c')
