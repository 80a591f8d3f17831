"""Containers that share a data directory: one gateway owns it, and serves only its own network."""
import os
import signal
import socket
import struct
import subprocess
import time

import pytest

from harness.gate import files_of
from harness.postgres import ON_POSTGRES
from harness.sandboxes import GVISOR, HOST, PID_1, Containers, Namespace
from harness.upstream import Hold, held
from harness.waiting import WAIT_SECONDS

from .test_places import declare, start

pytestmark = pytest.mark.skipif(ON_POSTGRES, reason='gateways may share PostgreSQL')

BEAT, ID, BOOT, MACHINE = 0, 8, 32, 72  # offsets in the record of store/owner.c
TASK = ('--task', 'import-42')


@pytest.fixture
def shell(tmp_path):
    made = Containers(tmp_path, HOST)
    yield made
    made.stop()


def edit(data, offset, value):
    with open(data / 'owner', 'r+b') as record:
        record.seek(offset)
        record.write(value)


def test_another_network_is_refused(shell, upstream):
    # Neither `run` nor `mcp` attaches from another network namespace, and the remedy works.
    other = Namespace('own-network', '--unshare-net').require()

    def inside(*arguments):
        return subprocess.run(other.wrap([shell.binary, *arguments], shell.home, {}), env=shell.variables, input='',
                              text=True, capture_output=True, timeout=WAIT_SECONDS)

    file = declare(shell, upstream, mcp_servers={'cat': {}})
    run = ('run', *file, '--', 'echo', 'started')
    assert shell.run(*run).returncode == 0
    for refused in inside(*run), inside('mcp', *file, '--name', 'cat', '--wrap', '--', 'cat'):
        assert refused.returncode and not refused.stdout
        assert 'another network namespace' in refused.stderr and '--data' in refused.stderr
    assert inside('stop').returncode == 0
    assert inside(*run).stdout == 'started\n'


@pytest.mark.slow
def test_two_sandboxes(shell, upstream, path):
    # gVisor's locks do not cross. Others are refused while the first sandbox lives, and take over once it is killed.
    shell.place = GVISOR.require()
    first = start(shell, upstream, TASK, path, path + '/wait!')
    assert first.stdout.readline() == '201\n'
    for refused in (shell.finish(start(shell, upstream, TASK, path)), shell.run('backup', 'saved'),
                    shell.run('audit', 'rotate'), shell.run('stop')):
        assert refused.returncode == 1 and 'in another sandbox; stop' in refused.stderr.replace(' moments ago', '')
    GVISOR.kill(first)
    shell.finish(first)
    edit(shell.data, BEAT, bytes(8))
    assert shell.finish(start(shell, upstream, TASK, path)).stdout == '201\n'
    assert upstream.effects(path) == 1


def test_killed_container_whose_locks_cross(shell, upstream, path):
    # The lock shows that the owner is gone, so its successor does not wait.
    shell.place = PID_1.require()
    first = start(shell, upstream, TASK, path, path + '/wait!')
    assert first.stdout.readline() == '201\n'
    PID_1.signal(first, signal.SIGKILL)
    shell.finish(first)
    assert shell.finish(start(shell, upstream, TASK, path)).stdout == '201\n'
    assert upstream.effects(path) == 1 and 'store-owner-awaited' not in (shell.data / 'gate.log').read_text()


def test_reboot(start_gate, upstream):
    # A host does not wait for an owner from its last boot, and a clean stop leaves no owner.
    gate = start_gate(upstream)
    gate.kill9()
    if not (gate.data / 'owner').read_bytes()[MACHINE]:
        pytest.skip('needs a host with a machine ID')
    edit(gate.data, BOOT, b'earlier')
    gate.restart().terminate()
    assert gate.wait_exit() == 0
    assert 'store-owner-awaited' not in ''.join(gate.log) and not (gate.data / 'owner').exists()


def test_takeover_waits_for_silence(start_gate, upstream):
    # An owner elsewhere keeps the store until 15 seconds after its last heartbeat.
    gate = start_gate(upstream)
    gate.kill9()
    last = int(time.time()) - 11
    edit(gate.data, BOOT, bytes(80))
    edit(gate.data, BEAT, struct.pack('q', last * 1000))
    gate.restart()
    assert time.time() >= last + 15


def test_former_owner_stops(start_gate, upstream, path, token):
    # A gateway that was replaced while frozen neither records a response nor sends a waiting request.
    gate = start_gate(upstream)
    upstream.plan(path, held(hold := Hold()))

    def post(target):
        sock = socket.create_connection(('127.0.0.1', gate.port))
        sock.sendall(f'POST {target} HTTP/1.1\r\nHost: a\r\nAuthorization: Bearer a\r\n'
                     f'Idempotency-Key: {token}{len(target)}\r\nContent-Length: 0\r\n\r\n'.encode())
        return sock

    def database():
        return {file: content for file, content in files_of(gate.data) if file.name.startswith('counterfoil.db')}

    with post(path):
        hold.wait_entered()
        os.kill(gate.pid, signal.SIGSTOP)
        os.waitpid(gate.pid, os.WUNTRACED)
        edit(gate.data, ID, os.urandom(8))
        before = database()
        hold.release()
        with post(path + '/late'):
            os.kill(gate.pid, signal.SIGCONT)
            assert gate.wait_exit() == 1
    assert 'store-taken-over' in gate.tail()
    assert database() == before and upstream.effects(path + '/late') == 0
