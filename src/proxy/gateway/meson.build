sources += files('report_json.c', 'runs.c', 'session.c', 'upstreams.c')
