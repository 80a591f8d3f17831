"""Beneath a tool call, a write's result counts as given only when the call's result is."""
import os
import signal
from typing import Any

import pytest

from harness.forge import Forge
from harness.mcp import Client, text
from harness.run import Shell
from harness.upstream import Hold, Upstream, answer, held
from harness.waiting import eventually

from .test_server_profile import APPROVE, COMMENTS, TOOL, cancel, connect, is_refusal, post, shell

__all__ = ['shell']

ENDINGS = ['input closed', 'cancelled', 'server killed', 'wrapper killed', 'gateway killed']


def comment(forge: Forge, body: str = 'Looks good.') -> dict[str, Any]:
    return {'url': forge.url, 'json': {'body': body}}


def pause_after(upstream: Upstream, forge: Forge, *steps: dict[str, Any]) -> tuple[list[dict[str, Any]], Hold]:
    upstream.plan(f'{forge.path}/after', held(hold := Hold(), answer(200)))
    return [*steps, {'url': f'{forge.url}/after', 'method': 'GET'}], hold


def server_pid(client: Client) -> int:
    return int(client.request('ping')['pid'])


def interrupt(shell: Shell, client: Client, call: Any, ending: str) -> None:
    """Returns once the gateway has noticed."""
    if ending == 'cancelled':
        cancel(client, call)
    elif ending == 'server killed':
        os.kill(server_pid(client), signal.SIGKILL)
        assert client.receive(call)['error']
    elif ending == 'gateway killed':
        os.kill(shell.gateway_pid(), signal.SIGKILL)
        client.wait_exit()
    else:
        if ending == 'wrapper killed':
            client.process.kill()
        client.process.stdin.close()
        shell.ask('status')


def is_replay(result: Any) -> bool:
    return not result.get('isError') and 'once, by an earlier call' in result['content'][0]['text']


@pytest.mark.every_case
@pytest.mark.parametrize('ending', ENDINGS)
def test_retry_in_a_new_session_gets_each_write_of_an_interrupted_call(shell: Shell, upstream: Upstream,
                                                                       ending: str) -> None:
    forge = Forge(upstream, COMMENTS)
    steps, hold = pause_after(upstream, forge, comment(forge), comment(forge), comment(forge, 'Thanks.'))
    client = connect(shell, forge)
    call = client.begin('create_issue', steps=steps)
    hold.wait_entered()
    assert forge.posts == 3
    interrupt(shell, client, call, ending)
    hold.release()
    client.close()
    client = connect(shell, forge)
    retry = client.call('create_issue', steps=steps)
    assert is_replay(retry) and forge.posts == 3 and all(f'"id": {id},' in text(retry) for id in (1, 2, 3))
    assert not is_replay(client.call('create_issue', steps=steps)) and forge.posts == 6


@pytest.mark.every_case
@pytest.mark.parametrize('ending', ['input closed', 'wrapper killed'])
def test_response_that_comes_after_the_host_has_gone_is_kept(shell: Shell, upstream: Upstream, ending: str) -> None:
    forge, hold = Forge(upstream, COMMENTS), Hold()
    forge.faults.append(held(hold, answer(201, body=b'{"id":1}')))
    client = connect(shell, forge)
    call = client.begin('create_issue', steps=[comment(forge)])
    hold.wait_entered()
    interrupt(shell, client, call, ending)
    hold.release()
    eventually(lambda: shell.ask('op', 'list', '--state', 'completed')['operations'])
    client.close()
    assert is_replay(connect(shell, forge).call('create_issue', steps=[comment(forge)])) and forge.posts == 1


@pytest.mark.every_case
@pytest.mark.parametrize('restarts', [False, True])
def test_cancellation_that_crosses_the_result_takes_it_back(shell: Shell, upstream: Upstream, restarts: bool) -> None:
    forge = Forge(upstream, COMMENTS)
    client = connect(shell, forge)
    call = client.begin('create_issue', steps=[comment(forge)])
    client.result(call)
    client.send(method='notifications/cancelled', params={'requestId': call})
    if restarts:
        client.close()
        assert shell.run('stop').returncode == 0
        client = connect(shell, forge)
    assert is_replay(client.call('create_issue', steps=[comment(forge)])) and forge.posts == 1
    assert not is_replay(client.call('create_issue', steps=[comment(forge)])) and forge.posts == 2


def test_refusal_that_a_crash_has_lost_is_repeated(shell: Shell, upstream: Upstream) -> None:
    forge = Forge(upstream, COMMENTS)
    client = connect(shell, forge)
    forge.faults.append(answer(502))
    post(client, forge)
    assert client.receive(client.begin('create_issue', steps=[{'url': forge.url, 'json': APPROVE}],
                                       report='exit'))['error']
    client = connect(shell, forge)
    assert is_refusal(post(client, forge), 'possible-repeat') and forge.posts == 1
    assert not post(client, forge).get('isError') and forge.posts == 2


def test_wanted_equal_calls_and_writes_are_all_made(shell: Shell, upstream: Upstream) -> None:
    forge = Forge(upstream, COMMENTS)
    for session in range(2):
        client = connect(shell, forge)
        for call in range(1, 11):
            assert not is_replay(client.call('create_issue', steps=[comment(forge)] * 2))
            assert forge.posts == 20 * session + 2 * call
        client.close()


def test_call_may_make_more_equal_writes_than_a_key_has_slots(shell: Shell, upstream: Upstream) -> None:
    forge = Forge(upstream, COMMENTS)
    assert not is_replay(connect(shell, forge).call('create_issue', steps=[comment(forge)] * 70))
    assert forge.posts == 70


def test_write_that_outlives_its_call_is_given(shell: Shell, upstream: Upstream) -> None:
    forge, hold = Forge(upstream, COMMENTS), Hold()
    forge.faults.append(held(hold, answer(201, body=b'{"id":1}')))
    steps, pause = pause_after(upstream, forge, {**comment(forge), 'detach': True})
    client = connect(shell, forge)
    call = client.begin('create_issue', steps=steps)
    hold.wait_entered()
    pause.release()
    client.result(call)
    hold.release()
    eventually(lambda: len(shell.ask('op', 'list', '--state', 'completed')['operations']) == 2)
    assert not is_replay(client.call('create_issue', steps=[comment(forge)])) and forge.posts == 2


def test_stored_result_of_a_protected_call_gives_its_writes(shell: Shell, upstream: Upstream) -> None:
    forge = Forge(upstream, COMMENTS)
    steps, hold = pause_after(upstream, forge, comment(forge))
    client = connect(shell, forge, actions=TOOL)
    call = client.begin('create_issue', steps=steps)
    hold.wait_entered()
    cancel(client, call)
    hold.release()
    assert not client.call('create_issue', steps=steps).get('isError') and forge.posts == 1
    assert is_refusal(client.call('create_issue', steps=steps), 'possible-repeat')
    assert not is_replay(client.call('create_issue', steps=steps)) and forge.posts == 2
