import pytest

from harness.mcp import Host

from .user import User


@pytest.fixture
def host(tmp_path):
    host = Host(tmp_path)
    yield host
    host.stop()


@pytest.fixture
def client(host):
    return host.wrap()


@pytest.fixture
def user(tmp_path):
    user = User(tmp_path)
    yield user
    for token in tmp_path.rglob('admin-token'):
        user.run('stop', '--data', token.parent)
