test('mcp channel', executable('test_mcp_channel', 'test_channel.c', dependencies: unit_dep),
  suite: 'unit')
test('mcp similar', executable('test_mcp_similar', 'test_similar.c', dependencies: unit_dep),
  suite: 'unit')
