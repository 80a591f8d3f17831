"""A run's report names the write that followed an unknown one, and a result that two clients shared."""
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from harness.clock import RealClock

from .entrances import ENTRANCES, Sender
from .job import Job
from .rules_hold import NO_HOLD, is_told

Start = Callable[[str, str], Job]


@pytest.fixture
def start(tmp_path: Path, request: pytest.FixtureRequest) -> Iterator[Start]:
    def start(kind: str, task: str) -> Job:
        entrance = ENTRANCES[kind](tmp_path, RealClock(), {'mail': {'unique': NO_HOLD}})
        request.addfinalizer(entrance.stop)
        entrance.start()
        return Job(entrance, 'mail', task)
    yield start


def report(job: Job) -> str:
    run = job.entrance.runs.pop(Sender(job.task))
    run.end()
    return ' '.join(' '.join(run.report).split())


@pytest.mark.parametrize('kind', ['run', 'gateway', 'wrapped', 'remote'])
def test_write_after_the_hold_is_a_possible_duplicate(start: Start, kind: str) -> None:
    job = start(kind, 'billing')
    unknown = job.gets(500)
    is_told(job)
    made = job.is_sent()
    line = report(job).partition('possible duplicate: sent after an equal write')[2]
    assert unknown.operation in line and made.operation in line, line


@pytest.mark.parametrize('kind', ['run', 'gateway'])
def test_shared_result_advises_tasks(start: Start, kind: str) -> None:
    job = start(kind, '')
    finish, other = job.hold(), job.begin()
    job.entrance.wait_for_waiters(1)
    job.is_sent(amount=50)
    assert finish().body == other().body and job.writes() == 2
    assert 'its own task' in report(job).partition('both clients got its result')[2]
