subdir('protocol')
subdir('process')
subdir('session')
subdir('write')
subdir('tools')
subdir('http')

sources += files('listener.c')
