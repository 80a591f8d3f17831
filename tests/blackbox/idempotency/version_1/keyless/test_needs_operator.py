"""An unknown write that blocks nothing stays unknown, but does not ask for an operator."""
import json

import pytest

from harness.chat import Chat
from harness.gate import command
from harness.keyless import Keyless, assert_ran
from harness.people import person
from harness.rules import needed, op, op_json, resolve, ruled
from harness.upstream import drop
from harness.waiting import eventually

ACTIONS = {
    'guarded': {'route': 'POST /guarded/{n}'},
    'brief': {'route': 'POST /brief/{n}', 'repeatable': True, 'repeat_window': '300ms'},
    'locked': {'route': 'PUT /locked/{n}', 'repeatable': True, 'repeat_window': '0s',
               'fields': {'name': needed()}, 'lock': {'on': ['name']}},
}


@pytest.fixture
def start(start_gate, upstream, account, number):
    """start(**settings) returns a new gateway, and a function that gives a client for one of its routes."""
    def start(**settings):
        gate = start_gate(upstream, ruled(upstream, ACTIONS, **{'without_token': 'generate', **settings}))
        return gate, lambda kind: Keyless(gate, upstream, account, f'/{kind}/{number}')
    return start


def unknown(client, **options):
    client.upstream.plan(client.path, drop())
    response = client.write(**options)
    assert response.state == 'unknown', response
    return response.operation


def assert_to_resolve(gate, ids, unblocked):
    """Every count and list agrees."""
    listed = op_json(gate, 'list', '--needs-operator')['operations']
    assert sorted(found['id'] for found in listed) == sorted(ids)
    for query in ('needs_operator=true', 'state=unknown&needs_operator=true&from=2020-01-01T00:00:00Z'):
        assert gate.operator(f'/api/operations/count?{query}').json() == {'count': len(ids)}
    status = json.loads(command('status', '--data', gate.data, '--json').stdout)
    assert (status['unknown'], status.get('unblocked', 0)) == (len(ids) + unblocked, unblocked)
    gate.wait_gauge('operations_open{state="unknown"}', len(ids) + unblocked)
    gate.wait_gauge('operations_needing_operator', len(ids))


def test_each_kind(start):
    gate, on = start()
    idempotent = [unknown(on('put'), method='PUT'), unknown(on('delete'), method='DELETE')]
    brief, repeatable = unknown(on('brief')), unknown(on('post'))
    lasting = [unknown(on('guarded')), unknown(on('locked'), method='PUT'),
               unknown(on('keyed'), method='PUT', headers={'Idempotency-Key': 'k'})]
    eventually(lambda: op_json(gate, 'show', brief)['unblocked_by'] == 'repeat_window')
    assert [op_json(gate, 'show', id)['unblocked_by'] for id in idempotent] == ['idempotent'] * 2
    assert [op_json(gate, 'show', id)['blocks_until'] for id in lasting] == [None] * 3
    assert f'held until {op_json(gate, "show", repeatable)["blocks_until"]}' in op(gate, 'show', repeatable).stdout
    assert_to_resolve(gate, [repeatable, *lasting], unblocked=3)
    assert 'Unknown      4 to resolve (3 more need no action)\n' in command('status', '--data', gate.data).stdout

    assert_ran(on('put').write(method='PUT'))
    assert_ran(on('brief').write())
    assert [on(kind).write().status for kind in ('post', 'guarded')] == [409, 409]
    assert [on(kind).effects for kind in ('put', 'brief', 'post', 'guarded')] == [2, 2, 1, 1]


def test_it_is_still_shown_and_resolved_as_unknown(start, account):
    gate, on = start()
    id = unknown(on('put'), method='PUT')
    listed, shown = op(gate, 'list', '--state', 'unknown'), op(gate, 'show', id).stdout
    assert id in listed.stdout and '1 unknown operation needs no action' in listed.stderr
    assert 'No action is needed: this write is idempotent' in shown and '--did-not' not in shown
    assert gate.operation(id, account)['retry']['advice'] == 'same_key'
    resolve(gate, id, 'happened')
    assert 'needs_operator' not in op_json(gate, 'show', id)
    assert_to_resolve(gate, [], unblocked=0)


def test_op_repeat_ends_the_block_once_the_repeat_runs(start):
    gate, on = start()
    id = unknown(on('guarded'))
    assert op(gate, 'repeat', id).returncode == 0
    assert_to_resolve(gate, [id], unblocked=0)
    assert_ran(on('guarded').write())
    assert_to_resolve(gate, [], unblocked=1)
    assert op_json(gate, 'show', id)['unblocked_by'] == 'repeated' and on('guarded').effects == 2


def test_observing_blocks_nothing(start):
    gate, on = start(without_token='observe')
    unknown(on('guarded'))
    assert_to_resolve(gate, [], unblocked=1)


def test_writes_that_a_crash_interrupted(start):
    gate, on = start(store_lease='2s')
    started = [on('put').start(method='PUT'), on('delete').start(method='DELETE'), on('guarded').start()]
    gate.kill9()
    for connection, hold in started:
        connection.close()
        hold.release()
    gate.restart()
    eventually(lambda: sum(found.get('unblocked_by') == 'idempotent'
                           for found in op_json(gate, 'list')['operations']) == 2)
    [guarded] = op_json(gate, 'list', '--action', 'guarded')['operations']
    assert_to_resolve(gate, [guarded['id']], unblocked=2)


def test_only_a_write_that_blocks_is_notified(start):
    chat = Chat()
    try:
        gate, on = start(**chat.settings())
        unknown(on('put'), method='PUT')
        guarded = unknown(on('guarded'))
        assert [message.link[-len(guarded):] for message in chat.messages()] == [guarded]
    finally:
        chat.stop()


def test_retention_applies_and_the_audit_log_keeps_the_write(start):
    gate, on = start(tokens={'retention': '200ms'}, audit={'checkpoint_interval': '200ms'})
    guarded, purged = unknown(on('guarded')), unknown(on('delete'), method='DELETE')
    eventually(lambda: gate.operator(f'/api/operations/{purged}').status == 404)
    assert_to_resolve(gate, [guarded], unblocked=0)
    eventually(lambda: any(purged in line and '"unknown"' in line for line in
                           command('audit', 'show', '--data', gate.data, '--json').stdout.splitlines()))


def test_the_filter_keeps_to_the_account_and_rejects_other_values(start):
    gate, on = start()
    unknown(on('guarded'))
    assert person(gate, 'bob', 'operator').ask('/api/operations/count?needs_operator=true').json() == {'count': 0}
    for query in ('needs_operator=false', 'needs_operator=true&state=completed'):
        response = gate.operator(f'/api/operations?{query}')
        assert response.status == 400 and 'needs_operator' in response.json()['detail']
