"""Status queries by business key and replayed idempotency key, beyond the table's entrances and accounts."""
import json

from harness.mcp import operation
from harness.mcp_http import MODERN, HttpClient


def file(upstream, **settings):
    return json.dumps({'version': 2, 'upstreams': {'default': {'url': upstream.url}}, **settings, 'actions': {
        name: {'route': f'POST /{name}', 'unique': {'by': ['invoice']}} for name in ('pay', 'remind')}})


def test_status_tool(start_gate, upstream):
    """It shows the only write with its result, lists several, and shows another account nothing."""
    gate = start_gate(None, file(upstream))
    own, other = (HttpClient(gate, '', MODERN, gate.key(account, 'bot')['key']) for account in ('shop', 'other'))

    def status(**arguments):
        return own.call('counterfoil_status', **arguments)['structuredContent']

    tools = {tool['name']: tool for tool in own.request('tools/list').result()['tools']}
    assert 'business_key' in tools['counterfoil_status']['inputSchema']['properties']
    assert status(business_key='7')['operations'] == []
    paid, _ = (own.call('pay', {'io.counterfoil/token': key}, invoice=7) for key in ('first', 'second'))
    for shown in status(business_key='7'), status(token='second'):
        assert shown['result']['body'] == paid['structuredContent']['body']
    refused = other.call('counterfoil_status', business_key='7')
    assert operation(refused)['problem'] == 'other-caller' and operation(paid)['id'] not in str(refused)
    for wrong in {'business_key': 7}, {'business_key': '7', 'token': 'first'}:
        assert operation(own.call('counterfoil_status', **wrong))['problem'] == 'request-malformed'
    own.call('remind', invoice=7)
    assert [each['action'] for each in status(business_key='7')['operations']] == ['remind', 'pay']
    assert len(upstream.seen()) == 2


def test_parameter_is_no_credential(start_gate, upstream):
    """Under `from: credential`, a parameter whose name ends in `key` is otherwise part of the account."""
    gate = start_gate(None, file(upstream, accounts={'from': 'credential'}))
    paid, query = gate.post('/pay', account='Bearer a', json={'invoice': 7}), '/.counterfoil/operations?business_key=7'
    assert [each['id'] for each in gate.get(query, account='Bearer a').json()['operations']] == [paid.operation]
    assert [gate.get(query, account=account).status for account in ('Bearer b', None)] == [403, 401]


def test_api_key_for_another_action_learns_nothing(start_gate, upstream):
    """Its own payment would be forbidden before rule 5 applied."""
    gate = start_gate(None, file(upstream))
    own = [('Counterfoil-Key', gate.key('shop', 'bot')['key'])]
    assert gate.post('/pay', headers=own, json={'invoice': 7}).status == 201
    limited = [('Counterfoil-Key', gate.key('other', 'bot', actions=['remind'])['key'])]
    assert gate.get('/.counterfoil/operations?business_key=7', headers=limited).json()['operations'] == []
