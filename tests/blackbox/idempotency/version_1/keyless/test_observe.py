"""without_token: observe reports what repeat detection would have stopped, and stops nothing."""
import pytest

from harness.keyless import assert_ran, assert_replayed
from harness.metrics import sample
from harness.people import Person
from harness.rules import said
from harness.upstream import drop
from harness.waiting import eventually


@pytest.fixture(scope='module')
def mode():
    return 'observe'


def reports(client):
    return [line for line in client.gate.log_lines()
            if line['event'] == 'repeat-observed' and line['path'] == client.path]


@pytest.mark.parametrize('result', ['replayed', 'held', 'running', 'unknown'])
def test_repeat_runs_and_is_reported(on, gate, result):
    client, metric = on('guarded'), f'repeats_observed_total{{result="{result}"}}'
    before = sample(gate, metric)
    if result == 'replayed':
        client.lose()
    elif result == 'running':
        connection, hold = client.start()
    else:
        client.upstream.plan(client.path, *[drop()] * (result == 'unknown'))
        client.write()
    repeat = client.write()
    assert_ran(repeat)
    report, = eventually(lambda: reports(client))
    assert (report['result'], report['operation']) == (result, repeat.operation)
    assert report['reason'] == {'replayed': 'lost', 'held': 'delivered'}.get(result, result)
    assert gate.operation(report['earlier'], client.account)['id'] != repeat.operation
    assert client.effects == 2 and sample(gate, metric) == before + 1
    if result == 'running':
        hold.release()
        assert_ran(connection.read_response())
        connection.close()


def test_intended_repeat_is_not_reported(on, gate):
    client = on('undeclared')
    last = [client.write() for _ in range(5)][-1]
    gate.wait_log(last.operation)
    assert client.effects == 5 and not reports(client)


def test_keys_and_rules_still_apply(on):
    keyed, unique = on('guarded'), on('unique')
    assert [keyed.write(headers={'Idempotency-Key': 'k'}).outcome for _ in range(2)] == ['created', 'replayed']
    assert [unique.write().outcome for _ in range(2)] == ['created', 'reused']
    assert (keyed.effects, unique.effects) == (1, 1)
    assert on('strict').write().slug == 'key-missing'


def test_approval_still_applies_and_is_asked_once(on, gate):
    client = on('approved')
    operation, = {client.write().operation for _ in range(2)}
    assert client.effects == 0 and Person(gate).approve(operation).status == 200
    gate.wait_state(operation, 'completed', account=client.account)
    assert_replayed(client.write())
    assert client.effects == 1


def test_write_that_the_gateway_may_resend_is_not_doubled(on, upstream, number):
    # The probe is inconclusive, so the outcome stays unknown and is still being reconciled.
    client = on('probed')
    upstream.always(f'/find/{number}', said({}, 500, works=False))
    upstream.plan(client.path, drop())
    assert client.write().status == 504
    assert client.write().slug == 'outcome-unknown' and client.effects == 1
