"""The decision table's column for idempotent tools, counted at the server."""
import os
import signal

import pytest

from harness.mcp import operation, outcome, text
from harness.waiting import eventually

from .steps import NO_WAIT, lose, offer, runs, start

TOOL = 'put_object'


@pytest.fixture
def client(host):
    offer(host, {'name': TOOL, 'annotations': {'idempotentHint': True}})
    return host.connect()


@pytest.mark.slow
def test_call_that_awaits_approval_is_joined_under_other_settings(host, client):
    asked = host.connect('--approve', TOOL).call(TOOL)
    retry = client.call(TOOL)
    assert (outcome(retry), operation(retry)['id']) == ('awaiting_approval', operation(asked)['id'])
    assert host.effects() == 0


def test_runs_while_the_first_client_still_waits(host, client):
    calls = [client.begin(TOOL, hold=1) for _ in range(2)]
    eventually(lambda: host.effects() == 2)
    host.release()
    assert [outcome(client.result(id)) for id in calls] == ['created'] * 2


@pytest.mark.parametrize('is_followed, expected, count', [(False, 'replayed', 1), (True, 'created', 2)])
def test_waits_for_a_call_whose_client_left_and_then_judges_it(host, client, is_followed, expected, count):
    start(host, client, TOOL)
    if is_followed:
        client.call('write')
    assert outcome(client.call(TOOL, meta=NO_WAIT, hold=1)) == 'running'
    retry = client.begin(TOOL, hold=1)
    client.call('look')
    assert runs(host, TOOL) == 1
    host.release()
    assert (outcome(client.result(retry)), runs(host, TOOL)) == (expected, count)


def test_runs_after_an_unknown_outcome_without_an_operator(host, client):
    server = client.request('ping')['pids'][0]
    id = client.begin(TOOL, hold=1)
    eventually(host.effects)
    os.kill(server, signal.SIGKILL)
    unknown = client.result(id)
    assert outcome(unknown) == 'unknown' and 'at any time' in text(unknown) and 'op resolve' not in text(unknown)
    host.release()
    assert (outcome(host.connect().call(TOOL, hold=1)), host.effects()) == ('created', 2)


def test_lost_result_is_replayed_unless_another_write_followed(host, client):
    lose(host, client, TOOL, n=1)
    assert outcome(client.call(TOOL, hold=1, n=1)) == 'replayed'
    lose(host, client, TOOL, n=2)
    client.call('write')
    assert (outcome(client.call(TOOL, hold=1, n=2)), runs(host, TOOL)) == ('created', 3)


def test_runs_when_delivery_is_unclear(host, client):
    first = client.begin(TOOL)
    client.result(first)
    client.send(method='notifications/cancelled', params={'requestId': first, 'reason': 'timed out'})
    assert (outcome(client.call(TOOL)), host.effects()) == ('created', 2)


@pytest.mark.parametrize('reply', [{'result': {'content': []}}, {'result': {'content': [], 'isError': True}},
                                   {'error': {'code': -32601, 'message': 'Method not found'}}])
def test_runs_after_a_result_an_error_or_a_rejection(host, client, reply):
    for _ in range(2):
        client.receive(client.begin(TOOL, reply=reply))
    assert host.effects() == 2


def test_changed_retry_of_a_lost_call_runs(host, client):
    lose(host, client, TOOL, text='a')
    assert (outcome(client.call(TOOL, hold=1, text='a\n')), host.effects()) == ('created', 2)
