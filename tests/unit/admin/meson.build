foreach file : [
    'api/test_api.c',
    'api/test_decision.c',
    'api/test_locks_json.c',
    'monitoring/test_metrics.c',
    'test_files.c',
  ]
  subject = fs.stem(file).substring(5)
  test('admin ' + subject,
    executable('test_admin_' + subject, file, dependencies: [faulty_store_dep, unit_dep]),
    suite: 'unit')
endforeach
