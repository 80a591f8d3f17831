"""Repeat windows, retry arguments and the call IDs of hosts."""
from harness.mcp import operation, outcome
from harness.waiting import eventually

NO_WAIT = {'io.counterfoil/wait': 0}


def test_window_starts_at_delivery(host):
    client = host.connect('--repeat-window', '0s')
    id = operation(client.call(meta=NO_WAIT, hold=1))['id']
    host.release()
    get = host.console()
    eventually(lambda: get(f'/api/operations/{id}')['state'] == 'completed')
    assert outcome(client.call(hold=1)) == 'possible-repeat'
    assert host.effects() == 1
    assert [outcome(client.call(hold=1)) for _ in range(3)] == ['created'] * 3
    assert host.effects() == 4


def test_again_runs_once_per_named_operation(host, client):
    def again(result, **arguments):
        return client.call(counterfoil_operation=operation(result)['id'], counterfoil_retry='again', **arguments)

    first = client.call(meta=NO_WAIT, hold=1)
    assert operation(again(first, meta=NO_WAIT, hold=1)) == operation(first)
    host.release()
    assert outcome(client.call(counterfoil_operation=operation(first)['id'], hold=1)) == 'replayed'
    assert outcome(again(first, hold=2)) == 'conflict'
    second = again(first, hold=1)
    assert [outcome(second), outcome(again(first, hold=1)), host.effects()] == ['created', 'replayed', 2]
    assert [outcome(again(second, hold=1)), host.effects()] == ['created', 3]
    assert not host.received('counterfoil_')


def test_known_call_id_is_a_retry_after_the_window(host):
    client = host.connect('--repeat-window', '0s')
    outcomes = [outcome(client.call(meta={'claudecode/toolUseId': id})) for id in 'aba']
    assert (outcomes, host.effects()) == (['created', 'created', 'replayed'], 2)


def test_aliases_are_purged_with_their_operation(host):
    client = host.connect(*host.configure(tokens={'retention': '100ms', 'tombstones': '0s'}))
    meta = {'claudecode/toolUseId': 'a'}
    id = operation(client.call(meta=meta))['id']
    eventually(lambda: outcome(client.call(counterfoil_operation=id)) == 'request-malformed')
    assert host.effects() == 1
    assert outcome(client.call(meta=meta)) == 'created'
