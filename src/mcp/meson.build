subdir('protocol')
subdir('process')
subdir('session')
subdir('tools')
subdir('write')
subdir('http')
subdir('install')

sources += files('service.c')
