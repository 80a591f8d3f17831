"""Each row of the decision table for writes without a key, in the table's order."""
import json
import random
import socket
import time

import pytest

from harness.client import build
from harness.clock import stored_seconds
from harness.gate import WAIT_SECONDS, head_lines
from harness.keyless import Keyless, assert_ran, assert_replayed, assert_stopped
from harness.rules import at_once, op, resolve, ruled, said
from harness.sweep import sweep
from harness.upstream import answer, drop
from harness.waiting import eventually


@pytest.mark.parametrize('status', [401, 422, 429])
@pytest.mark.parametrize('has_left', [False, True])
def test_write_that_did_not_execute_runs(client, status, has_left):
    # The first row comes before those for an answered request and for a client that left.
    refusal = answer(status, works=False)
    if has_left:
        client.lose(then=refusal)
        assert_ran(client.write('/another'))
    else:
        client.upstream.plan(client.path, refusal)
        assert client.write().status == status
    assert_ran(client.write())
    assert client.effects == 1


@pytest.mark.every_case
def test_unknown_outcome_blocks_until_resolved(client):
    # Another write does not lift the block, and a different request is not affected.
    client.upstream.plan(client.path, drop())
    first = client.write()
    assert (first.status, first.slug) == (504, 'outcome-unknown')
    assert_ran(client.write(name='b'))
    assert_stopped(client.write(), 'outcome-unknown')
    assert client.effects == 2
    resolve(client.gate, first.operation, 'did-not')
    assert_ran(client.write())
    assert client.effects == 3


def test_only_a_guarded_block_outlasts_the_window(start_gate, clock, upstream, account, number):
    # Each error says until when.
    actions = {'a': {'route': 'POST /repeatable/{n}', 'repeatable': True}, 'b': {'route': 'POST /guarded/{n}'}}
    window = stored_seconds(on_postgres=0.2)
    gate = start_gate(upstream, ruled(upstream, actions, without_token='generate', repeat_window=f'{window}s'),
                      env=clock.env)
    guarded, *others = (Keyless(gate, upstream, account, f'/{kind}/{number}')
                        for kind in ('guarded', 'repeatable', 'x'))
    for client in guarded, *others:
        upstream.plan(client.path, drop())
        until = 'until that operation is resolved' if client is guarded else 'held until 20'
        assert until in client.write().json()['detail']
    clock.advance_stored(window)
    for client in others:
        eventually(lambda: client.write().status == 201)
    assert_stopped(guarded.write(), 'outcome-unknown')
    assert [client.effects for client in (guarded, *others)] == [1, 2, 2]


@pytest.mark.every_case
@pytest.mark.parametrize('has_executed', [True, False])
def test_unknown_outcome_is_reconciled(on, upstream, number, has_executed):
    # The probe searches for the generated key, so the upstream gets the same one with each attempt.
    client = on('probed')
    upstream.always(f'/find/{number}', said({'data': [{'id': 7, 'name': 'a'}] if has_executed else []}, works=False))
    upstream.plan(client.path, drop(works=has_executed))
    assert client.write().status == 504
    retry = eventually(lambda: (response := client.write()).status < 300 and response)
    assert retry.outcome == ('replayed' if has_executed else 'created') and client.effects == 1
    key, = {seen.get('Idempotency-Key') for seen in upstream.seen(client.path)}
    assert upstream.last(f'/find/{number}').target.endswith(key)


def test_parallel_write_is_rejected(client):
    connection, hold = client.start()
    with connection:
        assert_stopped(client.write(), 'operation-running')
        hold.release()
        assert_ran(connection.read_response())
    assert client.effects == 1


@pytest.mark.parametrize('kind', ['undeclared', 'guarded'])
def test_every_success_of_a_burst_is_an_effect(on, kind):
    client = on(kind)
    responses = at_once(12, lambda _: client.write())
    assert {(r.status, r.outcome) for r in responses} <= {(201, 'created'), (409, 'running'), (409, 'refused')}
    assert sum(r.status == 201 for r in responses) == client.effects >= 1
    assert kind == 'undeclared' or client.effects == 1


@pytest.mark.every_case
def test_lost_response_is_replayed(client):
    # Reads and other accounts' writes are not "another write".
    lost = client.lose()
    assert client.write('/search').status == 201
    assert client.write(method='GET', body=b'').status == 200
    assert_ran(Keyless(client.gate, client.upstream, 'Bearer other', '/another').write(name=client.path))
    retry = client.write()
    assert_replayed(retry)
    assert retry.operation == lost['id'] and len([s for s in client.upstream.seen(client.path) if s.body]) == 1


