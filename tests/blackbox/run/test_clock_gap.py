"""A background gateway starts over a day after its store was last used, by a clock that may be wrong."""
import contextlib
import json
import sqlite3
import time

import pytest

from harness.postgres import ON_POSTGRES
from harness.waiting import eventually

from .files import protect

pytestmark = pytest.mark.skipif(ON_POSTGRES, reason="stored times follow the database's clock")
HOUR = 3600
DAY = 24 * HOUR


@pytest.fixture
def options(shell, plain, clock) -> tuple:
    shell.use(clock)
    return protect(shell, plain, unique={'by': ['invoice']}, tokens={'tombstones': '0s'})


def use_briefly(shell, options, *command: str) -> None:
    """The gateway purges once a second, and a purge that deletes nothing leaves no trace to wait for."""
    ran = shell.run(command[0], *options, *command[1:])
    assert ran.returncode == 0, ran.stderr
    time.sleep(1.5)
    assert shell.run('stop', *options).returncode == 0


def pay(shell, options, server, invoice: str = 'a') -> None:
    use_briefly(shell, options, 'run', '--', 'curl', '-fsS', '--json', json.dumps({'invoice': invoice}),
                f'{server.url}/x')


def stored(shell) -> int:
    with contextlib.closing(sqlite3.connect(shell.data / 'counterfoil.db')) as store:
        return store.execute('SELECT count(*) FROM operation').fetchone()[0]


def test_short_lived_gateways_under_a_wrong_clock_purge_nothing(shell, options, plain, clock) -> None:
    pay(shell, options, plain)
    clock.step(40 * DAY)
    use_briefly(shell, options, 'status')
    use_briefly(shell, options, 'run', '--', 'true')
    clock.step(2 * HOUR)
    use_briefly(shell, options, 'status')
    clock.step(-40 * DAY)
    pay(shell, options, plain)
    assert plain.effects() == 1


@pytest.mark.parametrize('passing', ['step', 'sleep'])
def test_short_runs_purge_what_expired_before_the_last_one(shell, options, plain, clock, passing: str) -> None:
    pay(shell, options, plain)
    getattr(clock, passing)(40 * DAY)
    pay(shell, options, plain, 'b')
    assert stored(shell) == 2
    getattr(clock, passing)(40 * DAY)
    pay(shell, options, plain, 'b')
    assert (stored(shell), plain.effects()) == (2, 3)


def test_gateway_purges_after_its_first_hour(shell, options, plain, clock) -> None:
    pay(shell, options, plain)
    clock.step(40 * DAY)
    shell.open(*options)
    clock.sleep(HOUR)
    eventually(lambda: not shell.ask('op', 'list', *options)['operations'])
