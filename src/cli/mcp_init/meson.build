cli_sources += files(
  'choices.c',
  'cmd_mcp_init.c',
  'entries.c',
  'listing.c',
  'notes.c',
  'profile_offer.c',
  'reach.c',
  'rules.c',
  'tool_file.c',
)
