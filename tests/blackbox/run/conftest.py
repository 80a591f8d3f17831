import pytest

from harness.run import Shell, UserProxy
from harness.upstream import Upstream


@pytest.fixture
def shell(tmp_path, certs):
    """The user already trusts the test CA."""
    shell = Shell(tmp_path)
    shell.variables['SSL_CERT_FILE'] = str(certs.ca)
    yield shell
    shell.stop()


@pytest.fixture
def api(certs):
    """An HTTPS server, as localhost and as 127.0.0.1."""
    server = Upstream(tls=certs.server())
    yield server
    server.stop()


@pytest.fixture
def plain():
    server = Upstream()
    yield server
    server.stop()


@pytest.fixture
def user_proxy():
    proxy = UserProxy()
    yield proxy
    proxy.stop()
