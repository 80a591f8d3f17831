sources += files('report.c')

subdir('yaml')
subdir('settings')
subdir('profiles')
subdir('check')
subdir('openapi')
