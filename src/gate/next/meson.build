sources += files('late_commit.c', 'next_action.c', 'replacement.c', 'stored_probe.c')
