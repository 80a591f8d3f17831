sources += files('report.c')

subdir('yaml')
subdir('settings')
subdir('profiles')
subdir('trust')
subdir('check')
subdir('openapi')
