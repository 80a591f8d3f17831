sources += files(
  'coding.c',
  'fingerprint.c',
  'form.c',
  'form_tree.c',
  'media_type.c',
  'header_digests.c',
  'multipart.c',
  'parameters.c',
  'path.c')
