"""Business keys that release 0.5.0 stored hold for a new access token once their file names them.

To regenerate keys-0.5.0.tar.xz, whose keys protect nothing else, run from the repository root:

    COUNTERFOIL_BINARY=../released/build/counterfoil PYTHONPATH=tests/blackbox \
        python3 -m upgrade.version_1.test_business_keys
"""
import json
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

FIXTURE = pathlib.Path(__file__).parent.with_name('keys-0.5.0.tar.xz')
ACTIONS = {scope: {'route': f'POST /{scope}', 'fields': {'invoice': {'type': 'string'}}, 'unknown_fields': 'keep',
                   'unique': {'by': ['invoice'], 'scope': scope, 'for': 'forever'}} for scope in ('account', 'global')}


def pay(shell, token, *options, **settings):
    """The status of each action's write, in a new run."""
    file = shell.configure(upstreams={'default': {'url': f'http://{ORIGIN}'}}, actions=ACTIONS, **settings)
    run = shell.open(*file, '--host', ORIGIN, *options)
    statuses = [run.curl('--oauth2-bearer', token, '--json', json.dumps({'invoice': 'A', 'memo': token}),
                         f'http://{ORIGIN}/{name}')[0] for name in ACTIONS]
    run.end()
    return statuses


@pytest.mark.skipif(ON_POSTGRES, reason='the recording is a SQLite store')
def test_new_token_pays_nothing_twice(shell):
    shell.data.mkdir(0o700, parents=True)
    subprocess.run(['tar', '--no-same-owner', '-xpf', FIXTURE, '-C', shell.data], check=True)
    upstream = start_upstream()
    try:
        assert pay(shell, 'second', undeclared='record') == [409, 409]
        assert pay(shell, 'third', '--task', 'job', undeclared='record') == [201, 201]
        assert pay(shell, 'fourth', accounts={'from': 'project'}) == [201, 201]
        assert upstream.effects() == 0
    finally:
        upstream.stop()


def main():
    assert ' 0.5.0' in command('--version').stdout
    with tempfile.TemporaryDirectory() as home, tarfile.open(FIXTURE, 'w:xz') as archive:
        shell, upstream = Shell(pathlib.Path(home)), start_upstream()
        try:
            assert pay(shell, 'first', '--task', 'job') == [201, 201]
        finally:
            shell.stop()
            upstream.stop()
        for member in ('counterfoil.db', 'keys', 'audit'):
            archive.add(shell.data / member, member, filter=without_owner)


if __name__ == '__main__':
    main()
