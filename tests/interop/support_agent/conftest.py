"""examples/support-agent. These tests use its fixed ports, so they run one at a time under ../conversations/isolate."""
import pathlib
import shutil

import pytest

from conversations.conftest import isolated
from harness.gate import BINARY, ROOT
from harness.run import Shell
from servers import installed
from support_agent.agents import EXAMPLE, MOCKS

__all__ = ['isolated']


@pytest.fixture
def apis():
    servers = MOCKS['start']()
    yield servers
    for server in servers.values():
        server.shutdown()
        server.server_close()


@pytest.fixture
def shell(tmp_path):
    """Its home is a copy of the example."""
    home = shutil.copytree(EXAMPLE, tmp_path / 'a', ignore=shutil.ignore_patterns('node_modules'))
    (tmp_path / 'node_modules').symlink_to(ROOT / 'tests/interop/node_modules')
    (home / 'counterfoil').symlink_to(BINARY)
    shell = Shell(home)
    shell.variables.update(PATH=f'{home}:{pathlib.Path(installed("node")).parent}:{shell.variables["PATH"]}',
                           TOOL_TIMEOUT_MS='600000', DO_NOT_TRACK='1', OPENAI_AGENTS_DISABLE_TRACING='1')
    yield shell
    shell.data = next(home.glob('.local/state/counterfoil/projects/*'), shell.data)
    shell.stop()
