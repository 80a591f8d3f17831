import pytest

from harness.fleet import Proxy
from harness.run import Shell
from harness.upstream import Upstream

from .files import proxy_file


def serve_upstream():
    server = Upstream()
    yield server
    server.stop()


@pytest.fixture
def api():
    yield from serve_upstream()


@pytest.fixture
def other():
    """A server that is no upstream."""
    yield from serve_upstream()


@pytest.fixture
def shell(tmp_path):
    (tmp_path / 'home').mkdir()
    shell = Shell(tmp_path / 'home')
    yield shell
    shell.stop()


@pytest.fixture
def start(start_gate, api):
    def start_proxy(env=None, **options):
        settings = proxy_file(api, **options)
        return Proxy(start_gate(config=settings, env=env), settings)
    return start_proxy
