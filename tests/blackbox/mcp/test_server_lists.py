"""A profile's own writes beneath a tool call are shown to a model that restarts or rewords."""
import json
import pathlib
from collections.abc import Iterator
from typing import Any

import pytest

from harness.forge import Forge
from harness.gate import BINARY
from harness.mcp import Client, text
from harness.run import Shell
from harness.upstream import Hold, Upstream, answer, held
from harness.waiting import eventually

from .test_server_http import start
from .test_server_profile import COMMENTS, TOOL, begin_slow_read, cancel, is_refusal

pytestmark = pytest.mark.every_case
by_rule = pytest.mark.parametrize('actions', [{}, TOOL], ids=['recorded tool', 'protected tool'])


@pytest.fixture
def shell(tmp_path: pathlib.Path) -> Iterator[Shell]:
    shell = Shell(tmp_path)
    yield shell
    shell.stop()


class Job:
    def __init__(self, shell: Shell, upstream: Upstream, actions: Any) -> None:
        self.shell, self.forge = shell, Forge(upstream, COMMENTS)
        self.file = shell.declare(mcp_servers={'git': {'profile': f'gitea={self.forge.host}'}}, actions=actions,
                                  mcp={'wait': '2s'}, undeclared='record')
        self.client = self.start()

    def start(self) -> Client:
        return start(self.shell, ('run', *self.file, '--task', 'job', '--', BINARY, 'mcp', *self.file, '--name', 'git',
                                  '--wrap', '--'))

    def restart(self) -> None:
        self.client.close()
        self.client = self.start()

    def steps(self, body: str, **options: Any) -> list[dict[str, Any]]:
        return [{'url': self.forge.url, 'json': {'body': body}, **options}]

    def post(self, body: str, tool: str = 'create_issue') -> Any:
        return self.client.call(tool, body=body, steps=self.steps(body))

    def makes(self, body: str, **options: Any) -> bool:
        posts = self.forge.posts
        result = self.post(body, **options)
        assert not result.get('isError'), result
        return self.forge.posts == posts + 1

    def lines(self, body: str, **options: Any) -> list[str]:
        posts, refusal = self.forge.posts, self.post(body, **options)
        assert is_refusal(refusal, 'possible-repeat') and self.forge.posts == posts, refusal
        return [line for line in text(refusal).splitlines() if line[0].isdigit()]


@by_rule
def test_restart_lists_each_write_once_and_refuses_once(shell: Shell, upstream: Upstream, actions: Any) -> None:
    job = Job(shell, upstream, actions)
    assert job.makes('Flat 12 is cold') and job.makes('Flat 13 is cold')
    job.restart()
    for body in 'Flat 12 has no heat', 'Flat 14 is cold':
        first, second = job.lines(body)
        assert first.startswith('1. Made') and 'Flat 12 is cold' in first and 'Flat 13 is cold' in second
    assert job.makes('Flat 14 is cold') and job.makes('Flat 15 is cold')
    job.client.close()
    eventually(lambda: 'with a list of writes' in ' '.join(shell.wrapper_log.read_text().split()))


@pytest.mark.parametrize('report', ['isError', 'rpc', 'hidden'])
def test_whole_list_arrives_despite_the_servers_retries(shell: Shell, upstream: Upstream, report: str) -> None:
    job, bodies = Job(shell, upstream, {}), [f'Write {number}: ' + 'the boiler leaks. ' * 8 for number in range(20)]
    assert all(job.makes(body) for body in bodies)
    job.restart()
    call = job.client.begin('create_issue', steps=job.steps('New', tries=3), report=report)
    response = json.dumps(job.client.receive(call))
    assert all(response.count(f'Write {number}: ') == 1 for number in range(20)) and job.forge.posts == 20


def test_repeat_passes_although_the_server_changes_its_request(shell: Shell, upstream: Upstream) -> None:
    job = Job(shell, upstream, {})
    assert job.makes('One')
    job.restart()
    assert job.lines('Two {uuid}') and job.makes('Two {uuid}')


def test_tools_with_and_without_a_rule_share_one_list(shell: Shell, upstream: Upstream) -> None:
    job = Job(shell, upstream, TOOL)
    assert job.makes('By the rule') and job.makes('By the profile', tool='update_issue')
    job.restart()
    first, second = job.lines('New', tool='update_issue')
    assert 'By the rule' in first and 'By the profile' in second
    assert job.makes('New', tool='update_issue') and job.makes('Newer')


def test_write_that_a_tools_list_could_not_show_is_shown_beneath_its_own_tool(shell: Shell, upstream: Upstream) -> None:
    job = Job(shell, upstream, TOOL)
    assert job.makes('By the rule') and job.makes('By the profile', tool='update_issue')
    job.restart()
    assert len(job.lines('New')) == 2 and job.makes('New')
    assert any('By the profile' in line for line in job.lines('By the profile, again', tool='update_issue'))


def test_call_with_a_business_key_is_not_refused_beneath(shell: Shell, upstream: Upstream) -> None:
    job = Job(shell, upstream, {'create': {'tool': 'git/create_issue', 'unique': {'by': ['body']}}})
    assert job.makes('One', tool='update_issue')
    job.restart()
    job.forge.faults.append(answer(502))
    job.post('Two')
    assert job.forge.posts == 2 and job.makes('Three')


@by_rule
def test_reworded_retry_after_an_error_is_refused_once(shell: Shell, upstream: Upstream, actions: Any) -> None:
    job = Job(shell, upstream, actions)
    job.forge.faults.append(answer(502))
    job.post('/approve')
    steps = job.steps('/approve now', tries=3)
    refusal = job.client.call('create_issue', steps=steps)
    assert is_refusal(refusal, 'possible-repeat') and '1. Seems to have been made' in text(refusal)
    assert job.forge.posts == 1 and not job.client.call('create_issue', steps=steps).get('isError')
    assert job.forge.posts == 2 and job.makes('Another')


def test_list_counts_for_the_identical_write_beneath(shell: Shell, upstream: Upstream) -> None:
    job = Job(shell, upstream, TOOL)
    job.forge.faults.append(answer(502))
    job.post('/approve')
    job.restart()
    assert len(job.lines('/approve')) == 1 and job.makes('/approve')


def test_list_that_a_cancelled_call_missed_is_shown_again(shell: Shell, upstream: Upstream) -> None:
    job, before, after = Job(shell, upstream, {}), Hold(), Hold()
    assert job.makes('One')
    job.restart()
    read = {'url': f'{job.forge.url}/other', 'method': 'GET'}
    steps = [read, *job.steps('Two', optional=True), read]
    upstream.plan(f'{job.forge.path}/other', held(before, answer(200)), held(after, answer(200)))
    call = job.client.begin('create_issue', steps=steps)
    before.wait_entered()
    cancel(job.client, call)
    before.release()
    after.wait_entered()
    after.release()
    assert '1. Made' in json.dumps(job.client.call('create_issue', steps=steps)) and job.forge.posts == 1


def test_list_arrives_if_the_write_may_be_a_parallel_calls(shell: Shell, upstream: Upstream) -> None:
    job = Job(shell, upstream, {})
    assert job.makes('One')
    job.restart()
    other, hold = begin_slow_read(job.client, upstream, job.forge)
    steps = job.steps('Two', suffix=' now')
    assert '1. Made' in json.dumps(job.client.call('create_issue', steps=steps, report='hidden'))
    hold.release()
    job.client.result(other)
    assert job.forge.posts == 1
    results = [job.client.call('create_issue', steps=steps) for _ in range(2)]
    assert not results[1].get('isError') and job.forge.posts > 1
