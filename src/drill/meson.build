# In layer order: each part may include headers only from the parts above it.
sources += files(
  'choices.c',
  'interrupt.c')

subdir('report')
subdir('scenario')
subdir('wire')
subdir('cases')
subdir('command')
subdir('search')

sources += files(
  'drill.c',
  'init.c')
