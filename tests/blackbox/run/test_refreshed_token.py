"""A client that chose its own idempotency key retries with a new access token."""
import pytest

from harness.mcp import until
from harness.upstream import Hold, drop, held

from .test_writes import HOST, states


def send(run, api, token, *arguments, key='invoice-7', **options):
    return run.curl('-H', f'Idempotency-Key: {key}', '-H', f'Authorization: Bearer {token}', '--json', '{"amount": 7}',
                    *arguments, api.url + '/x', **options)


def time_out(run, api, *arguments):
    """Leaves a write running at the upstream, without its client."""
    hold = Hold()
    api.plan('/x', held(hold))
    client = send(run, api, 'old', *arguments, wait=False)
    hold.wait_entered()
    client.kill()
    client.wait()
    return hold


def finish(shell, hold):
    hold.release()
    until(lambda: 'running' not in states(shell))


def test_retry_after_a_timeout(shell, api):
    """It is stopped while the write runs and afterwards. Only the first token gets the response."""
    run = shell.open(*HOST)
    hold = time_out(run, api)
    early = send(run, api, 'new')
    finish(shell, hold)
    for status, body in (early, send(run, api, 'newer')):
        assert status == 409 and 'credential-changed' in body and 'op_' not in body
    assert send(run, api, 'old')[0] == 201 and api.effects('/x') == 1
    assert run.end().endswith(': 4 writes, 1 replayed, 2 stopped as a repeat')


@pytest.mark.parametrize('token', ['old', 'new'])
def test_retry_of_an_unknown_write_in_a_later_run(shell, api, token):
    """It is stopped and counted as that, also after the gateway has restarted."""
    api.plan('/x', drop())
    run = shell.open(*HOST)
    assert send(run, api, 'old')[0] == 504 and run.end().endswith(': 1 write, 1 with a gateway error')
    shell.stop_gateway()
    run = shell.open(*HOST)
    assert send(run, api, token)[0] == 409 and api.effects('/x') == 1
    assert run.end().endswith(': 1 write, 1 stopped as a repeat')


def test_several_accounts_may_use_one_key(shell, api):
    """A delivered write stops nothing, even beside another key's lost one. The last account's lost write does."""
    api.plan('/x', drop())
    run = shell.open(*HOST)
    assert send(run, api, 'ann', key='invoice-6')[0] == 504
    assert [send(run, api, token)[0] for token in ('ann', 'bob')] == [201, 201]
    api.plan('/x', drop())
    assert [send(run, api, token)[0] for token in ('old', 'new')] == [504, 409] and api.effects('/x') == 4


def test_an_idempotent_write_runs_again(shell, api):
    run = shell.open(*HOST)
    hold = time_out(run, api, '-X', 'PUT')
    assert send(run, api, 'new', '-X', 'PUT')[0] < 300
    finish(shell, hold)
    assert len(api.seen('/x')) == 2


def test_a_restarted_task_gets_the_response(shell, api):
    run = shell.open('--task', 'billing', *HOST)
    finish(shell, time_out(run, api))
    run.end()
    assert send(shell.open('--task', 'billing', *HOST), api, 'new')[0] == 201 and api.effects('/x') == 1


def test_observing_stops_nothing(shell, api):
    api.plan('/x', drop())
    run = shell.open('--observe', *HOST)
    assert [send(run, api, token)[0] for token in ('old', 'new')] == [504, 201] and api.effects('/x') == 2
    run.end()
    assert any('possible duplicate' in line and 'same key and credential' in line for line in run.report)


def test_retries_of_another_write_do_not_displace_it(shell, api):
    api.plan('/x', drop(), drop())
    run = shell.open(*HOST)
    assert send(run, api, 'old')[0] == 504
    assert send(run, api, 'old', *[api.url + '/x'] * 300, key='invoice-8')[0] == 409
    assert send(run, api, 'new')[0] == 409 and api.effects('/x') == 2
