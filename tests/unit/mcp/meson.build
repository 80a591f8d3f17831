test('mcp channel', executable('test_mcp_channel', 'test_channel.c', dependencies: unit_dep),
  suite: 'unit')
