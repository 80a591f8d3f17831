sources += files(
  'coding.c',
  'earlier.c',
  'fingerprint.c',
  'form.c',
  'form_tree.c',
  'header_digests.c',
  'intent.c',
  'media_type.c',
  'multipart.c',
  'multipart_links.c',
  'parameters.c')
