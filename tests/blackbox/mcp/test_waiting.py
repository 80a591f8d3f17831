"""Progress, open questions and cancellations of long writes."""
import json
import sys
import time

import pytest

from harness import mcp_steps
from harness.mcp import NO_CONFIRM, operation, outcome, text
from harness.postgres import ON_POSTGRES
from harness.waiting import WAIT_SECONDS, eventually

from .approvals import APPROVED, NO_WAIT, approve

WAIT = 3


def connect(host, **settings):
    options = host.declare(limits={'drain_timeout': '0s'}, **settings)  # a stopped write never gets a response
    client = host.attach(*options, '--name', 'mail', '--wrap', '--', sys.executable, '-IS', mcp_steps.__file__,
                         host.home)
    client.request('initialize', protocolVersion='2025-11-25', capabilities={})
    client.send(method='notifications/initialized')
    return client


def read_progress(client, token):
    """Reads until that token has progress. No response may come first."""
    while True:
        message = json.loads(client.lines.get(timeout=WAIT_SECONDS))
        assert message.get('method') == 'notifications/progress', message
        if message['params']['progressToken'] == token:
            return message['params']


def follow_progress(clock, client, token, seconds):
    """Advances a paused clock in steps that are shorter than the wait, each with progress of its own."""
    read_progress(client, token)
    for _ in range(seconds):
        clock.advance(1)
        client.request('ping')  # so the next progress is from after the step
        assert all(message.get('method') == 'notifications/progress' for message in client.unclaimed)
        client.unclaimed.clear()
        read_progress(client, token)


def cancel(client, id, reason):
    client.send(method='notifications/cancelled', params={'requestId': id, **({'reason': reason} if reason else {})})
    client.request('ping')
    client.unclaimed.clear()


def test_progress_keeps_every_waiting_call_alive(host, clock):
    host.use(clock)
    client, other = (connect(host, mcp={'wait': f'{WAIT}s'}) for _ in 'ab')
    with clock.paused():
        first = client.begin(meta={'progressToken': 7, 'io.counterfoil/token': 'k'})
        eventually(host.effects)
        second = other.begin(meta={'progressToken': 'other', 'io.counterfoil/token': 'k'})
        follow_progress(clock, other, 'other', 3 * WAIT)
        read_progress(client, 7)
        host.release()
        assert [outcome(client.result(first)), outcome(other.result(second))] == ['created', 'replayed']
    assert {message['params']['progressToken'] for message in client.unclaimed} <= {7}
    assert host.effects() == 1


@pytest.mark.parametrize('meta, arguments', [({'progressToken': 1}, {'silent': 1}), ({}, {}),
                                             ({'progressToken': 1, 'io.counterfoil/wait': 0.6}, {})])
def test_the_wait_ends_without_progress_or_at_the_clients_own_limit(host, meta, arguments):
    assert outcome(connect(host, mcp={'wait': '600ms'}).call(meta=meta, **arguments)) == 'running'


def test_the_follow_up_call_gets_the_progress(host, clock):
    host.use(clock)
    client = connect(host, mcp={'wait': f'{WAIT}s'})
    assert outcome(client.call(meta={'progressToken': 1, **NO_WAIT})) == 'running'
    with clock.paused():
        second = client.begin(meta={'progressToken': 2})
        follow_progress(clock, client, 2, 2 * WAIT)
        host.release()
        assert (outcome(client.result(second)), host.effects()) == ('replayed', 1)


def test_calls_that_choose_not_to_wait_are_not_taken_for_lost(host):
    client = connect(host)
    assert [outcome(client.call(meta=NO_WAIT, label=label)) for label in 'abc'] == ['running'] * 3
    eventually(lambda: host.effects() == 3)


def test_a_token_that_is_used_again_gets_only_its_own_progress(host):
    client = connect(host, action=NO_CONFIRM)
    assert outcome(client.call(meta={'progressToken': 1, **NO_WAIT}, label='old')) == 'running'
    client.begin(meta={'progressToken': 1}, label='new')
    assert {read_progress(client, 1)['message'] for _ in range(10)} == {'new'}


def test_an_approved_write_reports_progress(host):
    client = connect(host, action=APPROVED)
    approve(host, operation(client.call(meta=NO_WAIT))['id'])
    eventually(host.effects)
    fetch = client.begin(meta={'progressToken': 'mine'})
    read_progress(client, 'mine')
    host.release()
    assert client.result(fetch)['content'] == [{'type': 'text', 'text': 'done'}] and host.effects() == 1