@pytest.mark.parametrize('leave', ['close', 'abort'])
def test_retry_waits_for_the_running_write(client, leave):
    # The retry takes the place of the client that left, so a third request is a parallel one.
    connection, hold = client.start()
    getattr(connection, leave)()
    with client.send() as retry:
        client.gate.wait_gauge('waiters', 1)
        assert_stopped(client.write(), 'operation-running')
        hold.release()
        assert_replayed(retry.read_response())
    assert client.effects == 1


def test_retry_that_leaves_too_is_no_answer(client):
    connection, hold = client.start()
    connection.close()
    with client.send():
        client.gate.wait_gauge('waiters', 1)
    hold.release()
    client.settled()
    assert_replayed(client.write())
    assert client.effects == 1


def test_abandoned_retry_is_no_repeat_of_a_later_delivery(on):
    # It arrives while the write runs, but is judged only after another retry has fetched the result.
    client = on('undeclared')
    connection, hold = client.start()
    connection.close()
    body = json.dumps({'name': 'a'}).encode()
    lines = head_lines(None, client.account, [('Expect', '100-continue')], {})
    with client.gate.connect() as late:
        late.send(build('POST', client.path, lines, body, host=f'{late.host}:{late.port}').removesuffix(body))
        assert late.has_bytes_within(WAIT_SECONDS)
        time.sleep(0.01)  # times are stored in milliseconds
        hold.release()
        client.settled()
        assert_replayed(client.write())
        late.sock.send(body, socket.MSG_MORE)  # so that the close arrives with it
        late.half_close()
        assert_stopped(late.read_response(), 'possible-repeat')
    assert client.effects == 1
    assert_ran(client.write())


def test_lost_response_after_another_write_is_held(client):
    # Sending it again confirms nothing.
    lost = client.lose(then=said({'id': 41}, 201))
    assert_ran(client.write('/another'))
    for _ in range(2):
        retry = client.write()
        assert_stopped(retry, 'possible-repeat')
        assert retry.operation == lost['id']
        assert retry.json()['earlier_response'] == {'status': 201, 'body': '{"id": 41}'}
    assert client.effects == 1


@pytest.mark.parametrize('result', ['success', 'refusal', 'rate limit', 'lost'])
def test_running_write_is_judged_by_its_result(client, result):
    # Another write has followed, so a success cannot be replayed. But only a success says stop.
    connection, hold = client.start(then={'success': answer(), 'refusal': answer(422, works=False),
                                          'rate limit': answer(429, works=False), 'lost': drop()}[result])
    connection.close()
    assert_ran(client.write('/another'))
    with client.send() as retry:
        client.gate.wait_gauge('waiters', 1)
        hold.release()
        response = retry.read_response()
    if result == 'success':
        assert_stopped(response, 'possible-repeat')
        assert response.json()['retry']['advice'] == 'stop' and 'held until 20' in response.json()['detail']
    elif result == 'lost':
        assert_stopped(response, 'outcome-unknown')
    else:
        assert_ran(response)
    client.gate.wait_gauge('waiters', 0)
    assert client.effects == 1


@pytest.mark.parametrize('has_left', [False, True])
def test_business_key_decides_alone(on, has_left):
    # An identical request gets the response that a differing one with that key would.
    client = on('unique')
    connection, hold = client.start()
    if has_left:
        connection.close()
        assert_ran(client.write('/another'))
    with connection, client.send() as second:
        client.gate.wait_gauge('waiters', 1)
        hold.release()
        responses = [second.read_response(), client.write()]
    assert [(r.status, r.outcome) for r in responses] == [(201, 'replayed' if has_left else 'reused'), (201, 'reused')]
    assert client.effects == 1


def test_recovered_result_outlasts_the_window(start_gate, upstream, account, number):
    # Nobody fetched it. A repeatable write may be meant again, so it is held instead of replayed.
    probe = {'get': '/find/{n}?key={token}', 'found': {'status': 200, 'at': '/data/0'}, 'settle': '0s',
             'every': '100ms'}
    actions = {kind: {'route': f'POST /{kind}/{{n}}', 'probe': probe, 'repeatable': kind == 'repeatable'}
               for kind in ('guarded', 'repeatable')}
    gate = start_gate(upstream, ruled(upstream, actions, without_token='generate', repeat_window='0s'))
    upstream.always(f'/find/{number}', said({'data': [{'id': 7, 'name': 'a'}]}, works=False))
    for kind, outcome in ('guarded', 'replayed'), ('repeatable', 'refused'):
        client = Keyless(gate, upstream, account, f'/{kind}/{number}')
        upstream.plan(client.path, drop())
        lost = client.write()
        assert ('again is safe until 20' if kind == 'guarded' else 'held until 20') in lost.json()['detail']
        gate.wait_state(lost.operation, 'completed', account=account)
        assert (client.write().outcome, client.effects) == (outcome, 1)
        assert_ran(client.write())


