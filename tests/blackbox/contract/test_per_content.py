"""Writes without an ID, beyond the table: times, races, resends and edits of the file."""
import concurrent.futures
import json

import pytest

from harness.changes import reload, result_of
from harness.fault import IS_STATIC, Machine, needs_machine
from harness.gate import command
from harness.mcp import operation
from harness.mcp_http import MODERN, HttpClient
from harness.people import Person
from harness.postgres import ON_POSTGRES
from harness.upstream import Hold, Upstream, answer, drop, held
from harness.waiting import eventually

MAIL = {'to': 'ada', 'text': 'Hello'}
PER_CONTENT, FOR_10M = {'per': 'content'}, {'per': 'content', 'for': '10m'}
moves_the_clock = pytest.mark.skipif(ON_POSTGRES or IS_STATIC, reason='stored times follow the real clock')


@pytest.fixture
def upstream():
    """One for each test, which counts all of its requests."""
    server = Upstream()
    yield server
    server.stop()


def file(upstream, **action):
    return {'version': 2, 'undeclared': 'record', 'accounts': {'from': 'credential'},
            'upstreams': {'default': {'url': upstream.url, 'pause': False}},
            'actions': {'mail': {'route': 'POST /mail', 'unique': PER_CONTENT, **action}}}


def send(gate, wait=0, **fields):
    return gate.post('/mail', account='Bearer a', headers=[('Prefer', f'wait={wait}')], json=MAIL | fields)


def result(gate, upstream, **fields):
    return result_of(upstream, lambda: send(gate, **fields).status)


def wait_state(gate, response, state):
    gate.wait_state(response.operation, state, account='Bearer a')


@moves_the_clock
def test_ungiven_result_and_denial_last_an_hour_from_the_outcome(start_gate, upstream, clock):
    gate = start_gate(config=file(upstream, approval={'when': 'always'}, retention='1m'), env=clock.env)
    early, late, denied = (send(gate, to=to) for to in ('early', 'late', 'denied'))
    clock.advance(600)
    Person(gate).deny(denied.operation)
    for each in early, late:
        Person(gate).approve(each.operation)
        wait_state(gate, each, 'completed')
    clock.advance(3400)
    gate.stop()
    gate.restart()
    assert [send(gate, to=to).status for to in ('early', 'denied')] == [201, 403]
    clock.advance(201)
    assert [send(gate, to=to).slug for to in ('late', 'denied')] == ['approval-pending'] * 2
    assert len(upstream.seen()) == 2


@moves_the_clock
def test_tool_call_is_refused_only_within_ten_minutes(start_gate, upstream, clock):
    gate = start_gate(config=file(upstream) | {'accounts': {'from': 'key'}}, env=clock.env)
    client = HttpClient(gate, '', MODERN, gate.key('shop', 'bot')['key'])
    for seconds, problem in (500, 'possible-repeat'), (601, None):
        client.call('mail', to=seconds)
        clock.advance(seconds)
        assert operation(client.call('mail', to=seconds)).get('problem') == problem
    assert len(upstream.seen()) == 3


@moves_the_clock
def test_unknown_write_is_held_for_settle_or_without_end(start_gate, upstream, clock, tmp_path):
    probe = {'get': '/find?id={operation}', 'found': {'status': 200}, 'absent': {'status': 404}, 'settle': '1h'}
    gate = start_gate(config=file(upstream), env=clock.env)
    upstream.plan('/mail', drop(), drop())
    upstream.always('/find', answer(503))
    send(gate, to='forever')
    assert not reload(gate, file(upstream, unique=FOR_10M, probe=probe))
    unknown = send(gate)
    clock.advance(3000)
    assert send(gate).slug == 'outcome-unknown'
    clock.advance(601)
    assert [send(gate).outcome, send(gate, to='forever').slug] == ['created', 'outcome-unknown']
    assert len(upstream.seen('/mail')) == 3
    gate.stop()
    command('audit', 'export', gate.data, tmp_path / 'log')
    assert f'follows the equal write {unknown.operation}' in (tmp_path / 'log').read_text()


@moves_the_clock
def test_write_is_never_resent_after_for(start_gate, upstream, clock):
    """Its resends do not extend that time, and neither does an operator's verdict queue it again."""
    gate = start_gate(config=file(upstream, unique=FOR_10M, dispatch='outbox',
                                  downstream_key={'header': 'Idempotency-Key', 'for': '24h'}), env=clock.env)
    upstream.always('/mail', answer(503))
    wait_state(gate, unknown := send(gate), 'unknown')
    clock.advance(400)
    upstream.wait_seen('/mail', 2)
    wait_state(gate, unknown, 'unknown')
    clock.advance(201)
    wait_state(gate, unknown, 'unknown')
    upstream.always('/mail', answer())
    mark = upstream.mark()
    assert eventually(lambda: (sent := send(gate, wait=10)).status == 201 and sent).operation != unknown.operation
    clock.advance(3600)
    assert command('op', 'resolve', unknown.operation, '--did-not', '--why', 'x', '--data', gate.data).returncode == 0
    wait_state(gate, unknown, 'cancelled')
    assert len(upstream.seen(since=mark)) == 1


