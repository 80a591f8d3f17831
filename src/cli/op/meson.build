cli_sources += files(
  'cmd_approve.c',
  'cmd_op.c',
  'cmd_op_erase.c',
  'cmd_op_explain.c',
  'cmd_op_probe.c',
  'cmd_op_repeat.c',
  'cmd_op_resolve.c',
  'explain_summary.c',
  'explanation.c',
  'resolve_prompt.c')
