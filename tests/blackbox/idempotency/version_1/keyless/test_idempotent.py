"""The decision table's column for idempotent writes, which are never refused."""
import pytest

from harness.keyless import assert_ran, assert_replayed
from harness.upstream import answer, drop
from harness.waiting import eventually


@pytest.fixture
def put(on):
    client = on('undeclared')
    client.method = 'PUT'
    return client


@pytest.mark.parametrize('fault', [drop(), answer(500), answer(503), answer(499)], ids=['lost', '500', '503', '499'])
def test_unknown_outcome_runs_again(put, fault):
    put.upstream.plan(put.path, fault)
    first = put.write()
    assert first.status >= 499 and (first.status != 504 or 'safe at any time' in first.json()['message'])
    assert_ran(put.write())
    assert put.effects == 2


def test_lost_result_is_replayed_until_another_write_follows(put):
    # The second half is how rclone overwrites a file.
    put.lose()
    assert_replayed(put.write())
    put.lose()
    assert_ran(put.write(method='DELETE', body=b''))
    assert_ran(put.write())
    assert [seen.method for seen in put.upstream.seen(put.path)] == ['PUT', 'PUT', 'DELETE', 'PUT']


@pytest.mark.parametrize('lost', [answer(201, [('Set-Cookie', 'session=1')]), answer(201, body=bytes(16 << 20)),
                                  answer(408)], ids=['cookie', 'too large', 'inconclusive'])
def test_incomplete_result_is_not_replayed(put, lost):
    put.lose(then=lost)
    assert_ran(put.write())
    assert put.effects == 2


def test_result_is_not_replayed_if_an_older_write_ended_later(put):
    connection, hold = put.start(name='off')
    with connection:
        put.lose(name='on')
        hold.release()
        assert_ran(connection.read_response())
        connection.send_request('GET', put.path)   # its response follows the record of the delivery
        connection.read_response()
    assert_ran(put.write(name='on'))


def test_parallel_write_runs(put):
    connection, hold = put.start()
    with connection:
        assert_ran(put.write())
        hold.release()
        assert_ran(connection.read_response())
    assert put.effects == 2


@pytest.mark.parametrize('result, outcome, effects', [(answer(), 'replayed', 1), (drop(), 'created', 2)],
                         ids=['success', 'lost'])
def test_retry_waits_and_judges_the_result(put, result, outcome, effects):
    connection, hold = put.start(then=result)
    put.gate.wait_gauge('connections_open', 1)
    connection.close()
    with put.send() as retry:
        put.gate.wait_gauge('waiters', 1)
        hold.release()
        response = retry.read_response()
    assert (response.status, response.outcome, put.effects) == (201, outcome, effects)


def test_attempt_that_hangs_costs_one_retry(put):
    connection, hold = put.start()
    connection.close()
    with put.send() as retry:
        put.gate.wait_gauge('waiters', 1)
        retry.abort()
    running = put.gate.operator('/api/operations?limit=1').json()['operations'][0]['id']
    eventually(lambda: len(put.gate.operation(running, put.account)['attempts']) == 2)
    assert_ran(put.write(headers={'Prefer': 'wait=60'}))
    hold.release()


def test_retry_that_cannot_wait_runs(put):
    connection, hold = put.start()
    connection.close()
    assert_ran(put.write(headers={'Prefer': 'wait=1'}))
    hold.release()
