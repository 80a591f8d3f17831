"""The stored phrases, content keys and caps of release 0.8.0 keep their meaning.

To regenerate version-2-0.8.0.tar.xz, whose keys protect nothing else, run from the repository root:

    COUNTERFOIL_BINARY=../released/build/counterfoil PYTHONPATH=tests/blackbox python3 -m upgrade.test_data_of_0_8_0
"""
import contextlib
import email.utils
import json
import pathlib
import sqlite3
import subprocess
import tarfile
import tempfile
import time
from collections.abc import Iterator

import pytest

from harness.client import Response
from harness.clock import RUNNING, WALL, Clock
from harness.fault import IS_STATIC
from harness.gate import Gate, command
from harness.people import Person
from harness.postgres import ON_POSTGRES
from harness.upstream import Upstream, answer
from harness.waiting import eventually

from .record import without_owner
from .scenario import start_upstream

pytestmark = pytest.mark.skipif(ON_POSTGRES or IS_STATIC, reason='it sets the clock to the time of the recording')

FIXTURE = pathlib.Path(__file__).with_name('version-2-0.8.0.tar.xz')
RECORDED_AT = 1_800_000_000  # 08:00 UTC, so no cap's day ends during a test
RETRY_AFTER = 1800
BY_ID, PER_CONTENT = {'by': ['id']}, {'per': 'content'}
PROBE = {'get': '/search/{id}', 'found': {'status': 200}, 'absent': {'status': 404}, 'settle': '1s'}
ACTIONS = {
    'payments': {'unique': BY_ID, 'succeeded_when': [{'status': 201}], 'probe': PROBE},
    'transfers': {'unique': BY_ID, 'downstream_key': {'header': 'X-Key', 'for': '1d'}},
    'orders': {'unique': BY_ID},
    'mail': {'unique': PER_CONTENT},
    'wires': {'unique': PER_CONTENT, 'approval': {'when': 'always'}},
    'messages': {'unique': PER_CONTENT | {'for': '10m'}},
    'refunds': {'unique': BY_ID, 'caps': [{'writes': 3, 'per': 'day'}]},
}


class Shop:
    def __init__(self, gate: Gate, upstream: Upstream, clock: Clock) -> None:
        self.gate, self.upstream, self.clock = gate, upstream, clock
        self.headers = [('Counterfoil-Key', gate.key('shop', 'bot')['key']), ('Prefer', 'wait=0')]

    def post(self, action: str, name: str, **fields: object) -> Response:
        return self.gate.post(f'/{action}', account='Bearer a', headers=self.headers, json={'id': name, **fields})

    def result(self, action: str, name: str) -> str | int:
        before = len(self.upstream.seen(f'/{action}'))
        status = self.post(action, name).status
        return 'sent' if len(self.upstream.seen(f'/{action}')) > before else 'replayed' if status < 300 else status

    def op(self, *arguments: str) -> dict:
        return json.loads(command('op', *arguments, '--json', '--data', self.gate.data).stdout)

    def record(self) -> None:
        self.upstream.plan('/payments', answer(202))
        self.upstream.plan('/transfers', answer(503, [('Retry-After', str(RETRY_AFTER))]))
        for action in 'mail', 'messages', 'refunds':
            self.upstream.plan(f'/{action}', answer(500))
        for action in 'payments', 'transfers', 'mail', 'messages', 'refunds':
            assert self.post(action, 'unknown').state == 'unknown'
        for action in 'orders', 'mail', 'messages', 'refunds':
            assert self.result(action, 'given') == 'sent'
        assert self.post('orders', 'given', amount=1).slug == 'request-differs'
        ungiven = self.post('wires', 'ungiven').operation
        Person(self.gate).approve(ungiven)
        eventually(lambda: self.op('show', ungiven)['state'] == 'completed')


def clock_and_upstream(home: pathlib.Path, now: int) -> tuple[Clock, Upstream]:
    """The upstream's Date follows the clock, because a stale response proves no write absent."""
    def date() -> str:
        nanoseconds = time.monotonic_ns() + clock.fields[RUNNING] + clock.fields[WALL]
        return email.utils.formatdate(nanoseconds / 1e9, usegmt=True)

    clock, upstream = Clock(home), start_upstream()
    clock.fields[WALL] += now * 10 ** 9 - time.time_ns()
    upstream.date = date
    return clock, upstream


