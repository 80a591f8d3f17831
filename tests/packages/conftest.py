"""Tests of what is distributed. They install the Debian package on this machine and purge it again."""
import pathlib

import pytest

import harness.gate
from commands import AS_ROOT, run
from harness.upstream import Upstream

PROGRAM = pathlib.Path('/usr/bin/counterfoil')


@pytest.fixture(scope='session')
def package():
    [path] = (harness.gate.ROOT / 'build-deb').glob('counterfoil_*.deb')
    return path


@pytest.fixture(scope='session')
def installed(package):
    if PROGRAM.exists() or pathlib.Path('/etc/counterfoil').exists():
        pytest.exit('Counterfoil is installed here and these tests would purge it; use another machine', 2)
    try:
        run(*AS_ROOT, 'dpkg', '--install', package)
        harness.gate.BINARY = PROGRAM
        yield
    finally:
        run(*AS_ROOT, 'dpkg', '--purge', 'counterfoil')
    assert not PROGRAM.exists()


@pytest.fixture
def upstream():
    server = Upstream()
    yield server
    server.stop()


@pytest.fixture
def gate(installed, upstream, tmp_path):
    """The installed program on its default configuration, but without API keys, outside the checkout."""
    config = tmp_path / 'packaged.yaml'
    config.write_text(pathlib.Path('/etc/counterfoil/gate.yaml').read_text() + 'accounts: {from: credential}\n')
    gateway = harness.gate.Gate(tmp_path / 'gateway', upstream, options=['--config', str(config)])
    yield gateway.start()
    gateway.stop()
