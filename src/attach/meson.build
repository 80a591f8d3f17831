sources += files(
  'admission.c',
  'client.c',
  'control.c',
  'listener.c',
  'record.c',
  'remembered.c',
  'settings.c',
  'upgrade.c')
