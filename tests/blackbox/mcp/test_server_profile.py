"""`mcp_servers.NAME.profile` protects a wrapped server's own HTTP writes, and its calls report them."""
import json
import pathlib
import time
from collections.abc import Iterator
from typing import Any

import pytest

from harness.clock import Clock
from harness.fault import IS_STATIC
from harness.forge import Forge
from harness.gate import Gate, command
from harness.mcp import Client, operation, text
from harness.postgres import ON_POSTGRES
from harness.run import Shell
from harness.upstream import Hold, Upstream, answer, delayed, drop, held

from .test_server_http import start

APPROVE, COMMENTS = {'body': '/approve'}, 'issues/1/comments'
TOOL = {'create': {'tool': 'git/create_issue', 'unique': {'per': 'content', 'hold': '0s'}}}


@pytest.fixture
def shell(tmp_path: pathlib.Path) -> Iterator[Shell]:
    shell = Shell(tmp_path)
    yield shell
    shell.stop()


@pytest.mark.parametrize('gateway', ['background', 'serve'])
def test_setting_recovers_a_lost_response(shell: Shell, upstream: Upstream, gateway: str,
                                          request: pytest.FixtureRequest) -> None:
    forge = Forge(upstream)
    settings = {'version': 2, 'mcp_servers': {'git': {'profile': f'gitea={upstream.url}/'}}}
    options = shell.declare(**settings)
    if gateway == 'serve':
        (shell.home / 'served').mkdir()
        gate = Gate(shell.home / 'served', config=json.dumps(settings))
        request.addfinalizer(gate.start().stop)
        options = '--data', gate.data
    forge.faults.append(drop())
    client = start(shell, ('mcp', *options, '--name', 'git', '--wrap', '--'))
    assert json.loads(text(client.call('create_issue', steps=[{'url': forge.url}])))['id'] == forge.posts == 1


@pytest.mark.parametrize('server, error', [
    ({'profile': 'gitae=h'}, 'did you mean gitea'), ({'profile': 'gitea'}, 'needs a valid host'),
    ({'profile': 'gitea=h/api'}, 'needs a valid host'), ({'profile': 'github', 'command': ['x']}, 'wrapped server')])
def test_setting_that_cannot_apply_is_refused(tmp_path: pathlib.Path, server: dict[str, object], error: str) -> None:
    (tmp_path / 'c.yaml').write_text(json.dumps({'version': 2, 'mcp_servers': {'git': server}}))
    checked = command('config', 'check', tmp_path / 'c.yaml')
    assert checked.returncode and error in checked.stdout + checked.stderr


def connect(shell: Shell, forge: Forge, **settings: Any) -> Client:
    file = shell.declare(mcp_servers={'git': {'profile': f'gitea={forge.host}'}}, **settings)
    return start(shell, ('mcp', *file, '--name', 'git', '--installed', '--wrap', '--'))


def post(client: Client, forge: Forge, value: object = APPROVE) -> Any:
    return client.call('create_issue', steps=[{'url': forge.url, 'json': value}])


def is_refusal(result: Any, problem: str) -> bool:
    message = text(result).partition('\n')[0]
    return result['isError'] and operation(result)['problem'] == problem and f'Counterfoil: {problem}' in message and (
        len(message) <= 400 and 'operator' not in text(result))


@pytest.mark.every_case
@pytest.mark.parametrize('actions', [{}, TOOL], ids=['recorded tool', 'protected tool'])
def test_unmarked_write_is_refused_once_with_what_a_scan_finds(shell: Shell, upstream: Upstream, actions: Any) -> None:
    forge = Forge(upstream, COMMENTS)
    client = connect(shell, forge, actions=actions)
    forge.faults.append(answer(504, body=b'Too slow'))
    first = post(client, forge)
    assert is_refusal(first, 'outcome-unknown') and 'HTTP 504' in text(first)
    second = post(client, forge)
    assert is_refusal(second, 'possible-repeat') and forge.posts == 1
    assert 'since that call: https://forge.test/1 /approve' in text(second) and '504 Too slow' in text(second)
    assert not shell.ask('op', 'list', '--needs-operator')['operations']
    assert 'tool_call' in [each['unblocked_by'] for each in shell.ask('op', 'list', '--state', 'unknown')['operations']]
    assert not post(client, forge).get('isError') and forge.posts == 2


