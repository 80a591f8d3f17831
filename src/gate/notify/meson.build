sources += files(
  'chat.c',
  'triage.c',
  'webhook.c')
