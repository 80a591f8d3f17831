"""Tests of packaging/kubernetes. They need root, and run in a network namespace that has only loopback."""
import contextlib
import ctypes
import os
import shutil
import subprocess

import pytest

from control_plane import ControlPlane
from harness.gate import ROOT
from harness.upstream import Upstream
from node import Node

CLONE_NEWNET = 0x40000000


@pytest.fixture(scope='session', autouse=True)
def private_network():
    if ctypes.CDLL(None).unshare(CLONE_NEWNET) != 0:
        pytest.exit('cannot create a network namespace; run these tests as root', 2)
    os.environ['PATH'] += ':/usr/sbin:/sbin'
    subprocess.run(['ip', 'link', 'set', 'lo', 'up'], check=True)


@pytest.fixture
def cleanup():
    with contextlib.ExitStack() as stack:
        yield stack


@pytest.fixture
def api(cleanup):
    server = Upstream()
    cleanup.callback(server.stop)
    return server


@pytest.fixture
def cluster(api, tmp_path, cleanup):
    """Its working directory is a copy of the manifests, whose upstream is `api`."""
    directory = shutil.copytree(ROOT / 'packaging/kubernetes', tmp_path / 'cluster')
    config = directory / 'base/gate.yaml'
    before, after = config.read_text().split('https://api.example.test')
    config.write_text(before + api.url + after)
    return ControlPlane(directory, cleanup)


@pytest.fixture
def node(cluster, tmp_path, cleanup):
    return Node(cluster, tmp_path / 'node', cleanup)
