"""The store keeps earlier releases out from the first file that loads, and no earlier.

The quick tests read the schema version of release 0.10.0's recorded data: see stored_v1.py.
"""
import concurrent.futures
import contextlib
import json
import pathlib
import sqlite3
from collections.abc import Callable, Iterator

import pytest

from harness.changes import accept
from harness.gate import BINARY, Gate
from harness.postgres import ON_POSTGRES, sql, store_settings
from harness.upstream import Upstream, drop

from .path_secrets import BOT
from .record_stored_v1 import HOST, ReleasedSite
from .scenario import ORIGIN
from .stored_v1 import Settings, Site, new_site, recorded
from .test_stored_writes import KEYED, RECORD, begin, moved

RELEASED_SCHEMA, SCHEMA = (6, 9) if ON_POSTGRES else (11, 15)
NEWER_STORE = 'upgrade counterfoil'
builds_the_release = pytest.mark.long
on_postgres = pytest.mark.skipif(not ON_POSTGRES, reason='only PostgreSQL has several gateways')


def schema(site: Site) -> int:
    site.end()
    if ON_POSTGRES:
        return int(sql(store_settings(site.data)['store'], 'TABLE counterfoil.schema_version'))
    with contextlib.closing(sqlite3.connect(site.data / 'counterfoil.db')) as database:
        return int(database.execute('PRAGMA user_version').fetchone()[0])


def refusal(site: Site, file: Settings) -> str:
    if site.entrance != 'wrapped':
        return site.refusal(file)
    ran = site.run('mcp', *site.configure(**file), '--name', 'shop', '--wrap', '--', 'true')
    return str(ran.stderr) if ran.returncode else ''


@pytest.mark.parametrize('name', ['serve-content', 'run-content', 'wrapped-content'])
def test_only_an_accepted_file_upgrades_the_store(tmp_path: pathlib.Path, name: str) -> None:
    with recorded(tmp_path, name) as site:
        file = moved(site, KEYED)
        assert 'docs/guide/upgrade.md' in refusal(site, file | {'version': 1})
        said = refusal(site, file)
        accept(said)
        assert schema(site) == RELEASED_SCHEMA
        begin(site, KEYED)
        assert [site.pay(key='new', invoice='B') for _ in range(2)] == ['sent', 'replayed']
        assert schema(site) == SCHEMA


def test_commands_that_load_no_file_leave_the_store_to_the_old_release(tmp_path: pathlib.Path) -> None:
    with recorded(tmp_path, 'run-content') as site:
        file = site.configure(**moved(site, KEYED))
        assert 'config accept' in site.under(file, ['true']).stderr  # its gateway stays
        assert len(site.op('list')['operations']) == 1
        site.run('status', '--data', site.data)
        if not ON_POSTGRES:
            hidden = pathlib.Path(file[1]).rename(tmp_path / 'hidden')  # a run would use it
            assert site.under(('--data', site.data), ['true']).returncode == 0
            hidden.rename(file[1])
            assert site.run('backup', 'running', '--data', site.data).returncode == 0
            site.end()
            assert site.run('backup', 'stopped', '--data', site.data).returncode == 0
            site.data.rename(tmp_path / 'lost')
            assert site.run('restore', 'stopped', '--data', site.data).returncode == 0
        site.end()
        assert site.run('audit', 'rotate', *file).returncode == 0
        assert schema(site) == RELEASED_SCHEMA


@pytest.fixture(params=['0_10_0', '0_11_0', '0_12_0'])
def earlier(request: pytest.FixtureRequest) -> pathlib.Path:
    """An earlier release's program."""
    return pathlib.Path(request.getfixturevalue(f'release_{request.param}'))


def use(site: Site, program: pathlib.Path) -> None:
    site.end()
    site.env['FAULT_PROGRAM'] = site.variables['FAULT_PROGRAM'] = str(program)


@builds_the_release
@pytest.mark.parametrize('entrance', ['serve', 'run'])
def test_old_release_goes_on_after_a_refusal(tmp_path: pathlib.Path, release_0_10_0: pathlib.Path,
                                             entrance: str) -> None:
    with new_site(tmp_path, entrance, ReleasedSite) as site:
        old = site.file({})
        use(site, release_0_10_0)
        site.begin(old, *HOST)
        assert site.pay(key='k1') == 'sent'

        use(site, BINARY)
        assert 'docs/guide/upgrade.md' in site.refusal(old) and 'config accept' in site.refusal(moved(site, RECORD))
        use(site, release_0_10_0)
        site.begin(old, *HOST)
        assert [site.pay(key='k1'), site.pay(key='k2', invoice='B')] == ['replayed', 'sent']

        use(site, BINARY)
        begin(site, KEYED)
        assert [site.pay(key='k1'), site.pay(key='k2', invoice='B')] == ['replayed', 'replayed']
        use(site, release_0_10_0)
        assert NEWER_STORE in site.refusal(old)