def test_refusal_waits_and_quotes_no_older_or_different_item(shell: Shell, upstream: Upstream) -> None:
    forge = Forge(upstream, COMMENTS)
    client = connect(shell, forge)
    forge.add(APPROVE, age=5)
    forge.faults.append(delayed(1, answer(504)))
    forge.faults[0].works = False  # type: ignore[attr-defined]
    began = time.monotonic()
    post(client, forge)
    forge.add({'body': '/approve cancel'})
    refused = post(client, forge)
    assert is_refusal(refused, 'possible-repeat') and 'equal item' not in text(refused)
    assert time.monotonic() - began > 1.9


@pytest.mark.parametrize('report', ['isError', 'rpc', 'hidden'])
def test_retries_of_the_server_do_not_use_up_the_refusal(shell: Shell, upstream: Upstream, report: str) -> None:
    forge = Forge(upstream, COMMENTS)
    client = connect(shell, forge)
    forge.faults.append(answer(502))
    response = client.receive(client.begin('create_issue', steps=[{'url': forge.url, 'json': APPROVE, 'tries': 4}],
                                           report=report))
    assert 'Counterfoil: possible-repeat' in json.dumps(response) and forge.posts == 1


def test_parallel_call_keeps_its_result(shell: Shell, upstream: Upstream) -> None:
    forge, hold = Forge(upstream, COMMENTS), Hold()
    client = connect(shell, forge)
    upstream.plan(f'{forge.path}/other', held(hold, answer(400)))
    other = client.begin('update_issue', steps=[{'url': f'{forge.url}/other', 'method': 'GET'}])
    hold.wait_entered()
    forge.faults.append(answer(502))
    assert 'a parallel one: This write may have been made' in post(client, forge)['content'][0]['text']
    hold.release()
    assert text(client.result(other)) == 'Error: HTTP 400'


@pytest.mark.every_case
@pytest.mark.parametrize('actions', [{}, TOOL], ids=['recorded tool', 'protected tool'])
def test_late_commit_is_held_and_then_replayed_with_a_note(shell: Shell, upstream: Upstream, actions: Any) -> None:
    forge, issue = Forge(upstream), {'title': 'Pump leaks'}
    client = connect(shell, forge, actions=actions, mcp={'wait': '3s'})
    forge.faults.append(answer(504, works=False))
    assert all(is_refusal(post(client, forge, issue), 'outcome-unknown') for _ in range(2))
    forge.add(next(seen for seen in upstream.seen(forge.path) if seen.method == 'POST').json())
    replay = post(client, forge, issue)
    assert json.loads(text(replay))['id'] == forge.posts == 1
    assert 'was not sent. Counterfoil returns the result of an earlier call' in replay['content'][0]['text']


@pytest.mark.skipif(ON_POSTGRES or IS_STATIC, reason='it moves the clock past `settle`')
@pytest.mark.every_case
@pytest.mark.parametrize('status, problem', [(403, 'possible-repeat'), (503, 'outcome-unknown')])
def test_only_a_probe_that_cannot_decide_lets_the_retry_pass(shell: Shell, upstream: Upstream, status: int,
                                                             problem: str) -> None:
    shell.use(clock := Clock(shell.home))
    forge, issue = Forge(upstream), {'title': 'Pump leaks'}
    client = connect(shell, forge, mcp={'wait': '3s'})
    forge.faults.append(answer(504, works=False))
    forge.list_status = status
    post(client, forge, issue)
    clock.advance(61)
    assert is_refusal(post(client, forge, issue), problem)
    if status == 503:
        clock.advance(120)
        assert is_refusal(post(client, forge, issue), 'possible-repeat')
    assert forge.posts == 1 and not post(client, forge, issue).get('isError') and forge.posts == 2


def test_action_of_the_file_is_never_repeated(shell: Shell, upstream: Upstream) -> None:
    forge = Forge(upstream, COMMENTS)
    client = connect(shell, forge, upstreams={'default': {'url': upstream.url, 'profile': 'gitea'}},
                     actions={'comments.create': {'unique': {'per': 'content'}}}, tokens={'max_wait': '100ms'})
    forge.faults.append(answer(502))
    assert all(post(client, forge)['isError'] for _ in range(4)) and forge.posts == 1
    assert shell.ask('op', 'list', '--needs-operator')['operations']
