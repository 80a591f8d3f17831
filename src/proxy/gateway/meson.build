sources += files('lost_writes.c', 'runs.c', 'session.c', 'upstreams.c')