def test_an_open_question_suspends_the_wait(host, clock):
    host.use(clock)
    client, other = (connect(host, mcp={'wait': f'{WAIT}s'}) for _ in 'ab')
    with clock.paused():
        first = client.begin(meta={'io.counterfoil/token': 'k'}, ask=1)
        assert client.receive('question')['method'] == 'elicitation/create'
        second = other.begin(meta={'io.counterfoil/token': 'k'}, ask=1)
        host.await_waiters(1)
        unrelated = other.begin(meta={'io.counterfoil/wait': 3 * WAIT}, unrelated=1)
        eventually(lambda: host.effects() == 2)
        for _ in range(3 * WAIT):
            clock.advance(1)
            other.request('ping')
    assert outcome(other.result(unrelated)) == 'running'
    assert client.lines.empty() and not other.unclaimed
    client.send(id='question', result={'action': 'accept'})
    for seconds in 1, WAIT:  # the wait is renewed once more, within a second
        client.request('ping')
        clock.advance(seconds)
    assert [outcome(client.result(first)), outcome(other.result(second))] == ['running'] * 2  # it runs again


@pytest.mark.parametrize('reason', ['User requested cancellation', 'AbortError: user-cancel', 'interrupt'])
def test_a_stop_by_the_user_reaches_the_server(host, reason):
    client = connect(host)
    first = client.begin()
    eventually(host.effects)
    cancel(client, first, reason)
    eventually((host.home / 'stopped').exists)
    assert json.loads(host.received('cancelled')[0])['params']['reason'] == reason


@pytest.mark.parametrize('reason', [None, 'McpError: MCP error -32001: Request timed out',
                                    'TimeoutError: The operation was aborted due to timeout',
                                    'AbortError: This operation was aborted', 'Connection interrupted',
                                    'MCP request cancelled by caller', 'user-defined timeout'])
def test_other_cancellations_let_the_write_finish(host, reason):
    client = connect(host)
    first = client.begin()
    eventually(host.effects)
    cancel(client, first, reason)
    cancel(client, first, 'AbortError: user-cancel')  # the host cleans up
    host.release()
    assert (outcome(client.call()), host.effects(), host.received('cancelled')) == ('replayed', 1, [])


@pytest.mark.parametrize('timeout, seconds', [('5s', 5), ('10m', 20)])
def test_a_stopped_write_is_not_repeated(host, clock, timeout, seconds):
    """The server sends no response, so the write is soon unknown."""
    host.use(clock)
    client = connect(host, mcp={'timeout': timeout})
    with clock.paused():
        assert outcome(client.call(meta={'progressToken': 'first', **NO_WAIT})) == 'running'
        follow_up = client.begin(meta={'progressToken': 1})
        read_progress(client, 1)
        cancel(client, follow_up, 'User pressed Stop')
        eventually((host.home / 'stopped').exists)
        assert outcome(client.call(meta=NO_WAIT)) == 'running'
        clock.advance(seconds)
    retry = client.call()
    assert retry['isError'] and outcome(retry) == 'unknown'
    assert host.effects() == 1 and not (host.home / 'finished').exists()


@pytest.mark.every_case
@pytest.mark.skipif(ON_POSTGRES, reason="the database's clock cannot be advanced")
@pytest.mark.parametrize('ran', [0, 200])
def test_the_wait_for_a_late_commit_counts_from_the_stop(host, clock, ran):
    """A minute after the stop, only the call that had run for longer may still commit."""
    host.use(clock)
    client = connect(host, action={'unique': {'per': 'content', 'hold': '0s'}}, mcp={'wait': '5m'})
    first = client.begin(silent=1)
    eventually(host.effects)
    clock.advance(ran)
    cancel(client, first, 'User pressed Stop')
    eventually((host.home / 'stopped').exists)
    clock.advance(60)
    retry = client.begin(silent=1)
    get = host.console()
    eventually(lambda: [listed['state'] for listed in get('/api/operations')['operations']] == ['unknown'])
    if ran:
        time.sleep(1)
        client.request('ping')
        assert not client.unclaimed
        clock.advance(300)
    assert (outcome(client.result(retry)), host.effects()) == ('possible-repeat', 1)


@pytest.mark.skipif(ON_POSTGRES, reason="the database's clock cannot be advanced")
def test_a_stopped_write_does_not_hold_up_a_different_call(host, clock):
    host.use(clock)
    client = connect(host, action={'unique': {'per': 'content', 'hold': '0s'}}, mcp={'wait': '5m'})
    first = client.begin(silent=1)
    eventually(host.effects)
    cancel(client, first, 'User pressed Stop')
    eventually((host.home / 'stopped').exists)
    clock.advance(20)
    refusal = client.call(text='Something else')
    assert '1. May have been made' in text(refusal) and host.effects() == 1
    host.release()
    assert (outcome(client.call(text='Something else')), host.effects()) == ('created', 2)


