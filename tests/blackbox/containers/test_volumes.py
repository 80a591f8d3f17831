"""A user other than root works on volumes and Secrets with the modes that Kubernetes gives them."""
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile

import pytest

from harness.gate import BINARY
from harness.mcp import PER_CONTENT, SERVER, Client, outcome
from harness.postgres import ON_POSTGRES
from harness.sandboxes import PID_1, Containers, Place
from harness.upstream import Hold, held
from harness.waiting import WAIT_SECONDS

from .test_places import declare, give_up, start

pytestmark = pytest.mark.skipif(ON_POSTGRES, reason='the test database belongs to another user')

USER, STRANGER, FS_GROUP = 61001, 61002, 62000


class NonRoot(Place):
    def wrap(self, argv, volume, variables):
        return ['setpriv', f'--reuid={USER}', f'--regid={USER}', f'--groups={FS_GROUP}', *map(str, argv)]


class Pod(Containers):
    def __init__(self, home):
        super().__init__(home, NonRoot('non-root'))
        self.binary = shutil.copy(BINARY, home)  # the build directory may be private
        self.volume = home / 'volume'
        self.volume.mkdir()
        for own in home, home / 'tmp':
            os.chown(own, USER, USER)

    def mount(self, mode, inside=''):
        self.data = self.volume / inside
        self.variables['COUNTERFOIL_DATA'] = str(self.data)
        for file in self.volume, *self.volume.rglob('*'):
            os.chown(file, -1, FS_GROUP)
            file.chmod(file.stat().st_mode | (0o2770 if file.is_dir() else 0o660))
        self.volume.chmod(mode)

    def command(self, *arguments):
        return self.place.wrap([self.binary, *arguments], self.home, {})

    def run(self, *arguments, parent=()):
        return subprocess.run([*parent, *self.command(*arguments)], env=self.variables, cwd=self.home, input='',
                              text=True, capture_output=True, timeout=WAIT_SECONDS)

    def succeed(self, *arguments, **options):
        ran = self.run(*arguments, **options)
        assert ran.returncode == 0, ran.stderr
        return ran


@pytest.fixture
def pod():
    with tempfile.TemporaryDirectory(dir='/tmp') as home:
        made = Pod(pathlib.Path(home))
        yield made
        made.stop()


@pytest.mark.parametrize('mode, inside', [(0o2770, ''), (0o2777, 'data'), (0o2770, 'data'), (0o777, 'data')])
def test_started_twice(pod, upstream, path, mode, inside):
    # In each pod a lost response is replayed and a repeat is sent. The second resumes the task, and all stays private.
    for started in 'first', 'second':
        pod.mount(mode, inside)
        lost, again = f'{path}/{started}', f'{path}/{started}/again'
        upstream.plan(lost, held(hold := Hold()))
        process = start(pod, upstream, (), lost + '!', lost, again, again)
        give_up(process, hold)
        hold.release()
        assert pod.finish(process).stdout.split() == ['201'] * 3
        assert pod.finish(start(pod, upstream, ('--task', 'import-42'), path)).stdout == '201\n'
        assert [upstream.effects(each) for each in (lost, again, path)] == [1, 2, 1]
        pod.succeed('stop')
        assert not [file for file in pod.volume.iterdir() if file.stat().st_mode & 0o077]
    assert 'permissions-tightened' in (pod.data / 'gate.log').read_text()


