sources += files(
  'checkpoint.c',
  'cosignature.c',
  'entry.c',
  'epoch.c',
  'note.c',
  'proof.c',
  'summary_commitment.c',
  'tiles.c',
  'tip.c',
  'tree.c',
  'witness.c')
