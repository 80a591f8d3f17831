"""Root's commands work on another user's data directory, and leave all of it to that user."""
import json
import os
import pathlib
import subprocess
import tempfile
from collections.abc import Iterator

import pytest

from harness.postgres import ON_POSTGRES
from harness.upstream import Upstream
from harness.waiting import WAIT_SECONDS

from .test_volumes import FS_GROUP, USER, Pod

pytestmark = pytest.mark.skipif(ON_POSTGRES or os.geteuid() != 0, reason='needs root and a SQLite store')

PAY = 'curl', '-sSf', '-o', '/dev/null', '--json', '{"invoice_id": 7}'


@pytest.fixture
def pod(upstream: Upstream, path: str) -> Iterator[Pod]:
    """A user with an empty data directory, and a file that pays each invoice once."""
    with tempfile.TemporaryDirectory(dir='/tmp') as home:
        made = Pod(pathlib.Path(home))
        made.mount(0o700)
        os.chown(made.data, USER, USER)
        (made.home / 'counterfoil.yaml').write_text(json.dumps({
            'version': 2, 'data': str(made.data),
            'upstreams': {'default': {'url': upstream.url, 'hosts': [f'127.0.0.1:{upstream.port}']}},
            'actions': {'pay': {'route': f'POST {path}', 'unique': {'by': ['invoice_id']}}}}))
        (made.home / 'counterfoil.yaml').chmod(0o644)
        yield made
        made.stop()


def as_root(pod: Pod, *arguments: object) -> None:
    # In a pod, root has the volume's group too.
    done = subprocess.run([pod.binary, *map(str, arguments)], env=pod.variables, cwd=pod.home, extra_groups=[FS_GROUP],
                          capture_output=True, text=True, timeout=WAIT_SECONDS)
    assert done.returncode == 0, done.stderr
    assert [file for file in pod.data.rglob('*') if owner(file) != USER] == [], arguments


def owner(file: pathlib.Path) -> int:
    try:
        return file.lstat().st_uid
    except FileNotFoundError:  # a running gateway's temporary file
        return USER


@pytest.mark.every_case
@pytest.mark.parametrize('directory_owner', [USER, 0], ids=['own', 'volume'])
def test_maintenance(pod: Pod, upstream: Upstream, path: str, directory_owner: int) -> None:
    # After each of root's commands on the stopped store, the user's gateway still replays its payment.
    pay = 'run', '--config', 'counterfoil.yaml', '--', *PAY, f'{upstream.url}{path}'
    pod.succeed(*pay)
    pod.succeed('stop')
    if directory_owner == 0:
        os.chown(pod.data, 0, FS_GROUP)
        pod.data.chmod(0o2770)
        os.chown(pod.data / 'lock', USER, FS_GROUP)
    for arguments in (('audit', 'rotate'), ('audit', 'erase', '--epoch', '0', '--prune', '--why', 'old'),
                      ('vault', 'rotate'), ('audit', 'show'), ('backup', 'saved'), ('restore', '--in-place'),
                      ('restore', '--acknowledge'), ('op', 'list'), ('stop',)):
        as_root(pod, *arguments)
    assert (pod.home / 'saved').stat().st_uid == 0
    pod.succeed(*pay)
    assert upstream.effects(path) == 1


def test_a_background_gateway(pod: Pod, upstream: Upstream, path: str) -> None:
    # The gateway that root starts runs as the user, who can attach to it. Root can also restore its backup.
    pay = 'run', '--config', 'counterfoil.yaml', '--', *PAY, f'{upstream.url}{path}'
    as_root(pod, *pay)
    status = pathlib.Path(f'/proc/{int((pod.data / "lock").read_text())}/status').read_text()
    assert f'Uid:\t{USER}\t{USER}\t{USER}\t{USER}\nGid:\t{USER}\t' in status and 'CapPrm:\t0000000000000000' in status
    pod.succeed(*pay)
    as_root(pod, 'backup', 'saved')
    as_root(pod, 'stop')
    pod.data.rename(pod.home / 'old')
    pod.data.mkdir(0o700)
    os.chown(pod.data, USER, USER)
    as_root(pod, 'restore', 'saved', '--data', pod.data)
    pod.succeed(*pay)
    assert upstream.effects(path) == 1


def test_serve(pod: Pod) -> None:
    # Root's first `serve` creates the user's store, and only that start warns of an empty store.
    serve = 'serve', '--config', 'counterfoil.yaml', '--listen', '127.0.0.1:0', '--admin', '127.0.0.1:0'
    for argv, warnings in ([pod.binary, *serve], 1), (pod.command(*serve), 0):
        process = subprocess.Popen(argv, env=pod.variables, cwd=pod.home, stdout=subprocess.PIPE,
                                   stderr=subprocess.PIPE, text=True)
        pod.processes.append(process)
        assert process.stdout and 'admin on' in process.stdout.readline()
        process.terminate()
        assert process.communicate()[1].count('"level":"warning","event":"store-created"') == warnings
        as_root(pod, 'audit', 'show')
