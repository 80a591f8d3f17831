"""Release 0.10.0 kept the spellings of loopback apart. Its writes replay under the spelling that they had."""
import json
import pathlib

import pytest

from harness.gate import BINARY
from harness.postgres import ON_POSTGRES
from harness.run import Shell
from harness.upstream import Upstream

pytestmark = [pytest.mark.long, pytest.mark.skipif(ON_POSTGRES, reason='the keys do not depend on the store')]


@pytest.mark.parametrize('upstreams', [
    {'a': {'url': 'http://localhost:PORT'}},
    {'a': {'url': 'http://127.0.0.1:PORT', 'hosts': ['localhost']}},
    {'a': {'url': 'http://127.0.0.1:PORT', 'hosts': ['127.0.0.1', 'localhost']}},
    {'a': {'url': 'http://127.0.0.1:PORT'}, 'b': {'url': 'http://localhost:PORT'}},
], ids=['url', 'alias', 'both', 'two upstreams'])
def test_stored_writes_replay(tmp_path: pathlib.Path, upstream: Upstream, release_0_10_0: pathlib.Path,
                              request: pytest.FixtureRequest, upstreams: dict) -> None:
    shell = Shell(tmp_path)
    request.addfinalizer(shell.stop)
    upstreams = json.loads(json.dumps(upstreams).replace('PORT', str(upstream.port)))
    options = shell.declare(
        upstreams={name: {**each, 'preserve_host': True} for name, each in upstreams.items()},
        actions={name: {'route': 'POST /x', 'upstream': name, 'unique': {'by': ['invoice']}} for name in upstreams})

    def pay(name: str) -> str:
        ran = shell.under(options, ('curl', '-sSf', '--json', '{"invoice": 7}', f'http://{name}:{upstream.port}/x'))
        assert ran.returncode == 0, ran.stderr
        return ran.stdout

    since = upstream.mark()
    shell.binary = release_0_10_0
    first = pay('localhost')
    shell.stop_gateway()
    shell.binary = BINARY
    assert pay('localhost') == first
    if len(upstreams) == 1 and len(upstreams['a'].get('hosts', ())) < 2:
        assert pay('127.0.0.1') == first
    assert upstream.effects(since=since) == 1
