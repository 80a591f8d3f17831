"""Tests that only the static program needs. `make test-static` runs them after the black-box suite.

COUNTERFOIL_BINARY is the static program, and COUNTERFOIL_DEBIAN the ordinary build of the same source.
"""
import pytest

from harness.fault import IS_STATIC
from harness.gate import BINARY, Gate
from harness.ports import release_all
from harness.versions import Version


@pytest.fixture(scope='session', autouse=True)
def binary():
    if not IS_STATIC:
        pytest.exit(f'{BINARY} is not a static program; run make test-static', returncode=2)


@pytest.fixture
def start_gate(tmp_path):
    gateways = []

    def start(config, **options):
        gateways.append(Gate(tmp_path / 'gateway', config=config, version=Version.BY_IDEMPOTENCY_KEY, **options))
        return gateways[-1].start()

    yield start
    for gateway in gateways:
        gateway.stop()
    release_all()
