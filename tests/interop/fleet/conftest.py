"""Agents in separate network namespaces, behind HAProxy. These tests run only under ../conversations/isolate."""
import contextlib

import pytest
import yaml

from conversations.conftest import isolated
from fleet.deployment import Deployment
from fleet.network import Namespace
from harness.gate import ROOT

__all__ = ['isolated']

NAMESPACES = 6


@pytest.fixture
def rules():
    return yaml.safe_load((ROOT / 'examples/fleet/counterfoil.yaml').read_text())


@pytest.fixture
def deployment(store, rules, tmp_path_factory):
    with contextlib.ExitStack() as cleanup:
        namespaces = [cleanup.enter_context(contextlib.closing(Namespace())) for _ in range(NAMESPACES)]
        yield Deployment(cleanup, tmp_path_factory.mktemp('f'), namespaces, store, rules)
