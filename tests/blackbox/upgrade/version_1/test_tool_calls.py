"""Tool calls that release 0.4.0 stored, before it knew remote servers or let `update_order` set a value back.

To regenerate tools-0.4.0.tar.xz, run this module as repeats.py describes.
"""
import json
import os
import pathlib
import subprocess
import sys
import tarfile
import tempfile
import time
import types

import pytest

from harness.fault import Machine, needs_machine
from harness.mcp import SERVER, outcome
from harness.mcp_http import MODERN
from harness.remote_mcp import RemoteClient
from harness.upstream import Upstream, answer

from ..keyless import ORIGIN
from ..record import recorded_release, without_owner
from ..repeats import DOWNTIME_SECONDS, Agent, serving
from ..scenario import start_upstream

FIXTURE = pathlib.Path(__file__).parent.with_name('tools-0.4.0.tar.xz')
pytestmark = needs_machine


def call_remote(agent: Agent, upstream: Upstream, result: object) -> object:
    """With an idempotency key. The server would return `result`."""
    upstream.plan('/mcp', answer(200, body=json.dumps({'jsonrpc': '2.0', 'id': 0, 'result': result}).encode()))
    client = RemoteClient(agent.run(), types.SimpleNamespace(host=ORIGIN, tls=None), MODERN)
    client.headers['Idempotency-Key'] = 'k1'
    return client.call()


def call_in_task(agent: Agent) -> list[str]:
    """As in Agent.connect(), the server's identity is the same on every machine."""
    shell = agent.shell
    inherited = [f'{name}={value}' for name, value in agent.run('--task', 'nightly').env.items()
                 if name.startswith('COUNTERFOIL_') and name not in os.environ]
    fixed = ('env', '-i', '-C', '/', *inherited, f'COUNTERFOIL_KEY={agent.key}', f'TERM_PYTHON={sys.executable}',
             f'TERM_SERVER={SERVER}', f'TERM_HOME={shell.home}')
    client = shell.attach('--name', 's', '--data', shell.data, '--wrap', '--', '/bin/sh', '-c',
                          'exec "$TERM_PYTHON" -IS "$TERM_SERVER" "$TERM_HOME"', parent=fixed)
    return [outcome(client.call(tool)) for tool in ('update_order', 'patch_page')]


def test_keyed_remote_call_and_task_updates_replay(tmp_path: pathlib.Path, request: pytest.FixtureRequest) -> None:
    subprocess.run(['tar', '--no-same-owner', '-xpf', FIXTURE, '-C', tmp_path], check=True)
    recording = json.loads((tmp_path / 'recording.json').read_text())
    machine, upstream = Machine(tmp_path, tmp_path / 'data'), start_upstream()
    request.addfinalizer(upstream.stop)
    machine.clock_ms = 1000 * int(recording['time'] + DOWNTIME_SECONDS - time.time())
    with serving(tmp_path, key=recording['key'], env=machine.env) as agent:
        assert call_remote(agent, upstream, {'issue': 2}) == {'issue': 1}
        assert call_in_task(agent) == ['replayed'] * 2
        assert (upstream.effects(), agent.shell.effects()) == (0, 0)


def main() -> None:
    recorded_release(['bafe7cc0'])
    with tempfile.TemporaryDirectory() as name, tarfile.open(FIXTURE, 'w:xz') as archive:
        home, upstream = pathlib.Path(name), start_upstream()
        try:
            with serving(home) as agent:
                call_remote(agent, upstream, {'issue': 1})
                assert call_in_task(agent) == ['created'] * 2
        finally:
            upstream.stop()
        (home / 'recording.json').write_text(json.dumps({'time': time.time(), 'key': agent.key}))
        for member in ('data', 'recording.json'):
            archive.add(home / member, member, filter=without_owner)


if __name__ == '__main__':
    main()
