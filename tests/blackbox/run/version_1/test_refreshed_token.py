"""A client that chose its own idempotency key retries with a new access token."""
import pytest

from harness.postgres import ON_POSTGRES
from harness.upstream import Hold, answer, drop, held
from harness.waiting import eventually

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
    eventually(lambda: 'running' not in states(shell))


def with_action(shell, api, **settings):
    action = {'route': 'POST /x', 'fields': {'amount': {'type': 'integer'}}, **settings}
    return (*shell.configure(upstreams={'default': {'url': api.url}}, actions={'pay': action}), *HOST)


def test_retry_after_a_timeout(shell, api):
    """It is stopped while the write runs and afterwards. Only the first token gets the response."""
    run = shell.open(*HOST)
    hold = time_out(run, api)
    early = send(run, api, 'new')
    finish(shell, hold)
    for status, body in (early, send(run, api, 'newer')):
        assert status == 409 and 'credential-changed' in body and 'op_' not in body
    assert send(run, api, 'old')[0] == 201 and api.effects('/x') == 1
    assert run.end().endswith(': 4 writes, 1 replayed, 2 held')


@pytest.mark.slow
@pytest.mark.parametrize('token', ['old', 'new'])
def test_retry_of_an_unknown_write_in_a_later_run(shell, api, token):
    """It is stopped and counted as that, also after the gateway has restarted."""
    api.plan('/x', drop())
    run = shell.open(*HOST)
    assert send(run, api, 'old')[0] == 504 and run.end().endswith(': 1 write, 1 with a gateway error')
    shell.stop_gateway()
    run = shell.open(*HOST)
    assert send(run, api, token)[0] == 409 and api.effects('/x') == 1
    assert run.end().endswith(': 1 write, 1 held')


def test_several_accounts_may_use_one_key(shell, api):
    """A delivered write stops nothing, even beside another key's lost one. The last account's lost write does."""
    api.plan('/x', drop())
    run = shell.open(*HOST)
    assert send(run, api, 'ann', key='invoice-6')[0] == 504
    assert [send(run, api, token)[0] for token in ('ann', 'bob')] == [201, 201]
    api.plan('/x', drop())
    assert [send(run, api, token)[0] for token in ('old', 'new')] == [504, 409] and api.effects('/x') == 4


@pytest.mark.slow
def test_an_idempotent_write_runs_again(shell, api):
    run = shell.open(*HOST)
    hold = time_out(run, api, '-X', 'PUT')
    assert send(run, api, 'new', '-X', 'PUT')[0] < 300
    finish(shell, hold)
    assert len(api.seen('/x')) == 2


@pytest.mark.skipif(ON_POSTGRES, reason='a task needs an API key on PostgreSQL')
def test_a_restarted_task_gets_the_response(shell, api):
    run = shell.open('--task', 'billing', *HOST)
    finish(shell, time_out(run, api))
    run.end()
    assert send(shell.open('--task', 'billing', *HOST), api, 'new')[0] == 201 and api.effects('/x') == 1


@pytest.mark.slow
def test_observing_stops_nothing(shell, api):
    api.plan('/x', drop())
    run = shell.open('--observe', *HOST)
    assert [send(run, api, token)[0] for token in ('old', 'new')] == [504, 201] and api.effects('/x') == 2
    assert run.end().endswith(': 2 writes, 1 with a gateway error, 1 would have been stopped')
    assert any('possible duplicate' in line and 'without --observe' in line for line in run.report)
    eventually(lambda: (shell.data / 'gate.log').read_text().count('repeat-observed') == 1)


@pytest.mark.slow
def test_a_retry_with_a_new_key_too_is_reported(shell, api):
    api.plan('/x', drop())
    run = shell.open(*HOST)
    assert send(run, api, 'old')[0] == 504
    assert send(run, api, 'new', key='invoice-8')[0] == 201 and api.effects('/x') == 2
    run.end()
    assert any('possible duplicate' in line and 'same key and credential' in line for line in run.report)


@pytest.mark.parametrize('verdict, status', [
    ((), 409), (('--happened',), 409), (('--did-not',), 201), (('--did-not', '--no-retry'), 201)])
def test_an_unknown_write_blocks_after_the_repeat_window(shell, clock, api, verdict, status):
    """Only the finding that it did not happen frees its key. Another account had used that key first."""
    shell.use(clock)
    options = (*shell.configure(repeat_window='1s'), *HOST)
    run = shell.open(*options)
    assert send(run, api, 'ann')[0] == 201
    api.plan('/x', drop())
    assert send(run, api, 'old')[0] == 504
    run.end()
    clock.advance_stored(1)
    run = shell.open(*options)
    if verdict:
        [operation] = shell.ask('op', 'list', '--state', 'unknown')['operations']
        assert shell.run('op', 'resolve', operation['id'], *verdict, '--why', 'checked').returncode == 0
    assert send(run, api, 'new')[0] == status and api.effects('/x') == 2 + (status == 201)


@pytest.mark.slow
@pytest.mark.parametrize('token', ['old', 'new'])
def test_a_write_that_a_probe_did_not_find_is_sent_again(shell, api, token):
    """Once that retry has its result, the key stops no other customer."""
    probe = {'get': '/found/{amount}', 'settle': '1s', 'found': {'status': 200}, 'absent': {'status': 404}}
    api.plan('/x', drop())
    api.always('/found/7', answer(404))
    options = with_action(shell, api, probe=probe)
    run = shell.open(*options)
    assert send(run, api, 'old')[0] >= 500
    eventually(lambda: states(shell) == ['queued'])
    eventually(lambda: send(run, api, token)[0] == 201)
    run.end()
    assert len(api.seen('/x')) == 2 and not any('another credential' in line for line in run.report)
    assert send(shell.open(*options), api, 'bob')[0] == 201 and len(api.seen('/x')) == 3


@pytest.mark.slow
def test_a_completed_job_stops_no_other_customer(shell, api):
    job = {'state': '/status', 'completed': ['done'], 'failed': ['failed']}
    api.always('/x', answer(202, [('Location', '/jobs/1')]))
    api.always('/jobs/1', answer(200, [('Content-Type', 'application/json')], b'{"status": "done"}'))
    run = shell.open(*with_action(shell, api, job=job))
    assert send(run, api, 'ann')[0] == 202
    eventually(lambda: states(shell) == ['completed'])
    assert send(run, api, 'bob')[0] == 202 and api.effects('/x') == 2


@pytest.mark.parametrize('is_waiting', [True, False])
def test_a_repeat_that_may_be_another_customers_is_reported(shell, api, is_waiting):
    """The first client still waits, or has its result. Another key is no repeat."""
    run, hold = shell.open(*HOST), Hold()
    api.plan('/x', held(hold))
    client = send(run, api, 'old', wait=False)
    hold.wait_entered()
    if not is_waiting:
        finish(shell, hold)
        client.wait()
    assert send(run, api, 'new')[0] == 201 and send(run, api, 'bob', key='invoice-8')[0] == 201
    finish(shell, hold)
    client.wait()
    assert run.end().endswith(': 3 writes') and api.effects('/x') == 3
    [line] = run.report
    assert 'possible duplicate: sent again with the same idempotency key and another credential. ' in line


@pytest.mark.slow
def test_retries_of_another_write_do_not_displace_it(shell, api):
    api.plan('/x', drop(), drop())
    run = shell.open(*HOST)
    assert send(run, api, 'old')[0] == 504
    assert send(run, api, 'old', *[api.url + '/x'] * 300, key='invoice-8')[0] == 409
    assert send(run, api, 'new')[0] == 409 and api.effects('/x') == 2
