"""The worker examples, and the libraries' tasks and types. These tests run only under ../conversations/isolate."""
import shutil

import pytest

from conversations.conftest import isolated
from harness.gate import ROOT
from harness.run import Shell

__all__ = ['isolated']


@pytest.fixture
def shell(tmp_path):
    """Its home is a copy of examples/workers, where programs can import the libraries and the SDKs."""
    home = shutil.copytree(ROOT / 'examples/workers', tmp_path / 'w')
    (tmp_path / 'node_modules').symlink_to(ROOT / 'tests/interop/node_modules')
    shutil.copytree(ROOT / 'bindings/npm', home / 'node_modules/counterfoil')
    shell = Shell(home)
    shell.variables.update(PYTHONPATH=str(ROOT / 'bindings/python'), LANGSMITH_TRACING='false', DO_NOT_TRACK='1')
    yield shell
    shell.stop()
