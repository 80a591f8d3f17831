foreach file : [
    'cases/test_body.c',
    'cases/test_case.c',
    'cases/test_count.c',
    'cases/test_judge.c',
    'command/test_shape.c',
    'report/test_report.c',
    'scenario/test_names.c',
    'scenario/test_sample.c',
    'scenario/test_scenario.c',
    'search/test_search.c',
    'wire/test_proxy.c',
    'wire/test_shell.c',
  ]
  subject = fs.stem(file).substring(5)
  test('drill ' + subject,
    executable('test_drill_' + subject, file, dependencies: unit_dep),
    suite: 'unit')
endforeach
