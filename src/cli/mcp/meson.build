cli_sources += files(
  'cmd_mcp.c',
  'cmd_mcp_install.c',
  'entry_variables.c',
  'host_entries.c',
  'host_marks.c',
  'install_coverage.c',
  'server_proxy.c',
  'stable_program.c',
  'uninstall_remains.c')
