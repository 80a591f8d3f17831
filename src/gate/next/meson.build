sources += files('next_action.c', 'stored_probe.c')
