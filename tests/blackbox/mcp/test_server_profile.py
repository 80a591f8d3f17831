"""`mcp_servers.NAME.profile` protects a wrapped server's own HTTP writes."""
import json
import pathlib
from collections.abc import Iterator

import pytest

from harness.forge import Forge
from harness.gate import Gate, command
from harness.mcp import text
from harness.run import Shell
from harness.upstream import Upstream, drop

from .test_server_http import start


@pytest.fixture
def shell(tmp_path: pathlib.Path) -> Iterator[Shell]:
    shell = Shell(tmp_path)
    yield shell
    shell.stop()


@pytest.mark.parametrize('gateway', ['background', 'serve'])
def test_setting_recovers_a_lost_response(shell: Shell, upstream: Upstream, gateway: str,
                                          request: pytest.FixtureRequest) -> None:
    forge = Forge(upstream)
    settings = {'version': 2, 'mcp_servers': {'git': {'profile': f'gitea={upstream.url}/'}}}
    options = shell.declare(**settings)
    if gateway == 'serve':
        (shell.home / 'served').mkdir()
        gate = Gate(shell.home / 'served', config=json.dumps(settings))
        request.addfinalizer(gate.start().stop)
        options = '--data', gate.data
    forge.faults.append(drop())
    client = start(shell, ('mcp', *options, '--name', 'git', '--wrap', '--'))
    assert json.loads(text(client.call('create_issue', steps=[{'url': forge.url}])))['id'] == forge.posts == 1


@pytest.mark.parametrize('server, error', [
    ({'profile': 'gitae=h'}, 'did you mean gitea'), ({'profile': 'gitea'}, 'needs a valid host'),
    ({'profile': 'gitea=h/api'}, 'needs a valid host'), ({'profile': 'github', 'command': ['x']}, 'wrapped server')])
def test_setting_that_cannot_apply_is_refused(tmp_path: pathlib.Path, server: dict[str, object], error: str) -> None:
    (tmp_path / 'c.yaml').write_text(json.dumps({'version': 2, 'mcp_servers': {'git': server}}))
    checked = command('config', 'check', tmp_path / 'c.yaml')
    assert checked.returncode and error in checked.stdout + checked.stderr
