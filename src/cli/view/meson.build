cli_sources += files(
  'approval_view.c',
  'lock_view.c',
  'op_labels.c',
  'op_screen.c',
  'op_view.c',
  'pending_view.c',
  'preview_view.c',
  'resolve_view.c',
  'story_view.c',
  'table.c')