@builds_the_release
@pytest.mark.parametrize('entrance', ['serve', 'run'])
def test_release_0_11_0_refuses_a_store_with_encrypted_paths(tmp_path: pathlib.Path, release_0_11_0: pathlib.Path,
                                                             entrance: str) -> None:
    """Its status API would return the second response to a query that lacks the path's secret."""
    with new_site(tmp_path, entrance) as site:
        file = moved(site, {'actions': {'send': {'route': 'POST /{bot}/send', 'unique': {'by': ['invoice']}}}})
        for program, invoice in (release_0_11_0, 'A'), (BINARY, 'B'):
            use(site, program)
            site.begin(file)
            assert site.pay(path=f'{BOT}/send', invoice=invoice) == 'sent'
        use(site, release_0_11_0)
        assert NEWER_STORE in site.refusal(file)
        use(site, BINARY)
        site.begin(file)
        assert [site.pay(path=f'{BOT}/send', invoice=invoice) for invoice in 'AB'] == ['replayed', 'replayed']


@builds_the_release
@pytest.mark.skipif(ON_POSTGRES, reason='a command without a file uses SQLite')
def test_a_profile_without_a_file_excludes_release_0_11_0(tmp_path: pathlib.Path,
                                                          release_0_11_0: pathlib.Path) -> None:
    with new_site(tmp_path, 'run') as site:
        statuses = []
        for program in release_0_11_0, BINARY, release_0_11_0:
            use(site, program)
            statuses.append(site.under(('--data', site.data, '--profile', f'gitea={ORIGIN}'), ['true']).returncode)
        assert statuses[:2] == [0, 0] and statuses[2] != 0 and schema(site) == SCHEMA


@pytest.fixture
def gateway(tmp_path: pathlib.Path, api: Upstream) -> Iterator[Callable[[str, pathlib.Path], Gate]]:
    """gateway(name, program) is one of a cluster, before its start."""
    def create(name: str, program: pathlib.Path) -> Gate:
        gate = Gate(tmp_path / name, config=file, env={'FAULT_PROGRAM': str(program)})
        stack.callback(gate.stop)
        return gate

    file = {'version': 2, 'accounts': {'from': 'credential'}, 'upstreams': {'default': {'url': api.url}},
            'actions': {'payments': {'route': 'POST /payments', 'unique': {'by': ['id']}}},
            **store_settings(tmp_path / 'shared')}
    with contextlib.ExitStack() as stack:
        yield create


@builds_the_release
@on_postgres
def test_cluster_stops_for_the_upgrade(gateway: Callable[[str, pathlib.Path], Gate], api: Upstream,
                                       earlier: pathlib.Path) -> None:
    """One old gateway crashes, and the new ones start together."""
    def pay(gate: Gate, name: str) -> str:
        response = gate.post('/payments', json={'id': name}, account='Bearer shop')
        return str(response.outcome if response.status == 201 else response.state)

    old, new = [gateway(name, earlier).start() for name in 'ab'], [gateway(name, BINARY) for name in 'cde']
    api.plan('/payments', drop())
    assert [pay(old[0], 'lost'), pay(old[1], 'first')] == ['unknown', 'created']
    old[1].stop()
    assert new[0].launch().wait_exit() != 0 and 'needs at least 0.13.0: stop them' in new[0].tail()
    assert pay(old[0], 'second') == 'created'

    old[0].kill9()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        list(pool.map(Gate.start, new))
    for gate in new:
        assert [pay(gate, name) for name in ('lost', 'first', 'second')] == ['unknown', 'replayed', 'replayed']
    assert [pay(gate, 'third') for gate in new] == ['created', 'replayed', 'replayed']
    assert old[1].launch().wait_exit() != 0 and f'{NEWER_STORE} to at least 0.13.0' in old[1].tail()
    assert sorted(json.loads(seen.body)['id'] for seen in api.seen()) == ['first', 'lost', 'second', 'third']


@builds_the_release
@on_postgres
def test_old_gateway_that_starts_later_still_blocks_the_upgrade(tmp_path: pathlib.Path,
                                                                release_0_10_0: pathlib.Path) -> None:
    """The new background gateway has opened the database before it."""
    with new_site(tmp_path, 'run', ReleasedSite) as site:
        text = json.dumps(site.file({}) | store_settings(site.data))
        old = Gate(tmp_path / 'old', config={'version': 2}, env={'FAULT_PROGRAM': str(release_0_10_0)})
        old.config_file.write_text(text)
        try:
            assert old.start().post('/mail', headers=[('Idempotency-Key', 'k1')], account='Bearer shop').status == 201
            old.stop()
            file = moved(site, RECORD)
            assert 'config accept' in site.under(site.configure(**file), ['true']).stderr
            old.restart()
            assert 'stop them' in site.under(site.configure(**file | KEYED), ['true']).stderr
        finally:
            old.stop()
        assert site.under(site.configure(**file | KEYED), ['true']).returncode == 0
        assert schema(site) == SCHEMA
