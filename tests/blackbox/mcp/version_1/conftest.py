import pytest


@pytest.fixture
def client(host):
    return host.connect()
