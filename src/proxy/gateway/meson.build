sources += files('lost_writes.c', 'report_json.c', 'runs.c', 'session.c', 'upstreams.c')
