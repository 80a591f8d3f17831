"""A busy account leaves upstream connections, waiters and the outbox to the others."""
import pytest

from harness.burst import Burst
from harness.gate import config
from harness.upstream import Hold, held
from harness.waiting import eventually

WAIT = [('Prefer', 'wait=600')]


@pytest.fixture
def hold(upstream, path):
    hold = Hold()
    upstream.always(path, held(hold))
    yield hold
    hold.release()


def senders(upstream, path):
    return [seen.get('Authorization') for seen in upstream.seen(path)]


def pool(upstream, size):
    """connect_timeout also limits the wait for a free connection."""
    return config({'url': upstream.url, 'max_connections': size, 'connect_timeout': '1m', 'timeout': '5m'}, threads=1)


def outbox(upstream, path, action=None, **limits):
    action = {'route': f'POST {path}', **(action or {'dispatch': 'outbox'})}
    return config(upstream, threads=1, outbox=limits, actions={'a': action})


def enqueue(gate, path, account, count):
    return [gate.post(path, f'{account}-{n}', account=account).status for n in range(count)]


def test_connections_are_reserved_for_quiet_accounts(start_gate, upstream, path, hold):
    gate = start_gate(None, pool(upstream, 16))
    burst = Burst(gate, path, 40)
    gate.wait_gauge('operations_open{state="running"}', 40)
    upstream.wait_seen(path, 14)
    assert gate.post(path + '-quiet', 'quiet', account='quiet').status == 201
    assert gate.get(path + '-quiet', account='quiet').status < 300
    assert upstream.effects(path) == 14
    hold.release()
    assert [response.status for response in burst.responses()] == [201] * 40
    assert upstream.effects(path) == 40


def test_accounts_take_turns_on_one_connection(start_gate, upstream, path, hold):
    gate = start_gate(None, pool(upstream, 1))
    busy = Burst(gate, path, 6)
    gate.wait_gauge('operations_open{state="running"}', 6)
    quiet = Burst(gate, path, 2, 'quiet')
    gate.wait_gauge('operations_open{state="running"}', 8)
    for _ in range(2):      # round trips through the store: the worker has handled every claim
        gate.get('/.counterfoil/operations', account='quiet')
    hold.release()
    assert {response.status for response in busy.responses() + quiet.responses()} == {201}
    assert senders(upstream, path) == ['busy', 'busy', 'quiet', 'busy', 'quiet', 'busy', 'busy', 'busy']


def test_waiters_are_split_evenly(start_gate, upstream, path, hold):
    gate = start_gate(None, config(upstream, tokens={'max_waiters': 4, 'max_wait': '10m'}))
    firsts = [Burst(gate, path, 1, account) for account in ('busy', 'quiet')]
    upstream.wait_seen(path, 2)
    busy = Burst(gate, path, 5, key='busy-0', headers=WAIT)
    eventually(lambda: busy.answered() == 1)
    quiet = Burst(gate, path, 3, 'quiet', key='quiet-0', headers=WAIT)
    eventually(lambda: (busy.answered(), quiet.answered()) == (3, 1))
    hold.release()
    for burst in busy, quiet:
        assert [response.outcome for response in burst.responses()].count('replayed') == 2
    assert [first.responses()[0].outcome for first in firsts] == ['created'] * 2
    assert upstream.effects(path) == 2


def test_dispatcher_keeps_room_for_quiet_accounts(start_gate, upstream, path, hold):
    gate = start_gate(None, outbox(upstream, path, concurrency=8))
    enqueue(gate, path, 'busy', 12)
    upstream.wait_seen(path, 7)
    enqueue(gate, path, 'quiet', 1)
    upstream.wait_seen(path, 8)
    assert senders(upstream, path) == ['busy'] * 7 + ['quiet']
    hold.release()
    upstream.wait_seen(path, 13)
    gate.wait_gauge('memory_used_bytes', 0)


def test_dispatcher_takes_turns_and_keeps_each_accounts_order(start_gate, upstream, path, hold):
    gate = start_gate(None, outbox(upstream, path, concurrency=1))
    enqueue(gate, path, 'a', 4)
    hold.wait_entered()
    enqueue(gate, path, 'b', 3)
    enqueue(gate, path, 'c', 3)
    hold.release()
    upstream.wait_seen(path, 10)
    order = senders(upstream, path)
    assert [sorted(order[n:n + 3]) for n in (1, 4, 7)] == [['a', 'b', 'c']] * 3
    keys = [seen.get('Idempotency-Key') for seen in upstream.seen(path)]
    assert sorted(keys, key=lambda key: key[0]) == sorted(keys)


@pytest.mark.idempotency_keys
def test_one_account_cannot_fill_the_outbox(start_gate, upstream, path, hold):
    gate = start_gate(None, outbox(upstream, path, concurrency=1, max_waiting=16))
    enqueue(gate, path, 'first', 1)
    hold.wait_entered()
    assert enqueue(gate, path, 'busy', 15) == [202] * 14 + [503]
    assert enqueue(gate, path, 'quiet', 2) == [202, 503]
    assert enqueue(gate, path, 'third', 1) + enqueue(gate, path, 'fourth', 1) == [202, 503]
    hold.release()
    upstream.wait_seen(path, 17)


@pytest.mark.idempotency_keys
def test_one_account_cannot_fill_the_approval_queue(start_gate, upstream, path):
    action = {'fields': {'n': {'type': 'integer'}}, 'approval': {'when': 'always'}}
    gate = start_gate(None, outbox(upstream, path, action, max_waiting=8))
    assert enqueue(gate, path, 'busy', 8) == [202] * 7 + [503]
    assert enqueue(gate, path, 'quiet', 1) == [202]
