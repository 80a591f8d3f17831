sources += files('egress.c', 'server_link.c')

subdir('process')
subdir('gateway')
subdir('central')
