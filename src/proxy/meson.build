sources += files('egress.c')

subdir('process')
subdir('gateway')
subdir('central')
