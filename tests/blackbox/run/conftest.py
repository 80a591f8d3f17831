import pytest

from harness.fault import find_library
from harness.remote_mcp import RemoteClient, RemoteServer
from harness.run import Run, Shell, UserProxy
from harness.upstream import Upstream


@pytest.fixture(scope='module', autouse=True)
def one_system_root(request):
    """See tests/fault/one_root.c. Files marked system_roots keep the real bundle."""
    with pytest.MonkeyPatch.context() as patch:
        if (library := find_library('one_root')) and not request.node.get_closest_marker('system_roots'):
            patch.setenv('LD_PRELOAD', str(library), prepend=' ')
        yield


@pytest.fixture(autouse=True)
def end_runs():
    """Each open run samples its processes, so hundreds of them in a file's shared shell would starve the tests."""
    Run.opened.clear()  # those of a module's fixtures stay open
    yield
    for process in Run.opened:
        if process.stdin:
            process.stdin.close()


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


@pytest.fixture
def remote():
    """A remote MCP server."""
    server = RemoteServer()
    yield server
    server.stop()


@pytest.fixture(scope='module')
def file_shell(tmp_path_factory):
    """One gateway for all tests of a file."""
    shell = Shell(tmp_path_factory.mktemp('shell'))
    yield shell
    shell.stop()


@pytest.fixture
def connect(file_shell, remote):
    """connect(*options of run, **options of the client): a client of `remote` in a new run."""
    def start(*options, **client):
        return RemoteClient(file_shell.open('--host', remote.host, *options), remote, **client).connect()
    return start
