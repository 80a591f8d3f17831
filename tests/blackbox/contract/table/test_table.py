"""Every rule of the version 2 contract gives the same result at every entrance, with and without a task."""
import contextlib

import pytest

from harness.clock import Clock, RealClock
from harness.fault import IS_STATIC
from harness.periods import within_one_day  # noqa: F401

from . import rules_content, rules_erasure, rules_finish, rules_hold, rules_keys  # noqa: F401
from .entrances import ENTRANCES
from .job import Job
from .rules import FILES, ROWS

TASKS = ['no-task', 'task']
COLUMNS = [(entrance, task) for entrance in ENTRANCES for task in TASKS]


def columns_of(row):
    return [(entrance, task) for entrance, task in COLUMNS if row.needs <= {*ENTRANCES[entrance].features, task}]


def pytest_generate_tests(metafunc):
    """A sample keeps a diagonal, which has every row and every column. The rotation shifts it."""
    shift = sum(metafunc.config.getoption('rotation', '').encode())
    diagonal = {row.name: columns_of(row)[(number + shift) % len(columns_of(row))]
                for number, row in enumerate(sorted(ROWS, key=columns_of))}
    assert set(diagonal.values()) == set(COLUMNS)
    metafunc.parametrize('row, entrance, task', [
        pytest.param(row, entrance, task, id=f'{row.name}-{entrance}-{task}',
                     marks=[pytest.mark.every_case] * (diagonal[row.name] == (entrance, task)))
        for entrance in ENTRANCES for file in FILES for task in TASKS for row in ROWS
        if row.file == file and (entrance, task) in columns_of(row)])


def test_rule(row, entrance, task, shared, request):
    # In a shared task, one row's second attempt would make the next row look like a restart.
    started = shared(entrance, row.file)
    request.addfinalizer(started.end_tasks)
    row.check(Job(started, row.name, row.name if task == 'task' else ''))


@pytest.fixture(scope='module')
def shared(tmp_path_factory):
    """Consecutive cells with the same entrance and file share a gateway."""
    current = {}

    def get(name, file):
        if (name, file) not in current:
            current.clear()
            running.close()
            actions = {action: rules for row in ROWS for action, rules in row.actions.items()
                       if row.file == file and name in dict(columns_of(row))}
            clock = RealClock() if IS_STATIC else Clock(tmp_path_factory.mktemp('clock'))
            entrance = ENTRANCES[name](tmp_path_factory.mktemp(name), clock, actions, **FILES[file])
            running.callback(entrance.stop)
            entrance.start()
            current[name, file] = entrance
        return current[name, file]

    with contextlib.ExitStack() as running:
        yield get
