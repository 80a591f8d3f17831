sources += files(
  'import_action.c',
  'import_body.c',
  'import_describe.c',
  'import_document.c',
  'import_files.c',
  'import_openapi.c',
  'import_protect.c',
  'import_server.c',
  'import_text.c',
  'import_writes.c')
