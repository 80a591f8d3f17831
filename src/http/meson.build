sources += files(
  'answer_read.c',
  'body_read.c',
  'chars.c',
  'date.c',
  'fields.c',
  'head_end.c',
  'head_read.c',
  'head_rules.c',
  'head_write.c',
  'response_reader.c',
  'sse.c',
  'target.c')
