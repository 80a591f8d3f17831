"""Writes that take several rounds (input_required)."""
import json

import pytest

from harness.gate import BINARY
from harness.mcp import Client, is_alive, operation, outcome
from harness.mcp_http import META
from harness.waiting import eventually

LOCKED = {'send': {'tool': 'child/write', 'fields': {'rounds': {'type': 'integer', 'required': True}},
                   'lock': {'on': ['rounds'], 'held': 'refuse'}}}


def answer(question, **arguments):
    return {'name': 'write', 'arguments': arguments, 'requestState': question['requestState'],
            'inputResponses': {name: {'roots': []} for name in question['inputRequests']}}


def states_received(site):
    return [json.loads(line)['params'].get('requestState') for line in site.received('rounds')]


@pytest.mark.parametrize('server, actions', [('child', {}), ('remote', {}), ('child', LOCKED)])
def test_each_round_is_forwarded_once(site, server, actions):
    client = site.start(actions=actions).client(server)
    first = client.call(rounds=2)
    assert first['resultType'] == 'input_required' and first['requestState'] != 'round 1'
    assert client.call(rounds=2) == client.call(meta={'io.counterfoil/wait': 0}, rounds=2) == first
    calls = [client.request('tools/call', **answer(first, rounds=2)) for _ in range(3)]
    second, *retries = [call.result() for call in calls]
    assert list(second['inputRequests']) == ['question2'] and retries == [second, second]
    results = [client.request('tools/call', **answer(each, rounds=2)).result() for each in (second, second, first)]
    assert [outcome(result) for result in results] == ['created', 'replayed', 'replayed']
    assert results[0]['content'] == results[1]['content'][:1]
    assert outcome(client.call(rounds=2)) == 'possible-repeat'
    assert states_received(site) == [None, 'round 1', 'round 2']
    assert [(each['id'], each['state']) for each in site.operations()] == [(operation(first)['id'], 'completed')]


def test_state_is_bound_to_account_and_call(site):
    client = site.start().client(key='ann')
    params = answer(client.call(rounds=1), rounds=1)
    state = params['requestState']
    for altered in ('round 1', '', 7, state + 'A', state[:20] + ('B' if state[20] == 'A' else 'A') + state[21:]):
        assert client.request('tools/call', **{**params, 'requestState': altered}).error() == (200, -32602)
    assert site.client(key='bob').request('tools/call', **params).error() == (200, -32602)
    assert outcome(site.client('remote', key='ann').request('tools/call', **params).result()) == 'conflict'
    assert outcome(client.request('tools/call', **{**params, 'arguments': {}}).result()) == 'conflict'
    assert client.request('tools/call', **{**params, 'requestState': None}).result()['requestState'] == state
    assert site.effects() == 1
    results = [client.request('tools/call', {'Idempotency-Key': key}, **params).result() for key in 'ab']
    assert [outcome(result) for result in results] == ['created', 'replayed'] and site.effects() == 2


def test_another_stdio_connection_can_continue(site):
    site.start()
    for _ in range(2):
        site.clients.append(Client([BINARY, 'mcp', '--data', site.data, '--wrap', '--', *site.command]))
    first, second = site.clients
    pids = first.call('look', META)['structuredContent']['pids']
    question = first.call(meta=META, rounds=1)
    assert first.close() == 0
    eventually(lambda: not any(map(is_alive, pids)))
    assert outcome(second.request('tools/call', _meta=META, **answer(question, rounds=1))) == 'created'
    assert states_received(site) == [None, 'round 1']


def test_input_that_did_not_arrive_can_be_sent_again(site):
    client = site.start().client('remote')
    params = answer(client.call(rounds=1), rounds=1)
    site.remote.faults.append(lambda _: (429, []))
    assert client.request('tools/call', **params).error() == (200, -32603)
    assert outcome(client.request('tools/call', **params).result()) == 'created'


@pytest.mark.parametrize('ending, state', [pytest.param('timeout', 'failed', marks=pytest.mark.slow),
                                           ('stop', 'failed'), ('kill9', 'unknown')])
def test_late_input_is_not_forwarded(site, ending, state):
    client = site.start(mcp={'timeout': '8s' if ending == 'timeout' else '10m'},
                        actions={'send': {'tool': 'remote/write', 'errors': 'unknown'}}).client('remote')
    question = client.call(rounds=1)
    if ending != 'timeout':
        getattr(site.gate, ending)()
        site.gate.restart()
    eventually(lambda: site.operations()[0]['state'] == state)
    assert client.request('tools/call', **answer(question, rounds=1)).result()['isError']
    assert site.effects() == 1
