"""A file from `init` or `mcp init` keeps the per-user store if version 1 has live writes there for its hosts."""
import json
import pathlib
import subprocess
import sys

import pytest
import yaml

from harness.gate import BINARY
from harness.mcp import SERVER
from harness.postgres import ON_POSTGRES
from harness.upstream import Upstream

from .scenario import ORIGIN
from .stored_v1 import FIRST, PATH, Site, recorded

pytestmark = pytest.mark.skipif(ON_POSTGRES, reason='the per-user store is SQLite')

PER_USER = '${HOME}/.local/state/counterfoil/gate'
YEAR = 365 * 86400


def counterfoil(site: Site, *arguments: object) -> str:
    ran = subprocess.run([BINARY, *map(str, arguments)], cwd=site.home, env=site.variables, stdin=subprocess.DEVNULL,
                         capture_output=True, text=True, timeout=60)
    assert ran.returncode == 0, ran.stderr
    return ran.stdout


def pay(host: str, invoice: str) -> list[str]:
    return ['curl', '-fsS', f'http://{host}{PATH}', '--json', json.dumps(FIRST | {'invoice': invoice}),
            '-H', 'Authorization: Bearer first', '-H', 'X-Merchant-Id: m1', '-H', 'X-Zone: eu']


def init(site: Site, host: str = ORIGIN) -> str:
    return counterfoil(site, 'init', '--host', host, '--protect', 'POST /shops/*/pay by invoice,part for forever',
                       '--', *pay(host, 'B'))


def data_of(site: Site) -> str:
    return str(yaml.safe_load((site.home / 'counterfoil.yaml').read_text())['data'])


@pytest.mark.every_case
@pytest.mark.parametrize('store', ['stopped', 'running', 'named'])
def test_invoice_of_version_1_is_replayed_under_the_new_file(tmp_path: pathlib.Path, store: str) -> None:
    with recorded(tmp_path, 'run-only') as site:
        if store == 'running':
            counterfoil(site, 'console')
        if store == 'named':
            site.data = site.data.rename(tmp_path / 'old: data')
            site.variables['COUNTERFOIL_DATA'] = site.data.name
        assert 'made again' not in init(site)
        assert data_of(site) == (str(site.data) if store == 'named' else PER_USER)
        counterfoil(site, 'run', '--', *pay(ORIGIN, 'A'))
        assert site.upstream.by(lambda seen: seen.method)['POST'] == 1  # only that of init


@pytest.mark.parametrize('store', ['stopped', 'running'])
def test_writes_to_another_host_keep_no_store(request: pytest.FixtureRequest, tmp_path: pathlib.Path,
                                              store: str) -> None:
    other = Upstream()
    request.addfinalizer(other.stop)
    with recorded(tmp_path, 'run-only') as site:
        if store == 'running':
            counterfoil(site, 'console')
        init(site, f'127.0.0.1:{other.port}')
        assert '/projects/' in data_of(site)


@pytest.mark.parametrize('recording, seconds, is_kept', [
    ('run-keyed', 5, True), ('run-keyed', YEAR, False), ('run-recorded', 5, False), ('wrapped', 5, False),
    ('remote-only', 5, True)])
def test_only_live_protected_writes_count(tmp_path: pathlib.Path, recording: str, seconds: int, is_kept: bool) -> None:
    with recorded(tmp_path, recording, seconds) as site:
        init(site)
        assert (data_of(site) == PER_USER) == is_kept


@pytest.mark.parametrize('recording, name, is_kept', [
    ('wrapped', 'shop', True), ('wrapped', 'mail', False), ('wrapped-only', 'mail', True), ('run-only', 'shop', False)])
def test_mcp_init_keeps_the_writes_of_an_entrys_old_file(tmp_path: pathlib.Path, recording: str, name: str,
                                                         is_kept: bool) -> None:
    with recorded(tmp_path, recording) as site:
        (old := tmp_path / 'old.yaml').write_text('without_token: generate\n')
        entry = {'command': str(BINARY), 'args': ['mcp', '--installed', '--name', name, '--config', str(old), '--',
                                                  sys.executable, '-IS', str(SERVER), str(tmp_path)]}
        (tmp_path / '.mcp.json').write_text(json.dumps({'mcpServers': {name: entry}}))
        counterfoil(site, 'mcp', 'init', '.mcp.json', '--yes', '--protect', f'{name}/write',
                    '--output', 'counterfoil.yaml')
        assert (data_of(site) == PER_USER) == is_kept