def test_other_commands(pod, upstream):
    # `mcp`, the operator's commands and `serve` each work on a volume that has just been mounted.
    pod.mount(0o2770)
    server = shutil.copy(SERVER, pod.home)
    file = pod.declare(mcp_servers={'mail': {}}, actions={'write': {'tool': 'mail/write', **PER_CONTENT}})
    wrapper = pod.command('mcp', *file, '--name', 'mail', '--wrap', '--', sys.executable, '-IS', server, pod.home)
    client = Client(wrapper, env=pod.variables, cwd=pod.home)
    pod.clients.append(client)
    assert outcome(client.call()) == 'created'
    client.close()
    for arguments in ('op', 'list'), ('audit', 'rotate'), ('backup', 'saved'):
        pod.succeed('stop')
        pod.mount(0o2770)
        pod.succeed(*arguments)
    shutil.rmtree(pod.volume)
    pod.volume.mkdir()
    pod.mount(0o2770)
    pod.succeed('restore', 'saved', '--data', pod.data)
    pod.mount(0o2770)
    argv = pod.command('serve', *declare(pod, upstream), '--listen', '127.0.0.1:0', '--admin', '127.0.0.1:0')
    pod.processes.append(subprocess.Popen(argv, env=pod.variables, stdout=subprocess.PIPE, text=True))
    assert 'admin on' in pod.processes[-1].stdout.readline()


@pytest.mark.parametrize('owner, group, mode', [(0, 0, 0o777), (0, 0, 0o1777), (0, STRANGER, 0o2777),
                                                (0, FS_GROUP, 0o777), (STRANGER, FS_GROUP, 0o2770)])
def test_a_directory_that_others_control(pod, upstream, owner, group, mode):
    # Nothing is created where another user could replace it.
    pod.mount(mode)
    os.chown(pod.volume, owner, group)
    ran = pod.run('run', *declare(pod, upstream), '--', 'true')
    assert ran.returncode and 'other user' in ran.stderr and not list(pod.volume.iterdir())


def test_a_world_writable_empty_dir(pod, upstream):
    # Only its pod can reach an emptyDir. On a host, any user could replace the files in such a directory.
    pod.mount(0o2777)
    arguments = 'run', *declare(pod, upstream), '--', 'true'
    if os.readlink('/proc/self/ns/pid') == 'pid:[4026531836]':
        assert 'use a new directory inside it' in pod.run(*arguments).stderr
    for _ in range(2):
        pod.succeed(*arguments, parent=PID_1.require().wrap([], pod.home, {}))
        pod.mount(0o2777)


@pytest.mark.parametrize('name, mode', [('counterfoil.db', 0o660), ('clock', 0o644)])
def test_another_users_record(pod, upstream, name, mode):
    # A record that another user put on the volume is refused.
    pod.mount(0o2770)
    (pod.volume / name).touch(mode)
    os.chown(pod.volume / name, STRANGER, -1)
    assert 'belongs to another user' in pod.run('run', *declare(pod, upstream), '--', 'true').stderr


@pytest.mark.parametrize('mode, problem', [(0o644, ''), (0o440, ''), (0o400, 'set fsGroup'), (0o666, 'other users')])
def test_master_key_in_a_secret(pod, upstream, mode, problem):
    # A Secret is root's file behind a link, on a read-only mount.
    pod.mount(0o2770)
    secret = pod.home / 'secret'
    (secret / '..data').mkdir(parents=True)
    (key := secret / 'key').symlink_to('..data/key')
    key.write_text('ab' * 32)
    os.chown(key, 0, FS_GROUP)
    key.chmod(mode)
    mounted = ['unshare', '-m', 'sh', '-c', 'mount -o bind,ro "$0" "$0" && exec "$@"', secret]
    if subprocess.run([*mounted, 'true'], capture_output=True).returncode:
        pytest.skip('the sandbox with a read-only mount cannot start')
    ran = pod.run('run', *declare(pod, upstream, master_key={'file': str(key)}), '--', 'true', parent=mounted)
    assert bool(ran.returncode) == bool(problem) and problem in ran.stderr, ran.stderr
    assert 'permissions-open' not in (pod.data / 'gate.log').read_text()


def test_modes_that_cannot_be_changed(pod, upstream, path):
    # As on a mount with fixed modes, everything belongs to root and the group.
    for _ in range(2):
        pod.mount(0o770)
        for file in pod.volume.rglob('*'):
            os.chown(file, 0, -1)
        assert pod.finish(start(pod, upstream, ('--task', 'import-42'), path)).stdout == '201\n'
        pod.succeed('op', 'list')
        pod.succeed('stop')
    assert upstream.effects(path) == 1
