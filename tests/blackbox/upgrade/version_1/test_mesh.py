"""Writes that release 0.5.0 stored with all of X-Forwarded-Client-Cert still replay for that certificate.

To regenerate mesh-0.5.0.tar.xz, whose keys protect nothing else, run from the repository root:

    COUNTERFOIL_BINARY=../released/build/counterfoil PYTHONPATH=tests/blackbox \
        python3 -m upgrade.version_1.test_mesh
"""
import contextlib
import pathlib
import subprocess
import tarfile
import tempfile

import pytest

from harness.gate import Gate, command, config
from harness.keyless import Keyless, assert_ran, assert_replayed, assert_stopped
from harness.postgres import ON_POSTGRES

from ..record import without_owner
from ..scenario import start_upstream

FIXTURE = pathlib.Path(__file__).parent.with_name('mesh-0.5.0.tar.xz')
KEY = {'Idempotency-Key': 'order-1'}


def caller(name):
    return {'X-Forwarded-Client-Cert': f'By=spiffe://mesh/gateway;Hash=1f;Subject="";URI=spiffe://mesh/{name}'}


@contextlib.contextmanager
def serving(home):
    upstream = start_upstream()
    gate = Gate(home, config=config(upstream, without_token='generate', repeat_window='forever',
                                    tokens={'retention': 'forever'}))
    try:
        yield Keyless(gate.start(), upstream, 'Bearer a', '/orders')
    finally:
        gate.stop()
        upstream.stop()


@pytest.mark.skipif(ON_POSTGRES, reason='the recording is a SQLite store')
def test_stored_writes_replay(tmp_path):
    (tmp_path / 'data').mkdir(0o700)
    subprocess.run(['tar', '--no-same-owner', '-xpf', FIXTURE, '-C', tmp_path / 'data'], check=True)
    with serving(tmp_path) as client:
        assert_replayed(client.write(headers=caller('billing'), name='lost'))
        assert_replayed(client.write(headers=caller('billing') | KEY))
        assert_stopped(client.write(headers=caller('other') | KEY), 'credential-changed')
        assert client.effects == 0


def main():
    assert ' 0.5.0' in command('--version').stdout
    with tempfile.TemporaryDirectory() as home, tarfile.open(FIXTURE, 'w:xz') as archive:
        with serving(home) as client:
            assert_ran(client.write(headers=caller('billing') | KEY))
            client.lose(headers=caller('billing'), name='lost')
        for member in ('counterfoil.db', 'keys', 'audit'):
            archive.add(client.gate.data / member, member, filter=without_owner)


if __name__ == '__main__':
    main()
