sources += files(
  'prune.c',
  'publisher.c',
  'publisher_anchor.c',
  'publisher_open.c',
  'publisher_tidy.c',
  'remote.c')
