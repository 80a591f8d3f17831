foreach subject : ['channel', 'redaction', 'similar']
  test('mcp ' + subject,
    executable('test_mcp_' + subject, 'test_' + subject + '.c', dependencies: unit_dep),
    suite: 'unit')
endforeach
