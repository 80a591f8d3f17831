sources += files('next_action.c', 'replacement.c', 'stored_probe.c')
