"""Release 0.9.0's writes under `finish` and `hold`, and the content keys of its wrappers, keep their meaning.

To regenerate version-2-0.9.0.tar.xz, whose keys protect nothing else, run from the repository root:

    COUNTERFOIL_BINARY=../released/build/counterfoil PYTHONPATH=tests/blackbox python3 -m upgrade.test_data_of_0_9_0
"""
import contextlib
import json
import pathlib
import subprocess
import sys
import tarfile
import tempfile
from collections.abc import Iterator

import pytest

from harness.fault import IS_STATIC
from harness.gate import BINARY, Gate, command
from harness.mcp import SERVER, Client, Host, operation, outcome
from harness.people import Person
from harness.postgres import ON_POSTGRES
from harness.upstream import answer, drop
from harness.waiting import eventually

from . import test_data_of_0_8_0
from .record import without_owner
from .test_data_of_0_8_0 import BY_ID, PER_CONTENT, PROBE, RECORDED_AT, clock_and_upstream

pytestmark = pytest.mark.skipif(ON_POSTGRES or IS_STATIC, reason='it sets the clock to the time of the recording')

FIXTURE = pathlib.Path(__file__).with_name('version-2-0.9.0.tar.xz')
PROJECT, OTHER_PROJECT = '/usr', '/etc'  # a content key has its directory, so every machine must have these
SETTLE, HOLD, FINISH = 300, 600, 3600
ACTIONS = {
    'refunds': {'unique': BY_ID, 'probe': PROBE | {'settle': f'{SETTLE}s'}, 'finish': f'{FINISH}s'},
    'messages': {'unique': PER_CONTENT | {'for': '1h', 'hold': f'{HOLD}s'}},
    'comments': {'unique': PER_CONTENT | {'hold': '0s'}},
    'wires': {'unique': BY_ID, 'approval': {'when': 'always'}},
    'orders': {'unique': BY_ID},
}
TOOL = {'tool': 'mail/write', 'unique': PER_CONTENT | {'for': '1h'}}
LOST = {'reply': {'result': {'isError': True, 'content': []}}}


class Shop(test_data_of_0_8_0.Shop):
    def call(self, directory: str, *options: str, **arguments: object) -> str:
        wrapper = [BINARY, 'mcp', '--data', self.gate.data, '--name', 'mail', '--installed', *options, '--wrap', '--',
                   sys.executable, '-IS', SERVER, self.gate.directory]
        env = {'HOME': str(self.gate.directory), **self.clock.env}
        with contextlib.closing(Client(wrapper, cwd=directory, env=env)) as client:
            result = client.call(**arguments)
        return operation(result).get('problem') or outcome(result)

    def calls(self) -> int:
        return Host(self.gate.directory).effects()

    def sent(self) -> list[str]:
        return [f'{seen.path} {seen.json()["id"]}' for seen in self.upstream.seen() if seen.method == 'POST']

    def listed(self, *options: str) -> list[dict]:
        return self.op('list', *options)['operations']

    def refunds(self, *options: str) -> list[str]:
        """Their states. One that is proved absent and awaits a retry is `queued`."""
        return sorted(each['state'] for each in self.listed('--action', 'refunds', *options))

    def promise(self, name: str) -> str:
        self.upstream.plan('/refunds', drop(works=name == 'made'))
        response = self.post('refunds', name)
        assert 'finish_by' in response.json()
        return response.operation

    def record(self) -> None:
        finished = self.promise('finished')
        self.clock.advance(SETTLE + 30)
        eventually(lambda: self.op('show', finished)['state'] == 'completed')
        self.promise('missing')
        self.promise('made')
        command('op', 'cancel', self.promise('cancelled'), '--why', 'unwanted', '--data', self.gate.data)

        for action in 'messages', 'comments', 'orders':
            self.upstream.plan(f'/{action}', drop())
            assert self.post(action, 'unknown').state == 'unknown'
        assert self.result('comments', 'unknown') == 'sent'
        for action in 'messages', 'orders':
            assert self.result(action, 'given') == 'sent'
        assert self.post('wires', 'pending').slug == 'approval-pending'
        assert [self.call(PROJECT, ref='given'), self.call(PROJECT, **LOST)] == ['created', 'outcome-unknown']


@contextlib.contextmanager
def serving(home: pathlib.Path, now: int) -> Iterator[Shop]:
    clock, upstream = clock_and_upstream(home, now)
    for name in 'finished', 'missing', 'cancelled':
        upstream.always(f'/search/{name}', answer(404, works=False))
    has_lagging_search = now == RECORDED_AT
    upstream.always('/search/made', answer(404 if has_lagging_search else 200, body=b'{"id": "made"}', works=False))
    actions = {name: {'route': f'POST /{name}', **action} for name, action in ACTIONS.items()}
    gate = Gate(home, env=clock.env, config=json.dumps({
        'version': 2, 'undeclared': 'deny', 'upstreams': {'default': {'url': upstream.url, 'pause': False}},
        'mcp_servers': {'mail': {}}, 'actions': actions | {'mail': TOOL}}))
    try:
        yield Shop(gate.start(), upstream, clock)
    finally:
        gate.stop()
        upstream.stop()


