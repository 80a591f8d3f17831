subdir('protocol')
subdir('process')
subdir('session')
subdir('tools')
subdir('write')
subdir('http')
subdir('install')

sources += files('admission.c', 'idle.c', 'listener.c')
