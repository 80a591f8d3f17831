"""Any gateway can judge the retry of a write without a key."""
from harness.keyless import Keyless, assert_ran, assert_replayed, assert_stopped
from harness.rules import at_once


def clients(pair, upstream):
    return [Keyless(gateway, upstream, 'Bearer agent', '/write') for gateway in pair(without_token='generate')]


def test_other_gateway_sees_the_client_wait_and_leave(pair, upstream):
    a, b = clients(pair, upstream)
    connection, hold = a.start()
    assert_stopped(b.write(), 'operation-running')
    connection.close()
    with b.send() as retry:
        b.gate.wait_gauge('waiters', 1)
        assert_stopped(a.write(), 'operation-running')
        hold.release()
        assert_replayed(retry.read_response())
    assert upstream.effects() == 1


def test_answered_write_runs_again_on_the_other_gateway(pair, upstream):
    both = clients(pair, upstream)
    for n in range(20):
        assert_ran(both[n % 2].write())
    assert upstream.effects() == 20


def test_write_on_the_other_gateway_counts_as_another(pair, upstream):
    a, b = clients(pair, upstream)
    a.lose()
    assert_ran(b.write(name='b'))
    assert_stopped(a.write(), 'possible-repeat')
    assert upstream.effects() == 2


def test_burst_across_gateways(pair, upstream):
    # Different writes of one account all run. Of identical ones, only those that ran succeed.
    both = clients(pair, upstream)
    for response in at_once(32, lambda n: both[n % 2].write(name=str(n))):
        assert_ran(response)
    responses = at_once(16, lambda n: both[n % 2].write())
    assert {response.status for response in responses} <= {201, 409}
    assert upstream.effects() == 32 + sum(response.status == 201 for response in responses) > 32