@pytest.fixture
def home(tmp_path: pathlib.Path) -> pathlib.Path:
    (tmp_path / 'data').mkdir(0o700)
    subprocess.run(['tar', '--no-same-owner', '-xpf', FIXTURE, '-C', tmp_path / 'data'], check=True)
    return tmp_path


@pytest.fixture
def shop(home: pathlib.Path) -> Iterator[Shop]:
    """Half a minute after the recording's end."""
    with serving(home, RECORDED_AT + SETTLE + 60) as shop:
        yield shop


def test_every_write_is_there_and_replays(shop: Shop) -> None:
    """The unknown writes need an operator, unless they are promised or superseded. The audit log still verifies."""
    assert len(shop.listed()) == 13
    actions = sorted(each['action'] for each in shop.listed('--needs-operator'))
    assert actions == ['mail', 'messages', 'orders', 'refunds']
    writes = [('refunds', 'finished'), ('messages', 'given'), ('orders', 'given'), ('orders', 'unknown')]
    assert [shop.result(*write) for write in writes] == ['replayed', 'replayed', 'replayed', 503]
    assert not shop.sent()
    shop.gate.stop()
    key = (shop.gate.data / 'keys/audit.vkey').read_text().strip()
    assert command('audit', 'verify', shop.gate.data / 'audit', '--vkey', key).returncode == 0


def test_promised_write_is_made_once(shop: Shop) -> None:
    """Without a retry, and only after `settle`. The one that was made and the cancelled one are not sent."""
    shop.upstream.wait_seen('/search/missing')
    assert not shop.sent()
    shop.clock.advance(SETTLE)
    eventually(lambda: shop.refunds() == ['completed'] * 3 + ['queued'], what=shop.refunds)
    shop.gate.kill9()
    shop.gate.restart()
    assert [shop.result('refunds', name) for name in ('missing', 'made', 'finished')] == ['replayed'] * 3
    assert shop.sent() == ['/refunds missing']


def test_promise_ends_at_its_deadline(home: pathlib.Path) -> None:
    """The missing write is then listed for an operator, instead of sent."""
    with serving(home, RECORDED_AT + SETTLE + FINISH + 60) as shop:
        eventually(lambda: shop.refunds() == ['completed'] * 2 + ['queued'] * 2, what=shop.refunds)
        assert shop.refunds('--needs-operator') == ['queued'] and not shop.sent()


def test_hold_ends_on_time(shop: Shop) -> None:
    """The retry is then sent once."""
    assert shop.result('messages', 'unknown') == 503
    shop.clock.advance(HOLD)
    assert [shop.result('messages', 'unknown') for _ in range(2)] == ['sent', 'replayed']
    assert shop.upstream.effects('/messages') == 1


def test_pending_write_is_made_after_its_approval(shop: Shop) -> None:
    """A retry joins the stored approval request."""
    [pending], retry = shop.listed('--action', 'wires'), shop.post('wires', 'pending')
    assert (retry.slug, retry.operation) == ('approval-pending', pending['id']) and not shop.sent()
    assert Person(shop.gate).approve(pending['id']).status == 200
    eventually(lambda: shop.post('wires', 'pending').status == 201)
    assert shop.sent() == ['/wires pending']


@pytest.mark.every_case
@pytest.mark.parametrize('options', [(), ('--project', PROJECT)], ids=['same entry', 'installed again'])
def test_content_keys_belong_to_their_directory(shop: Shop, options: tuple[str, ...]) -> None:
    """The same call from another directory is a write of its own."""
    assert shop.call(PROJECT, *options, ref='given') == 'replayed'
    assert shop.call(PROJECT, *options, **LOST) == 'outcome-unknown' and shop.calls() == 0
    assert shop.call(OTHER_PROJECT, ref='given') == 'created' and shop.calls() == 1


def main() -> None:
    assert ' 0.9.0' in command('--version').stdout
    with tempfile.TemporaryDirectory() as directory, tarfile.open(FIXTURE, 'w:xz') as archive:
        with serving(pathlib.Path(directory), RECORDED_AT) as shop:
            shop.record()
        for member in ('counterfoil.db', 'keys', 'audit'):
            archive.add(shop.gate.data / member, member, filter=without_owner)


if __name__ == '__main__':
    main()
