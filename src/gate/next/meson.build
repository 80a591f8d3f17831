sources += files('next_action.c')
