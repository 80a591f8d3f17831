"""Writes that release 0.3.0 stored without an idempotency key still match their retries.

record_keyless.py made the fixture. The upstream starts empty, so every effect was caused after the upgrade. The
gateway's clock is set to just after the recording, which is within the repeat window.
"""
import json
import subprocess
import time

import pytest

from harness.fault import Machine, needs_machine
from harness.mcp import Host, operation, outcome
from harness.upstream import answer, behaviour
from harness.waiting import eventually

from ..keyless import ACTIONS, FIXTURE, MCP_SETTINGS, NEED_APPROVAL, ROUTES, TOOLS, Gateway, arguments, connect, writes
from ..scenario import start_upstream

pytestmark = needs_machine
DOWNTIME_SECONDS = 30
RETRY_ORDER = ['lost', 'overtaken', 'unknown', 'awaiting', 'delivered']  # a retry that runs is another write


def unpack(mode, home):
    """Returns the stored operations' IDs, and the environment that sets the clock."""
    subprocess.run(['tar', '--no-same-owner', '--strip-components=1', '-xpf', FIXTURE, '-C', home, mode], check=True)
    recording = json.loads((home / 'recording.json').read_text())
    machine = Machine(home, Host(home).data)
    machine.clock_ms = int(1000 * (recording['time'] + DOWNTIME_SECONDS - time.time()))
    return recording['ids'], machine.env


def approve(host, id):
    shown = json.loads(host.run('op', 'show', id, '--json', '--data', host.data).stdout)
    ran = host.run('approve', id, '--yes', '--fingerprint', shown['fingerprint'], '--data', host.data)
    assert ran.returncode == 0, ran.stderr


@pytest.fixture
def upstream():
    """It fails reads, so that the profile's scan cannot resolve an unknown write."""
    server = start_upstream()
    server.default = behaviour(lambda exchange: answer(201 if exchange.request.method == 'POST' else 500)(exchange))
    yield server
    server.stop()


def effects(upstream, write):
    return sum(seen.method == 'POST' for seen in upstream.seen(write.path))


def expected(mode, write):
    if write.fate == 'delivered':
        is_guarded = write.route == 'guarded' or (mode, write.route) == ('run-profile', 'issues')
        return {'possible-repeat' if is_guarded else 'created'}
    if write.fate == 'lost':
        # Writes of other accounts followed, which count under run.
        return {'replayed'} if mode == 'serve' else {'replayed', 'possible-repeat'}
    return {{'overtaken': 'possible-repeat', 'unknown': 'outcome-unknown', 'awaiting': 'approval-pending'}[write.fate]}


@pytest.mark.every_case
@pytest.mark.parametrize('mode', ROUTES)
def test_http_retries_match(mode, upstream, tmp_path):
    # Only a delivered write that may be repeated runs again. An action's retry has another server-assigned value.
    ids, env = unpack(mode, tmp_path)
    wrong = {}
    with Gateway(mode, tmp_path, env) as gateway:
        for write in sorted(writes(mode), key=lambda write: RETRY_ORDER.index(write.fate)):
            with gateway.send(write, at=2 if write.route in ACTIONS else 1) as connection:
                response = connection.read_response()
            result = response.slug or response.outcome
            is_new = result == 'created'
            if (result not in expected(mode, write) or effects(upstream, write) != is_new or
                    (response.operation != ids[write.name]) != is_new):
                wrong[write.name] = result, effects(upstream, write)
        assert not wrong
        for write in writes(mode):
            if write.fate == 'awaiting':
                approve(gateway.shell, ids[write.name])
                with gateway.send(write) as connection:
                    assert connection.read_response().operation == ids[write.name]
                eventually(lambda: effects(upstream, write) == 1)


@pytest.mark.parametrize('mode', ['run-profile', 'run-config'])
def test_profile_or_file_that_comes_with_the_upgrade_makes_no_new_write(mode, upstream, tmp_path):
    ids, env = unpack('run', tmp_path)
    with Gateway(mode, tmp_path, env) as gateway:
        for write in writes('run'):
            if write.fate != 'delivered':
                with gateway.send(write) as connection:
                    found = connection.read_response().operation
                assert (write.name, found, effects(upstream, write)) == (write.name, ids[write.name], 0)


@pytest.fixture
def host(tmp_path):
    host = Host(tmp_path)
    host.release()
    yield host
    host.stop()


def test_mcp_retries_match(host):
    # The same for tool calls, with and without an action. Only the last recorded call had no write after it.
    ids, env = unpack('mcp', host.home)
    host.env.update(env)
    host.attach(*host.configure(**MCP_SETTINGS)).request('ping')   # starts the gateway with that clock
    for tool in reversed(TOOLS):
        client, before = connect(host, tool), host.effects()
        for fate in sorted(ids[tool], key=RETRY_ORDER.index):
            result = client.call(tool, **arguments(fate, at=2 if tool in ('file_ticket', 'pay') else 1))
            if (tool, fate) == ('run_command', 'delivered'):
                assert (outcome(result), host.effects()) == ('created', before + 1)
                continue
            wanted = {'unknown': 'unknown', 'awaiting': 'awaiting_approval',
                      'lost': 'replayed' if tool == TOOLS[-1] else 'possible-repeat'}
            assert (tool, fate, outcome(result), operation(result)['id'], host.effects()) == (
                tool, fate, wanted.get(fate, 'possible-repeat'), ids[tool][fate], before)
        if tool in NEED_APPROVAL:
            approve(host, ids[tool]['awaiting'])
            eventually(lambda: outcome(client.call(tool, **arguments('awaiting'))) == 'replayed')
            assert host.effects() == before + 1
