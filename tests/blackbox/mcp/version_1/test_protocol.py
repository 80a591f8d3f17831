"""The arguments that the gateway adds to a server's tools."""
from harness.mcp import outcome

from ..test_protocol import CALL


def test_only_write_tools_gain_the_retry_arguments(host):
    client = host.connect('--read', 'search_*', *host.configure(mcp={'confirm_with': 'arguments'}))
    tools = client.request('tools/list')['tools'] + client.request('tools/list', cursor='1')['tools']
    added = ['counterfoil_operation', 'counterfoil_retry']
    assert {tool['name']: list(tool['inputSchema'].get('properties', {})) for tool in tools} == {
        'write': added, 'typed': added, 'search_mail': [], 'look': []}


def test_escaped_retry_arguments_are_removed_and_values_keep_their_bytes(host, client):
    values = r'"n": 1.50e0,"s":"\u00e9\"}"'
    line = CALL % (r'{"counterfoil_r\u0065try":"same",%s,"counterfoil_operation":null}' % values).encode()
    client.send_line(line.replace(b'"method":"tools/', rb'"m\u0065thod":"tools\/') + b'\r')
    assert outcome(client.result('x')) == 'created'
    assert host.received('"arguments":{%s}' % values)
