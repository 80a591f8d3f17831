"""Where `serve --upstream` keeps its store without --data, and how operator commands find it."""
import json
import pathlib
import re
import shlex
from collections.abc import Callable, Iterator

import pytest

from harness.fault import FOREVER, Machine, needs_machine
from harness.gate import Gate, command
from harness.ports import reserve
from harness.postgres import ON_POSTGRES
from harness.upstream import Upstream
from harness.versions import Version

pytestmark = pytest.mark.skipif(ON_POSTGRES, reason='PostgreSQL needs a file')


class Served(Gate):
    def command(self) -> list[str]:
        line: list[str] = super().command()
        at = line.index('--data')
        return line[:at] + line[at + 2:]


Serve = Callable[..., Served]


@pytest.fixture
def serve(tmp_path: pathlib.Path, upstream: Upstream) -> Iterator[Serve]:
    """Starts a gateway in a directory below the home directory, by default always on one port."""
    gates, usual_port = [], reserve()

    def start(directory: str = 'a', *options: str, api: Upstream = upstream, port: int = usual_port,
              **env: str) -> Served:
        gate = Served(tmp_path / directory, api, options=options, env={'HOME': str(tmp_path), **env},
                      version=Version.AS_WRITTEN)
        gate.port = port
        gates.append(gate)
        gate.start()
        return gate

    yield start
    for gate in gates:
        gate.stop()


@pytest.fixture
def live() -> Iterator[Upstream]:
    api = Upstream()
    yield api
    api.stop()


def pay_and_stop(gate: Served, path: str) -> str:
    outcome: str = gate.post(path, 'pump-3').outcome
    gate.stop()
    return outcome


def paths_seen_from(directory: pathlib.Path) -> list[str] | None:
    done = command('op', 'list', '--json', cwd=directory, env={'HOME': str(directory.parent)})
    return None if done.returncode else [each['path'] for each in json.loads(done.stdout)['operations']]


def test_restart_from_another_directory_replays(serve: Serve, upstream: Upstream, path: str) -> None:
    first = serve('a')
    assert pay_and_stop(first, path) == 'created'
    assert pay_and_stop(serve('b'), path) == 'replayed' and upstream.effects(path) == 1
    assert not list(first.directory.iterdir())


@pytest.mark.every_case
@pytest.mark.parametrize('reason', ['it exists', 'port 0', 'no home'])
def test_store_stays_in_the_working_directory(serve: Serve, tmp_path: pathlib.Path, path: str, reason: str) -> None:
    data = tmp_path / 'a' / 'counterfoil-data'
    if reason == 'it exists':
        data.mkdir(0o700, parents=True)
    options = {'it exists': {}, 'port 0': {'port': 0}, 'no home': {'HOME': str(tmp_path / 'missing')}}[reason]
    assert serve(**options).post(path, 'pump-3').outcome == 'created'
    assert (data / 'counterfoil.db').exists() and not (tmp_path / '.local').exists()
    assert paths_seen_from(data.parent) == [path]


@pytest.mark.every_case
@pytest.mark.parametrize('place', ['per user', 'variable'])
def test_another_url_is_refused_with_two_ways_out(serve: Serve, upstream: Upstream, live: Upstream,
                                                  tmp_path: pathlib.Path, path: str, place: str) -> None:
    env = {'COUNTERFOIL_DATA': str(tmp_path / 'my data')} if place == 'variable' else {}
    pay_and_stop(serve(**env), path)
    with pytest.raises(AssertionError, match=f'(?s)ended with 1.*live writes for {upstream.url}') as refusal:
        serve(api=live, **env)
    another, moved = map(shlex.split, re.findall('`(.*?)`', str(refusal.value)))
    assert pay_and_stop(serve('a', *another, api=live, **env), path) == 'created'
    assert pay_and_stop(serve(**env), path) == 'replayed'
    assert pay_and_stop(serve('a', *moved, api=live, **env), path) == 'replayed'
    assert pay_and_stop(serve(api=live, **env), path) == 'replayed'
    assert (upstream.effects(path), live.effects(path)) == (1, 1)


def test_another_url_is_accepted_without_live_writes(serve: Serve, live: Upstream, clock, path: str) -> None:
    serve(api=live, **clock.env).stop()
    assert pay_and_stop(serve(**clock.env), path) == 'created'
    clock.advance(25 * 3600)
    assert serve(api=live, **clock.env).post(path, 'valve-7').outcome == 'created' and live.effects(path) == 1


@needs_machine
def test_no_start_leaves_the_url_unstored(serve: Serve, live: Upstream, tmp_path: pathlib.Path, path: str) -> None:
    """The disk fails later in each start with a new URL. The first gateway that serves has stored that URL."""
    env = {'COUNTERFOIL_DATA': str(tmp_path / 'data')}
    machine = Machine(tmp_path, tmp_path / 'data')
    serve(api=live, **env).stop()
    refusals = ''
    for nth in range(1, 100):
        machine.arm('error', nth, FOREVER)
        try:
            gate = serve(**env, **machine.env)
            break
        except AssertionError as refusal:
            refusals += str(refusal)
    machine.disarm()
    assert "cannot store the upstream's URL" in refusals and pay_and_stop(gate, path) == 'created'
    with pytest.raises(AssertionError, match='live writes'):
        serve(api=live, **env)


def test_commands_find_the_only_gateway_from_anywhere(serve: Serve, tmp_path: pathlib.Path, path: str) -> None:
    gate, env = serve('a'), {'HOME': str(tmp_path)}
    gate.post(path, 'pump-3')
    (elsewhere := tmp_path / 'b').mkdir()
    assert paths_seen_from(gate.directory) == paths_seen_from(elsewhere) == [path]
    for words in ['status'], ['console'], ['key', 'create', '--account', 'shop', '--agent', 'desk']:
        done = command(*words, cwd=elsewhere, env=env)
        assert done.returncode == 0 and '/projects/serve-' in done.stderr, done
    gate.stop()
    assert command('backup', tmp_path / 'backup', cwd=gate.directory, env=env).returncode == 0


def test_commands_take_the_gateway_that_was_started_beside_them(serve: Serve, live: Upstream,
                                                                tmp_path: pathlib.Path) -> None:
    """The store of `run` exists too. A script does not get that one once `serve` has stopped."""
    env = {'HOME': str(tmp_path)}
    assert command('console', cwd=tmp_path, env=env).returncode == 0
    try:
        gates = serve('a'), serve('b', api=live, port=reserve())
        for gate in gates:
            gate.post(f'/{gate.directory.name}', 'pump-3')
        assert [paths_seen_from(gate.directory) for gate in gates] == [['/a'], ['/b']]
        gates[0].stop()
        assert paths_seen_from(gates[0].directory) is None
    finally:
        command('stop', cwd=tmp_path, env=env)