def test_one_waiting_retry_is_sent_after_a_failure(start_gate, upstream):
    gate = start_gate(config=file(upstream))
    upstream.plan('/mail', held(hold := Hold(), answer(400)))
    with concurrent.futures.ThreadPoolExecutor(6) as pool:
        requests = [pool.submit(send, gate, 60) for _ in range(6)]
        gate.wait_gauge('waiters', 5)
        hold.release()
    assert sorted(each.result().status for each in requests) == [201] * 5 + [400]
    assert len(upstream.seen()) == 2


@needs_machine
@pytest.mark.skipif(ON_POSTGRES, reason='slows the local disk')
@pytest.mark.every_case
@pytest.mark.parametrize('retries_at_once', [True, False])
def test_client_that_leaves_during_the_commit_was_given_nothing(start_gate, upstream, tmp_path, retries_at_once):
    machine = Machine(tmp_path, tmp_path)
    gate = start_gate(config=file(upstream), env=machine.env)
    upstream.plan('/mail', held(hold := Hold()))
    with gate.connect() as client:
        client.send_request('POST', '/mail', {'Authorization': 'Bearer a', 'Content-Type': 'application/json'},
                            json.dumps(MAIL).encode())
        hold.wait_entered()
        machine.sync_ms, syncs = 1000, machine.log_syncs
        hold.release()
        eventually(lambda: machine.log_syncs > syncs)
    machine.sync_ms = 0
    if not retries_at_once:
        gate.stop()
        gate.start()
    assert [result(gate, upstream, wait=60), result(gate, upstream)] == ['replayed', 'sent']


@pytest.mark.every_case
@pytest.mark.parametrize('other', ['retry', 'query', None])
def test_client_that_leaves_does_not_undo_anothers_result(start_gate, upstream, other):
    # The response is larger than the socket buffers, so the sender leaves after the other client has it.
    gate = start_gate(config=file(upstream) | {'limits': {'max_response': '16MiB'}})
    upstream.plan('/mail', held(hold := Hold(), answer(201, [('Content-Type', 'text/plain')], b'a' * (8 << 20))))
    with gate.connect() as sender, concurrent.futures.ThreadPoolExecutor() as pool:
        sender.send_request('POST', '/mail', {'Authorization': 'Bearer a', 'Content-Type': 'application/json'},
                            json.dumps(MAIL).encode())
        hold.wait_entered()
        retry = pool.submit(send, gate, 60) if other == 'retry' else None
        gate.wait_gauge('waiters', int(other == 'retry'))
        hold.release()
        status, headers = sender.read_head()
        assert status == 201 and (not retry or retry.result().status == 201)
        if other == 'query':
            target = f'/.counterfoil/operations/{dict(headers)["Operation-Id"]}/response'
            assert gate.get(target, account='Bearer a').status == 201
    eventually(lambda: sum(line.get('outcome') == 'created' for line in gate.log_lines()))
    assert result(gate, upstream) == ('sent' if other else 'replayed')


WITH_CC = {'fields': {'cc': {'type': 'string', 'default': 'x'}}, 'unknown_fields': 'keep'}
EDITS = {
    'wider may_differ': ({'may_differ': ['text', 'to']}, 503),
    'narrower may_differ': ({}, 503),
    'for': ({'unique': FOR_10M}, 503),
    'by': ({'unique': {'by': ['to']}}, 503),
    'first fields': (WITH_CC, 503),
    'route': ({'route': 'POST /letters'}, 'sent'),
}


@pytest.mark.every_case
@pytest.mark.parametrize('edit, expected', EDITS.values(), ids=EDITS)
def test_edit_keeps_the_keys_or_warns(start_gate, upstream, edit, expected):
    gate = start_gate(config=file(upstream, may_differ=['text']))
    upstream.plan('/mail', drop())
    send(gate)
    assert not reload(gate, file(upstream, **edit))
    assert result(gate, upstream) == expected
    gate.stop()
    assert str(gate.log_lines()).count('frees live business keys of mail') == (expected == 'sent')


def test_removing_fields_warns(start_gate, upstream):
    gate = start_gate(config=file(upstream, **WITH_CC))
    upstream.plan('/mail', drop())
    send(gate)
    assert not reload(gate, file(upstream)) and result(gate, upstream) == 'sent'
    gate.wait_log('frees live business keys of mail')


@pytest.mark.parametrize('name, action', [
    ('unique.by', {'unique': PER_CONTENT | {'by': ['to']}}),
    ('scope: global', {'unique': PER_CONTENT | {'scope': 'global'}}),
    ('lookup', {'lookup': {'get': '/find', 'found': {'status': 200}, 'absent': {'status': 404}}})])
def test_settings_that_need_an_id_are_rejected(upstream, tmp_path, name, action):
    (tmp_path / 'file').write_text(json.dumps(file(upstream, **action)))
    checked = command('config', 'check', tmp_path / 'file')
    assert checked.returncode and f'{name} cannot be combined with per: content' in checked.stderr + checked.stdout
