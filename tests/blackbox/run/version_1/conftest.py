"""Here, a run gets no file unless its test writes one."""
import pytest

from harness.remote_mcp import RemoteClient


@pytest.fixture(scope='module')
def run_settings():
    return None


@pytest.fixture
def connect(file_shell, remote):
    """connect(*options of run, **options of the client): a client of `remote` in a new run."""
    def start(*options, **client):
        return RemoteClient(file_shell.open('--host', remote.host, *options), remote, **client).connect()
    return start
