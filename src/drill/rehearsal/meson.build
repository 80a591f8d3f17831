sources += files(
  'derived.c',
  'protection.c',
  'rehearsal.c',
  'rehearsal_case.c',
  'scene.c',
  'stage.c',
  'standin.c',
  'standin_store.c')
