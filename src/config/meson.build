sources += files('report.c')

subdir('yaml')
subdir('settings')
subdir('check')
subdir('openapi')
