"""What release 0.7.0 indexed in SQLite is still found, by operators and by the checks against false successes."""
import shutil

import pytest

from harness.fault import needs_machine
from harness.gate import command
from harness.rules import op, resolve, said

from .indexed import PAYMENTS, explained

pytestmark = needs_machine
PROBE = {'get': '/search?invoice={invoice}', 'found': {'status': 200, 'at': '/data/0'}}


def test_searches_give_what_they_gave_and_keys_replay(store):
    store.gate.start()
    store.assert_searches()
    assert store.get('/api/operations/count?task=outage&state=unknown')['count'] == 3
    for query, operations in store.recording['explained'].items():
        assert explained(store, query) == operations
    store.assert_replays()


def test_new_entries_are_found_beside_the_old_ones(store):
    """A retry and an operator add theirs to old operations. All of them outlive a kill."""
    old, lost = store.recording['searches'], store.recording['unknown']['payments']
    store.gate.start()
    retried = store.send(*store.recording['writes'][7][:3], task='retry').operation
    resolve(store.gate, lost, 'happened', '--reference', 'pay_late')
    store.upstream.plan(PAYMENTS, said({'id': 'pay_0'}, 201))
    new = store.send(PAYMENTS, {'invoice': 'INV-12', 'customer': 'customer-0'}, task='job-0').operation
    expected = {'task=retry': [retried, *old['task=retry']], 'reference=pay_late': [lost]}
    for query in 'task=job-0', 'reference=pay_0', 'search=customer-0', 'business_key=INV-12':
        expected[query] = [new, *old[query]]

    assert {query: store.find(query) for query in expected} == expected
    store.gate.kill9()
    store.gate.restart()
    assert {query: store.find(query) for query in expected} == expected
    assert len(store.writes()) == 1


def state_after_probe(store, name, **hit):
    id = store.recording['unknown'][name]
    store.upstream.always('/search', said({'data': [hit]}, works=False))
    before = store.upstream.mark()
    op(store.gate, 'resolve', id, '--probe')
    assert store.upstream.seen('/search', before) and not store.writes()
    return store.get(f'/api/operations/{id}')['state']


def test_probe_does_not_take_a_stored_reference(store):
    store.edit('payments', probe=PROBE)
    store.gate.start()
    states = [state_after_probe(store, 'payments', invoice='INV-lost', id=id)
              for id in ('pay_3', 'pay_resolved', 'pay_own')]
    assert states == ['unknown', 'unknown', 'completed']


def test_probe_does_not_take_another_accounts_result(store):
    """The other order of INV-1 has no reference, so only its business key shows that the hit may be its result."""
    store.edit('orders', probe=PROBE)
    store.gate.start()
    assert state_after_probe(store, 'orders', invoice='INV-1') == 'unknown'
    assert state_after_probe(store, 'own order', invoice='INV-3', id='order_2') == 'unknown'
    assert state_after_probe(store, 'own order', invoice='INV-3') == 'completed'


@pytest.mark.every_case
@pytest.mark.parametrize('edit', [{'unique': {'by': ['customer']}}, {'route': 'POST /shops/south/payments'}],
                         ids=['key', 'route'])
def test_edit_that_would_free_stored_keys_is_refused(store, edit):
    store.edit('payments', **edit)
    assert store.gate.launch().wait_exit() != 0
    assert 'would free 14 live keys' in store.gate.tail()


def test_backup_restores(store, tmp_path):
    shutil.rmtree(store.gate.data)
    done = command('restore', tmp_path / 'backup', '--data', store.gate.data, env=store.gate.env)
    assert done.returncode == 0, done.stderr
    store.gate.start()
    store.assert_searches()
    assert store.send(PAYMENTS, {'invoice': 'INV-12'}).status == 503
    command('restore', '--acknowledge', '--why', 'no gap', '--data', store.gate.data).check_returncode()
    store.assert_replays()
    assert store.send(PAYMENTS, {'invoice': 'INV-12'}).outcome == 'created'
