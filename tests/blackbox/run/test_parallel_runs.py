"""Under --profile, equal requests of connected runs are separate writes, and each stays protected."""
import json
import subprocess
from collections.abc import Callable

import pytest

from harness.forge import JSON, Forge
from harness.run import Run, Shell
from harness.upstream import Hold, Upstream, answer, held
from harness.waiting import WAIT_SECONDS, eventually

Client = subprocess.Popen[str]


class Jobs:
    """Runs that post the same comment."""

    def __init__(self, shell: Shell, upstream: Upstream) -> None:
        self.shell, self.forge = shell, Forge(upstream, 'issues/1/comments')

    def open(self, *options: str) -> Run:
        return self.shell.open('--profile', f'gitea={self.forge.host}', *options)

    def post(self, run: Run) -> Client:
        return run.curl('--json', '{"body": "Tests passed"}', self.forge.url, wait=False)

    def begin(self, run: Run, status: int = 201) -> tuple[Client, Callable[[], None]]:
        """Returns once the API has a new write. The function lets it respond."""
        body = json.dumps({'id': len(self.forge.items) + 1}).encode()
        fault = held(hold := Hold(), answer(status, JSON, body))
        fault.works = status != 429
        self.forge.faults.append(fault)
        client = self.post(run)
        hold.wait_entered()
        return client, hold.release

    def await_waiter(self, count: int = 1) -> None:
        self.shell.await_waiters(count)

    def await_state(self, state: str, count: int) -> None:
        eventually(lambda: len(self.shell.ask('op', 'list', '--state', state)['operations']) == count)


def comment_of(client: Client) -> int | str:
    """The comment's ID, or the error's status."""
    body, _, status = client.communicate(timeout=WAIT_SECONDS)[0].rpartition('\n')
    return json.loads(body)['id'] if int(status) < 300 else status


def time_out(client: Client) -> None:
    client.kill()
    client.wait()


@pytest.fixture
def jobs(shell: Shell, upstream: Upstream) -> Jobs:
    return Jobs(shell, upstream)


def test_each_of_many_runs_gets_its_own_comment(jobs: Jobs) -> None:
    runs, hold = [jobs.open() for _ in range(6)], Hold()
    jobs.forge.faults += [held(hold, answer(201, JSON, b'{"id": %d}' % id)) for id in range(6)]
    clients = [jobs.post(run) for run in runs]
    eventually(lambda: jobs.forge.posts == 6)
    hold.release()
    assert sorted(map(comment_of, clients)) == list(range(6))


@pytest.mark.every_case
@pytest.mark.parametrize('retrying', [0, 1], ids=['first', 'second'])
@pytest.mark.parametrize('other', ['in flight', 'given', 'not given'])
def test_retry_after_a_timeout_gets_its_own_write(jobs: Jobs, retrying: int, other: str) -> None:
    runs = [jobs.open(), jobs.open()]
    writes = [jobs.begin(run) for run in runs]
    (own, finish_own), (others, finish_other) = writes[retrying], writes[1 - retrying]
    time_out(own)
    if other == 'not given':
        time_out(others)
    if other != 'in flight':
        finish_other()
        jobs.await_state('completed', 1)
    retry = jobs.post(runs[retrying])
    jobs.await_waiter()
    finish_own()
    assert comment_of(retry) == 1 + retrying
    finish_other()
    assert comment_of(jobs.post(runs[1 - retrying]) if other == 'not given' else others) == 2 - retrying
    assert jobs.forge.posts == 2


@pytest.mark.every_case
@pytest.mark.parametrize('statuses', [(502, 201), (201, 502), (502, 502)])
def test_retry_after_a_502_gets_its_own_write(jobs: Jobs, statuses: tuple[int, int]) -> None:
    runs = [jobs.open(), jobs.open()]
    writes = [jobs.begin(run, status) for run, status in zip(runs, statuses)]
    jobs.forge.list_status = 503
    for (client, finish), status, id in zip(writes, statuses, (1, 2)):
        finish()
        assert comment_of(client) == (id if status == 201 else '502')
    jobs.forge.list_status = 200
    for id in 2, 1:
        assert statuses[id - 1] == 201 or comment_of(jobs.post(runs[id - 1])) == id
    assert jobs.forge.posts == 2


def test_retry_of_an_unmade_write_does_not_take_the_other(jobs: Jobs) -> None:
    runs = [jobs.open(), jobs.open()]
    (first, finish_first), (second, finish_second) = jobs.begin(runs[0]), jobs.begin(runs[1], 429)
    time_out(first)
    finish_first()
    finish_second()
    assert comment_of(second) == '429'
    assert [comment_of(jobs.post(run)) for run in runs[::-1]] == [2, 1] and len(jobs.forge.items) == 2


@pytest.mark.parametrize('killed', [0, 1], ids=['first', 'second'])
def test_restarted_job_gets_the_write_without_a_client(jobs: Jobs, killed: int) -> None:
    runs = [jobs.open(), jobs.open()]
    writes = [jobs.begin(run) for run in runs]
    time_out(writes[killed][0])
    runs[killed].kill()
    writes[killed][1]()
    assert comment_of(jobs.post(jobs.open())) == 1 + killed
    writes[1 - killed][1]()
    assert comment_of(writes[1 - killed][0]) == 2 - killed and jobs.forge.posts == 2


def test_run_that_waits_for_an_abandoned_write_gives_way_to_its_retry(jobs: Jobs) -> None:
    runs = [jobs.open(), jobs.open()]
    first, finish = jobs.begin(runs[0])
    time_out(first)
    second = jobs.post(runs[1])
    jobs.await_waiter()
    retry = jobs.post(runs[0])
    jobs.await_waiter(2)
    finish()
    assert (comment_of(retry), comment_of(second), jobs.forge.posts) == (1, 2, 2)


@pytest.mark.every_case
@pytest.mark.parametrize('shared', ['run', 'task'])
def test_request_of_the_same_run_or_task_is_a_retry(jobs: Jobs, shared: str) -> None:
    options = ('--task', 'job-7') if shared == 'task' else ()
    run = jobs.open(*options)
    first, finish = jobs.begin(run)
    second = jobs.post(jobs.open(*options) if options else run)
    jobs.await_waiter()
    finish()
    assert (comment_of(first), comment_of(second), jobs.forge.posts) == (1, 1, 1)