@pytest.mark.every_case
@pytest.mark.parametrize('ending', ['close', 'terminate', 'kill'])
def test_a_stopped_write_ends_after_its_host_has_gone(host, clock, ending):
    host.use(clock)
    client = connect(host)
    first = client.begin(silent=1)
    eventually(host.effects)
    cancel(client, first, 'User pressed Stop')
    eventually((host.home / 'stopped').exists)
    getattr(client if ending == 'close' else client.process, ending)()
    clock.advance(20)
    get = host.console()
    eventually(lambda: [listed['state'] for listed in get('/api/operations')['operations']] == ['unknown'])
    assert host.run('stop').returncode == 0


def test_the_result_of_a_server_that_ignores_the_stop_is_kept(host, clock):
    host.use(clock)
    client = connect(host)
    first = client.begin(stubborn=1)
    eventually(host.effects)
    cancel(client, first, 'User pressed Stop')
    follow_up = client.begin(meta={'io.counterfoil/wait': 2.5}, stubborn=1)
    client.request('ping')
    clock.advance(2)  # the grace period for a response to the stop
    assert outcome(client.result(follow_up)) == 'running'
    host.release()
    result = client.call(stubborn=1)
    assert (operation(result)['state'], host.effects(), len(host.received('cancelled'))) == ('completed', 1, 1)


def test_a_late_result_is_kept_if_no_retry_waited_for_it(host, clock):
    host.use(clock)
    client = connect(host)
    first = client.begin(stubborn=1, silent=1)
    eventually(host.effects)
    cancel(client, first, 'User pressed Stop')
    eventually(lambda: host.received('cancelled'))
    for _ in range(2):
        clock.advance(30)
        client.request('ping')
    host.release()
    get = host.console()
    eventually(lambda: [listed['state'] for listed in get('/api/operations')['operations']] == ['completed'])
    assert (outcome(client.call(stubborn=1, silent=1)), host.effects()) == ('replayed', 1)


def test_a_write_that_another_call_awaits_is_not_stopped(host):
    client, other = connect(host), connect(host)
    first = client.begin(meta={'progressToken': 1, 'io.counterfoil/token': 'k'})
    eventually(host.effects)
    second = other.begin(meta={'progressToken': 2, 'io.counterfoil/token': 'k'})
    read_progress(other, 2)
    cancel(client, first, 'User pressed Stop')
    host.release()
    assert (outcome(other.result(second)), host.received('cancelled')) == ('replayed', [])


def test_a_write_that_is_stopped_at_once_is_not_sent(host):
    client = connect(host)
    call = {'jsonrpc': '2.0', 'id': 'a', 'method': 'tools/call', 'params': {'name': 'write', 'arguments': {}}}
    stop = {'jsonrpc': '2.0', 'method': 'notifications/cancelled', 'params': {'requestId': 'a', 'reason': 'user'}}
    client.send_line(f'{json.dumps(call)}\n{json.dumps(stop)}'.encode())
    get = host.console()
    eventually(lambda: [listed['state'] for listed in get('/api/operations')['operations']] == ['queued'])
    assert host.effects() == 0
    host.release()
    assert (outcome(client.call()), host.effects()) == ('created', 1)


@pytest.mark.parametrize('settings, meta', [({}, {}), ({}, {'io.counterfoil/token': 'k'}),
                                            ({'action': {}}, {'io.counterfoil/token': 'k'})])
def test_a_call_runs_after_the_sign_in_error(host, settings, meta):
    client = connect(host, **settings)
    for _ in 'ab':
        assert client.receive(client.begin(meta=meta, sign_in=1))['error'] == mcp_steps.SIGN_IN
    host.release()
    assert outcome(client.call(meta=meta, sign_in=1)) == 'created'
    assert outcome(client.call(meta=meta, sign_in=1)) != 'created'
    assert (host.home / 'finished').read_text() == '.'


@pytest.mark.slow
def test_an_approved_write_passes_on_the_sign_in_error(host):
    client = connect(host, action=APPROVED)
    approve(host, operation(client.call(meta=NO_WAIT, sign_in=1))['id'])
    eventually(host.effects)
    assert eventually(lambda: client.receive(client.begin(meta=NO_WAIT, sign_in=1)).get('error')) == mcp_steps.SIGN_IN
    host.release()
    eventually((host.home / 'finished').exists)
    assert operation(client.call(sign_in=1))['state'] == 'completed'
    assert (host.home / 'finished').read_text() == '.'
