sources += files('key_declaration.c')
