cli_sources += custom_target('demo',
  input: 'demo.sh',
  output: 'demo_text.h',
  command: [files('../../../tools/embed-text'), '@INPUT@'],
  capture: true)

cli_sources += files(
  'cmd_config.c',
  'cmd_config_profiles.c',
  'cmd_demo.c',
  'cmd_mcp.c',
  'cmd_mcp_install.c',
  'cmd_run.c',
  'cmd_sandbox.c',
  'cmd_serve.c',
  'cmd_stop.c',
  'live_report.c',
  'mcp_config.c',
  'run_summary.c',
  'run_targets.c',
  'run_task.c',
  'server_proxy.c',
  'stable_program.c',
  'unrelated_file.c')
