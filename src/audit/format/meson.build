sources += files(
  'checkpoint.c',
  'cosignature.c',
  'entry.c',
  'epoch.c',
  'note.c',
  'proof.c',
  'tiles.c',
  'tip.c',
  'tree.c',
  'witness.c')
