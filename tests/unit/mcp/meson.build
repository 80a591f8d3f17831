foreach subject : ['channel', 'redaction', 'schema', 'similar', 'summary']
  test('mcp ' + subject,
    executable('test_mcp_' + subject, 'test_' + subject + '.c', dependencies: unit_dep),
    suite: 'unit')
endforeach
