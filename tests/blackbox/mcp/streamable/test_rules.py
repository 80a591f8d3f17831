"""Own tools over HTTP, and writes that the gateway sends after their client has gone."""
import pytest

from harness.mcp import operation, outcome
from harness.mcp_http import LEGACY, MODERN, HttpClient
from harness.people import on_terminal
from harness.waiting import eventually

from ..approvals import APPROVED, NO_WAIT


def test_own_tools_need_no_session_and_share_operations_with_http(site, upstream, path):
    site.start(upstreams={'default': {'url': upstream.url}}, mcp_servers={},
               actions={'things.create': {'route': f'POST {path}', 'fields': {'n': {'type': 'integer'}}}})
    clients = [site.client('', LEGACY, 'ann'), HttpClient(site.gate, '', LEGACY, 'ann'), site.client('', MODERN, 'ann')]
    results = [client.call('things_create', headers={'Idempotency-Key': 'k'}, n=1) for client in clients]
    assert list(map(outcome, results)) == ['created', 'replayed', 'replayed']
    assert site.gate.post(path, 'k', account='Bearer ann').outcome == 'replayed'
    assert upstream.effects(path) == 1
    for client in clients:
        assert client.send('GET').status == 405 and client.post(method='notifications/initialized').status == 202
        assert client.begin('absent').error() == (200, -32602)
    assert clients[2].request('no/such').error() == (404, -32601)


@pytest.mark.parametrize('server, is_modern_only', [('child', False), ('remote', False), ('remote', True)])
def test_an_approved_write_starts_its_server(site, server, is_modern_only):
    site.remote.is_modern_only = is_modern_only
    client = site.start(actions={'send': {'tool': f'{server}/write', **APPROVED}}).client(server)
    headers = {'Mcp-Param-Key': '=?base64?w6k=?='}
    asked = client.call(meta=NO_WAIT, headers=headers, key='é')
    assert outcome(asked) == 'awaiting_approval' and site.effects() == 0
    site.gate.stop()
    site.gate.restart()
    status, shown = on_terminal(site.gate, 'approve', operation(asked)['id'])
    assert status == 0, shown
    eventually(lambda: site.operations()[0]['state'] == 'completed')
    if is_modern_only:
        assert site.remote.requests[-1][1]['Mcp-Param-Key'] == headers['Mcp-Param-Key']
    else:
        assert site.received('notifications/initialized')
    assert outcome(client.call(headers=headers, key='é')) == 'replayed' and site.effects() == 1


def test_a_remote_server_is_not_proxied_as_plain_http(site):
    site.start(upstreams={'default': {'url': f'http://127.0.0.1:{site.remote.server_port}'}},
               mcp_servers={'remote': {'upstream': 'default'}})
    call = {'jsonrpc': '2.0', 'id': 1, 'method': 'tools/call', 'params': {'name': 'write'}}
    assert site.gate.post('/', 'k', json=call).status == 404 and not site.remote.requests
    assert outcome(site.client('remote').call()) == 'created'


def test_a_business_key_can_stay_within_its_account(site, server):
    """Other tools are recorded on each call."""
    site.start(actions={'pay': {'tool': f'{server}/write', 'unique': {'by': ['n'], 'scope': 'account'}}})
    results = [site.client(server, MODERN, user).call(n=1) for user in ('ann', 'ann', 'bob')]
    assert list(map(outcome, results)) == ['created', 'replayed', 'created'] and site.effects() == 2
    client = site.client(server)
    assert client.call('unnamed') and client.call('unnamed') and site.effects() == 4
    eventually(lambda: len(site.operations()) == 4)
