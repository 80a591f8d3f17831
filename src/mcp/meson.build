subdir('protocol')
subdir('process')
subdir('session')
subdir('write')
subdir('tools')
subdir('http')
subdir('install')

sources += files('admission.c', 'idle.c', 'listener.c')