@pytest.mark.parametrize('other', ['keyed', 'delete', 'natural', 'large'])
def test_every_kind_of_write_counts_as_another(on, other):
    client = on('undeclared')
    client.lose()
    assert client.write(**{'keyed': {'path': '/another', 'headers': {'Idempotency-Key': 'k'}},
                           'delete': {'path': '/another', 'method': 'DELETE', 'body': b''},
                           'natural': {'path': '/natural/1', 'method': 'PUT'},
                           'large': {'path': '/another', 'body': bytes(70000)}}[other]).status == 201
    assert_stopped(client.write(), 'possible-repeat')
    assert client.effects == 1


def answer_once(client, how):
    if how == 'replay':
        client.lose()
    response = client.write()
    assert response.status == 201
    return response


@pytest.mark.parametrize('how', ['directly', 'replay'])
@pytest.mark.parametrize('kind', ['undeclared', 'repeatable', 'brief'])
def test_answered_write_runs_again(on, kind, how):
    # Each repeat follows its response at once, often on another worker. `brief` has no window.
    client = on(kind)
    answer_once(client, how)
    before = client.effects
    for _ in range(10):
        assert_ran(client.write())
    assert client.effects == before + 10 and before == (2 if (kind, how) == ('brief', 'replay') else 1)


@pytest.mark.parametrize('how', ['directly', 'replay'])
def test_answered_action_is_held_or_reused(on, how):
    guarded, unique = on('guarded'), on('unique')
    first = answer_once(guarded, how)
    held_back = guarded.write()
    assert_stopped(held_back, 'possible-repeat')
    assert held_back.json()['earlier_response']['body'].encode() == first.body
    first = answer_once(unique, how)
    reused = unique.write()
    assert (reused.status, reused.outcome, reused.body) == (201, 'reused', first.body)
    assert (guarded.effects, unique.effects) == (1, 1)
    assert_ran(guarded.write(name='b'))
    assert_ran(guarded.write(headers={'Idempotency-Key': 'on-purpose'}))


class Model:
    """The table for one client and one upstream: what an identical request gets next."""

    def __init__(self):
        self.earlier, self.last = {}, None

    def expect(self, request):
        state, _ = self.earlier.get(request, (None, None))
        if request[0] == 'idempotent':
            return 'replayed' if state == 'lost' and self.last == request else 'created'
        if state == 'unknown':
            return 'outcome-unknown'
        if state == 'lost':
            return 'replayed' if self.last == request else 'possible-repeat'
        return 'possible-repeat' if state == 'answered' and request[0] == 'guarded' else 'created'


@pytest.mark.parametrize('seed', sweep(range(20), quick=[0, 1]))
def test_random_conversation_follows_the_table(on, upstream, seed):
    rng, model = random.Random(seed), Model()
    clients = {kind: on(kind) for kind in ('undeclared', 'repeatable', 'guarded', 'idempotent')}
    clients['idempotent'].method = 'PUT'
    effects, request = dict.fromkeys(clients, 0), ('guarded', 'a')
    for step in range(60):
        if rng.random() < 0.5:
            request = rng.choice(list(clients)), rng.choice('ab')
        kind, name = request
        client, expected = clients[kind], model.expect(request)
        if expected == 'created':
            fate = rng.choice(['answered', 'answered', 'lost', 'lost', 'refused', 'unknown'])
            if fate == 'lost':
                operation = client.lose(name=name)['id']
            else:
                upstream.plan(client.path, {'answered': answer(), 'refused': answer(400, works=False),
                                            'unknown': drop()}[fate])
                operation = client.write(name=name).operation
            effects[kind] += fate != 'refused'
            model.earlier[request], model.last = (fate, operation), request
        else:
            response, operation = client.write(name=name), model.earlier[request][1]
            assert (response.slug or response.outcome, response.operation) == (expected, operation), step
            if expected == 'replayed':
                model.earlier[request] = 'answered', operation
            elif rng.random() < 0.5:
                assert op(client.gate, 'repeat', operation).returncode == 0
                del model.earlier[request]
        assert client.effects == effects[kind], step
