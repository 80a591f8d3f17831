sources += files(
  'question.c')
