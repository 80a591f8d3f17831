"""A keyed write whose response a run of release 0.5.0 lost is not sent again with a new access token.

To regenerate lost-0.5.0.tar.xz, whose keys protect nothing else, run from the repository root:

    COUNTERFOIL_BINARY=../released/build/counterfoil PYTHONPATH=tests/blackbox \
        python3 -m upgrade.version_1.test_lost_writes
"""
import pathlib
import subprocess
import tarfile
import tempfile

import pytest

from harness.gate import command
from harness.postgres import ON_POSTGRES
from harness.run import Shell
from harness.upstream import Hold, held
from harness.waiting import eventually

from ..keyless import ORIGIN
from ..record import without_owner
from ..scenario import start_upstream

FIXTURE = pathlib.Path(__file__).parent.with_name('lost-0.5.0.tar.xz')


def open_run(shell):
    return shell.open(*shell.configure(repeat_window='forever', tokens={'retention': 'forever'}), '--host', ORIGIN)


def pay(run, token, wait=True):
    return run.curl('--oauth2-bearer', token, '-H', 'Idempotency-Key: invoice-1', '--json', '{}',
                    f'http://{ORIGIN}/payments', wait=wait)


@pytest.mark.skipif(ON_POSTGRES, reason='the recording is a SQLite store')
def test_retry_with_a_new_token_is_not_sent(shell):
    shell.data.mkdir(0o700, parents=True)
    subprocess.run(['tar', '--no-same-owner', '-xpf', FIXTURE, '-C', shell.data], check=True)
    upstream = start_upstream()
    try:
        run = open_run(shell)
        status, _ = pay(run, 'second')
        run.end()
        assert (status, upstream.effects()) == (409, 0)
    finally:
        upstream.stop()


def lose_response(shell, upstream):
    """The write must complete: an unknown one would block its retry even without the list of lost writes."""
    run, hold = open_run(shell), Hold()
    upstream.plan('/payments', held(hold))
    client = pay(run, 'first', wait=False)
    hold.wait_entered()
    client.kill()
    client.wait()
    hold.release()
    eventually(lambda: shell.ask('op', 'list')['operations'][0]['state'] == 'completed')
    run.end()


def main():
    assert ' 0.5.0' in command('--version').stdout
    with tempfile.TemporaryDirectory() as home, tarfile.open(FIXTURE, 'w:xz') as archive:
        shell, upstream = Shell(pathlib.Path(home)), start_upstream()
        try:
            lose_response(shell, upstream)
        finally:
            shell.stop()
            upstream.stop()
        for member in ('counterfoil.db', 'keys', 'audit'):
            archive.add(shell.data / member, member, filter=without_owner)


if __name__ == '__main__':
    main()
