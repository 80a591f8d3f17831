"""A task that release 0.5.0 stored, without its users, still gives each of them their result.

To regenerate users-0.5.0.tar.xz, whose keys protect nothing else, run from the repository root:

    COUNTERFOIL_BINARY=../released/build/counterfoil PYTHONPATH=tests/blackbox \
        python3 -m upgrade.version_1.test_task_users
"""
import pathlib
import subprocess
import tarfile
import tempfile

import pytest

from harness.gate import command
from harness.postgres import ON_POSTGRES
from harness.run import Shell

from ..keyless import ORIGIN
from ..record import without_owner
from ..scenario import start_upstream

FIXTURE = pathlib.Path(__file__).parent.with_name('users-0.5.0.tar.xz')


def effects_of(shell, *writes):
    """Each write of this new run is a credential and a path."""
    upstream = start_upstream()
    try:
        run = shell.open(*shell.configure(tokens={'retention': 'forever'}), '--host', ORIGIN, '--task', 'a', '--exact')
        for user, path in map(str.split, writes):
            assert run.curl('-u', user, '--json', '{}', f'http://{ORIGIN}{path}')[0] == 201
        run.end()
        return upstream.effects()
    finally:
        upstream.stop()


@pytest.mark.skipif(ON_POSTGRES, reason='the recording is a SQLite store')
def test_further_user_does_not_hide_the_stored_results(shell):
    shell.data.mkdir(0o700, parents=True)
    subprocess.run(['tar', '--no-same-owner', '-xpf', FIXTURE, '-C', shell.data], check=True)
    writes = 'ann:new /one', 'carol:c /each', 'bob:b /each', 'ann:a /each'
    assert [effects_of(shell, *writes) for _ in range(2)] == [1, 0]


def main():
    assert ' 0.5.0' in command('--version').stdout
    with tempfile.TemporaryDirectory() as home, tarfile.open(FIXTURE, 'w:xz') as archive:
        shell = Shell(pathlib.Path(home))
        try:
            assert effects_of(shell, 'ann:a /one', 'ann:a /each', 'bob:b /each') == 3
        finally:
            shell.stop()
        for member in ('counterfoil.db', 'keys', 'audit'):
            archive.add(shell.data / member, member, filter=without_owner)


if __name__ == '__main__':
    main()
