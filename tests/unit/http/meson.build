foreach subject : ['answer_read', 'body_read', 'cut_check', 'date', 'fields', 'head_read',
                   'head_write']
  test('http ' + subject,
    executable('test_http_' + subject, 'test_' + subject + '.c', dependencies: unit_dep),
    suite: ['unit', 'pure'])
endforeach
