"""MCP writes that release 0.2.0 stored without an idempotency key still block their retries."""
import json
import subprocess

import pytest

from harness.mcp import Host, operation, outcome

from ..record_mcp import FIXTURE


@pytest.fixture
def host(tmp_path):
    subprocess.run(['tar', '--no-same-owner', '-xpf', FIXTURE, '-C', tmp_path], check=True)
    host = Host(tmp_path)
    host.release()
    yield host
    host.stop()


def test_stored_writes_block_until_confirmed(host):
    recording = json.loads((host.home / 'recording.json').read_text())
    client = host.connect('--name', 's', '--data', host.data)
    assert [outcome(client.call('run_command', hold=n)) for n in (1, 1, 2)] == ['possible-repeat'] * 2 + ['unknown']
    resent = client.call('create_issue', counterfoil_operation=recording['first'], counterfoil_retry='again')
    assert (operation(resent)['id'], host.effects()) == (recording['second'], 0)
    confirmed = client.call('run_command', hold=1, counterfoil_operation=recording['lost'], counterfoil_retry='again')
    assert (outcome(confirmed), host.effects()) == ('created', 1)
