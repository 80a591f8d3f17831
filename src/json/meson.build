sources += files(
  'canonical.c',
  'fault.c',
  'number.c',
  'order.c',
  'pointer.c',
  'read.c',
  'read_string.c',
  'scan.c',
  'span.c',
  'utf8.c',
  'write.c')
