"""A data directory that is moved, copied or restored between runs, as a CI cache does."""
import os
import shutil
import signal
import subprocess

import pytest

from harness.mcp import is_alive
from harness.postgres import ON_POSTGRES
from harness.waiting import eventually

from .files import KEYED

SETTINGS = KEYED
pytestmark = pytest.mark.skipif(ON_POSTGRES, reason='the store is not in the directory')


def write(shell, plain):
    """Always with the same key."""
    ran = shell.under(('--host', '127.0.0.1'),
                      ('curl', '-sSf', '-H', 'Idempotency-Key: a', '-d', 'a', plain.url + '/x'))
    assert ran.returncode == 0 and plain.effects('/x') == 1, ran.stderr


def test_stop_waits_for_runs_and_for_the_exit(shell, plain):
    assert shell.run('stop').returncode == 0 and not shell.data.exists()
    run = shell.open('--host', '127.0.0.1')
    pid = shell.gateway_pid()
    with subprocess.Popen([shell.binary, 'stop'], env=run.env) as stop:
        assert run.curl('-d', 'a', plain.url + '/x')[0] == 201 and stop.poll() is None
        run.end()
    assert stop.returncode == 0 and not (shell.data / 'gate.json').exists()
    eventually(lambda: not is_alive(pid))
    assert shell.run('stop').returncode == 0


def test_stop_leaves_serve_alone(shell, start_gate, plain):
    gate = start_gate(plain)
    shell.under(('--data', gate.data), ('true',))
    ran = shell.run('stop', '--data', gate.data)
    assert ran.returncode == 1 and 'counterfoil serve' in ran.stderr
    assert shell.run('status', '--data', gate.data).returncode == 0


def test_idle_gateway_of_a_moved_directory_is_replaced(shell, plain):
    write(shell, plain)
    shell.data = shell.data.rename(shell.home / 'moved')
    write(shell, plain)


def test_gateway_of_a_deleted_directory_leaves_the_restored_one_alone(shell, plain):
    write(shell, plain)
    old = shell.gateway_pid()
    os.kill(old, signal.SIGSTOP)
    try:
        shutil.copytree(shell.data, shell.home / 'cache', ignore=shutil.ignore_patterns('gate.sock'))
        shutil.rmtree(shell.data)
        (shell.home / 'cache').rename(shell.data)
        write(shell, plain)
    finally:
        os.kill(old, signal.SIGTERM)
        os.kill(old, signal.SIGCONT)
    eventually(lambda: not is_alive(old))
    assert len(shell.ask('op', 'list')['operations']) == 1
    write(shell, plain)
