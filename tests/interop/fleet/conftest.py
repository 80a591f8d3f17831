"""Agents in separate network namespaces, behind HAProxy. These tests run only under ../conversations/isolate."""
import contextlib

import pytest

from conversations.conftest import isolated
from fleet.deployment import Deployment
from fleet.network import Namespace

__all__ = ['isolated']

NAMESPACES = 6


@pytest.fixture
def version():
    return 1


@pytest.fixture
def deployment(store, version, tmp_path_factory):
    with contextlib.ExitStack() as cleanup:
        namespaces = [cleanup.enter_context(contextlib.closing(Namespace())) for _ in range(NAMESPACES)]
        yield Deployment(cleanup, tmp_path_factory.mktemp('f'), namespaces, store, version)
