cli_sources += files(
  'audit_fetch.c',
  'audit_here.c',
  'audit_proof.c',
  'cmd_audit.c',
  'cmd_audit_epoch.c',
  'cmd_audit_prove.c',
  'cmd_audit_show.c')
