sources += files('holds.c', 'key_declaration.c')
