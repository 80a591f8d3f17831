sources += files('upgrade.c', 'yaml_edit.c')