@contextlib.contextmanager
def serving(home: pathlib.Path, now: int) -> Iterator[Shop]:
    clock, upstream = clock_and_upstream(home, now)
    upstream.always('/search/unknown', answer(404, works=False))
    gate = Gate(home, env=clock.env, config=json.dumps({
        'version': 2, 'undeclared': 'deny', 'upstreams': {'default': {'url': upstream.url, 'pause': False}},
        'actions': {name: {'route': f'POST /{name}', **action} for name, action in ACTIONS.items()}}))
    try:
        yield Shop(gate.start(), upstream, clock)
    finally:
        gate.stop()
        upstream.stop()


@pytest.fixture
def shop(tmp_path: pathlib.Path) -> Iterator[Shop]:
    """A minute after the recording."""
    (tmp_path / 'data').mkdir(0o700)
    subprocess.run(['tar', '--no-same-owner', '-xpf', FIXTURE, '-C', tmp_path / 'data'], check=True)
    with contextlib.closing(sqlite3.connect(tmp_path / 'data' / 'counterfoil.db')) as database:
        assert database.execute('PRAGMA user_version').fetchone() == (11,)
    with serving(tmp_path, RECORDED_AT + 60) as shop:
        yield shop


def test_unconfirmed_write_is_not_proved_absent(shop: Shop) -> None:
    """Its search is empty long after `settle`, but the upstream had answered 202."""
    operation = shop.post('payments', 'unknown').operation
    command('op', 'probe', operation, '--data', shop.gate.data)
    assert shop.upstream.seen('/search/unknown')
    assert shop.result('payments', 'unknown') == 503 and not shop.upstream.seen('/payments')


def test_retry_after_still_delays_the_resend(shop: Shop) -> None:
    """A retry would otherwise start the resend at once."""
    held = shop.post('transfers', 'unknown')
    assert held.status == 503 and int(held.get('Retry-After')) > RETRY_AFTER / 2
    assert not shop.upstream.seen('/transfers')
    shop.clock.advance(RETRY_AFTER)
    eventually(lambda: shop.post('transfers', 'unknown').status == 201)
    assert len(shop.upstream.seen('/transfers')) == 1


def test_content_keys_end_as_they_were_stored(shop: Shop) -> None:
    """Without `for`, a key ends when its result is given. With it, a key ends after ten minutes, even if unknown."""
    writes = [(action, name) for action in ('messages', 'mail') for name in ('given', 'unknown')]
    assert [shop.result(*write) for write in writes] == ['replayed', 503, 'sent', 503]
    assert shop.result('wires', 'ungiven') == 'replayed'
    assert shop.post('wires', 'ungiven').slug == 'approval-pending'
    shop.clock.advance(600)
    assert [shop.result(*write) for write in writes] == ['sent', 'sent', 'sent', 503]


def test_cap_keeps_its_count_and_its_shares(shop: Shop) -> None:
    """Two of three are spent, and the unknown write returns its share."""
    assert [shop.result('refunds', name) for name in ('given', 'third', 'fourth')] == ['replayed', 'sent', 429]
    shop.op('resolve', shop.post('refunds', 'unknown').operation, '--did-not', '--why', 'checked')
    assert [shop.result('refunds', name) for name in ('fourth', 'fifth')] == ['sent', 429]


def test_refusal_is_read_from_its_note(shop: Shop) -> None:
    """The operator still sees which field differed."""
    [refusal] = shop.op('show', shop.post('orders', 'given').operation)['refusals']
    assert (refusal['problem'], refusal['differs_in']) == ('request-differs', 'amount')


def main() -> None:
    assert ' 0.8.0' in command('--version').stdout
    with tempfile.TemporaryDirectory() as directory, tarfile.open(FIXTURE, 'w:xz') as archive:
        with serving(pathlib.Path(directory), RECORDED_AT) as shop:
            shop.record()
        for member in ('counterfoil.db', 'keys', 'audit'):
            archive.add(shop.gate.data / member, member, filter=without_owner)


if __name__ == '__main__':
    main()
