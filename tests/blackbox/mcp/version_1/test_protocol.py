"""The arguments that the gateway adds to a server's tools."""


def test_only_write_tools_gain_the_retry_arguments(host):
    client = host.connect('--read', 'search_*', *host.configure(mcp={'confirm_with': 'arguments'}))
    tools = client.request('tools/list')['tools'] + client.request('tools/list', cursor='1')['tools']
    added = ['counterfoil_operation', 'counterfoil_retry']
    assert {tool['name']: list(tool['inputSchema'].get('properties', {})) for tool in tools} == {
        'write': added, 'typed': added, 'search_mail': [], 'look': []}
