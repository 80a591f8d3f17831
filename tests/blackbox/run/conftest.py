import uuid

import pytest

from harness.fault import find_library
from harness.remote_mcp import RemoteClient, RemoteServer
from harness.run import Run, Shell, UserProxy
from harness.upstream import Upstream

from .files import tracker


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


@pytest.fixture(scope='module')
def run_settings(request):
    """For the runs that name no file. A module can set its own in SETTINGS."""
    return getattr(request.module, 'SETTINGS', {})


@pytest.fixture
def shell(tmp_path, certs, run_settings):
    """The user already trusts the test CA."""
    shell = Shell(tmp_path, run_settings)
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
def file_shell(tmp_path_factory, run_settings):
    """One gateway for all tests of a file."""
    shell = Shell(tmp_path_factory.mktemp('shell'), run_settings)
    yield shell
    shell.stop()


@pytest.fixture
def connect(file_shell, remote):
    """connect(**options of the client): a client of `remote` in a new run, which declares its tool create_issue.

    Each test has its own file, because the gateway is shared and the server's address is new.
    """
    name = uuid.uuid4().hex

    def start(settings=(), **client):
        path = client.get('path', '/mcp').partition('?')[0]
        options = tracker(file_shell, remote, **{'path': path, 'name': name, **dict(settings)})
        return RemoteClient(file_shell.open(*options), remote, **client).connect()
    return start
