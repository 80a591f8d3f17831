"""A store that cannot record writes names its cause to the client, in the run's report and in `status`."""
import json
import os
import shutil
import signal

import pytest

from harness.disk import SmallDisk, can_mount
from harness.postgres import ON_POSTGRES

from .files import protect


def test_deleted_data_directory(shell, plain):
    run = shell.open(*protect(shell, plain, 'POST /{name}'))
    assert run.curl('-d', 'a=1', plain.url + '/x')[0] == 201
    moved = shell.data.rename(shell.home / 'moved')
    try:
        status, body = run.curl('-d', 'a=2', plain.url + '/x')
        assert status == 503 and 'data directory was deleted' in body and plain.effects('/x') == 1
        for data, cause in ((shell.data, 'was deleted'), (moved, 'data directory was deleted or moved')):
            ran = shell.run('status', '--data', data)
            assert ran.returncode == 1 and cause in ran.stdout + ran.stderr
    finally:
        shutil.rmtree(shell.data, ignore_errors=True)
        moved.rename(shell.data)
    assert run.curl('-d', 'a=2', plain.url + '/x')[0] == 201 and shell.run('status').returncode == 0
    assert 'data directory was deleted' in shell.finish(run.process, '\n').stderr


def test_status_tells_a_deleted_directory_from_one_that_never_existed(shell, start_gate, plain):
    for options in ((), ('--data', 'missing')):
        ran = shell.run('status', *options)
        assert ran.returncode == 1 and 'no gateway is running' in ran.stderr and 'was deleted' not in ran.stderr
    if ON_POSTGRES:
        return
    shell.open('--host', 'localhost')
    pid, gate = shell.gateway_pid(), start_gate(plain)
    try:
        for data, options in ((shell.data, ()), (gate.data, ('--data', os.path.relpath(gate.data, shell.home)))):
            shutil.rmtree(data)
            assert f'{data.name} was deleted' in shell.run('status', *options).stderr
    finally:
        os.kill(pid, signal.SIGTERM)


def test_full_disk(shell, plain, tmp_path):
    if not can_mount(tmp_path / 'probe'):
        pytest.skip('cannot mount a small disk')
    disk = SmallDisk(shell.data.parent, 12 << 20)
    try:
        run = shell.open(*protect(shell, plain, 'POST /{name}'))
        filler = disk.fill()
        responses = (run.curl('-d', f'a={n}', plain.url + '/x') for n in range(400))
        assert 'is full' in next(body for status, body in responses if status == 503)
        ran = shell.run('status', '--json')
        assert ran.returncode == 1 and 'is full' in json.loads(ran.stdout)['problem']
        filler.unlink()
        assert run.curl('-d', 'a=1', plain.url + '/y')[0] == 201 and shell.run('status').returncode == 0
        assert 'data directory was full' in shell.finish(run.process, '\n').stderr
    finally:
        shell.stop()
        disk.release()


def test_tool_call_that_could_not_be_recorded_is_reported(shell):
    file = shell.declare(undeclared='record', mcp_servers={'mail': {}})
    client = shell.connect(*file, '--name', 'mail', parent=[shell.binary, 'run', *file, '--'])
    client.call(n=1)
    moved = shell.data.rename(shell.home / 'moved')
    try:
        assert not client.call(n=2).get('isError') and shell.effects() == 2
    finally:
        shutil.rmtree(shell.data, ignore_errors=True)
        moved.rename(shell.data)
    client.close()
    assert 'mail/write: was sent, but the store could not record it' in shell.wrapper_log.read_text()
