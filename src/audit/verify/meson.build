sources += files(
  'verification.c',
  'verify.c',
  'verify_entries.c',
  'verify_report.c',
  'verify_signed.c')
