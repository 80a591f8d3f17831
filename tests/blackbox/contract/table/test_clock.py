"""An expired result is never replayed. Only the listeners of `serve` wait for a clock that may be wrong."""
import pytest

from harness.clock import Clock
from harness.postgres import ON_POSTGRES

from .entrances import ENTRANCES
from .job import Job

HOUR = 3600
DAY = 24 * HOUR
ACTIONS = {
    'pay': {'unique': {'by': ['invoice'], 'for': '10m'}},
    'mail': {'unique': {'per': 'content', 'for': '10m'}},
    'keyed': {},
}
LISTENERS = 'data', 'proxy', 'gateway'
pytestmark = pytest.mark.skipif(ON_POSTGRES, reason="stored times follow the database's clock")


@pytest.fixture
def start(request, tmp_path):
    def start_entrance(name: str):
        (home := tmp_path / 'home').mkdir()
        entrance = ENTRANCES[name](home, Clock(tmp_path), ACTIONS, tokens={'tombstones': '0s'})
        request.addfinalizer(entrance.stop)
        entrance.start()
        return entrance
    return start_entrance


def make_writes(entrance) -> list[tuple[Job, dict]]:
    """One with each kind of key."""
    jobs = [(Job(entrance, name, ''), {'key': 'order-7'} if name == 'keyed' else {}) for name in ACTIONS]
    for job, options in jobs:
        job.is_sent(**options)
    return jobs


@pytest.mark.parametrize('name', ENTRANCES)
def test_sleep_is_no_jump(start, name: str) -> None:
    jobs = make_writes(entrance := start(name))
    entrance.clock.sleep(40 * DAY)
    for job, options in jobs:
        job.is_sent(**options)


@pytest.mark.every_case
@pytest.mark.parametrize('name', [name for name in ENTRANCES if name not in LISTENERS])
def test_run_and_wrapper_send_after_a_jump(start, name: str) -> None:
    jobs = make_writes(entrance := start(name))
    entrance.clock.step(40 * DAY)
    for job, options in jobs:
        job.is_replayed(job.is_sent(**options), **options)


@pytest.mark.parametrize('name', LISTENERS)
def test_listener_refuses_until_its_retry_after(start, name: str) -> None:
    jobs = make_writes(entrance := start(name))
    entrance.clock.step(40 * DAY)
    for job, options in jobs:
        refusal = job.is_refused('clock-jumped', 'not sent', 'Retry in', **options)
    seconds = int(refusal.http.get('Retry-After'))
    assert HOUR - 60 < seconds <= HOUR

    new = Job(entrance, 'pay', '')
    new.is_sent()
    entrance.clock.sleep(11 * 60)
    new.is_sent()
    entrance.clock.sleep(seconds - 11 * 60)
    for job, options in jobs:
        job.is_sent(**options)


def test_corrected_clock_replays_again(start) -> None:
    job = Job(entrance := start('data'), 'pay', '')
    first = job.is_sent()
    entrance.clock.step(14 * HOUR)
    job.is_refused('clock-jumped')
    entrance.clock.step(-14 * HOUR)
    job.is_replayed(first)


def test_operator_frees_a_key_at_once(start) -> None:
    job = Job(entrance := start('data'), 'pay', '')
    first = job.is_sent()
    entrance.clock.step(14 * HOUR)
    job.is_refused('clock-jumped')
    job.free(first)
    job.is_sent()
