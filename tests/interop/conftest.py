"""Tests of the gateway between real SDKs, proxies and servers. Run them with `make test-interop`.

Everything listens on loopback and is started and stopped by the tests. Effects are counted at the
upstream: in Gitea itself, or in the black-box harness's mock.
"""
import contextlib
import json

import pytest
import yaml

from harness.gate import ROOT, Gate
from harness.mcp import Host
from harness.upstream import Upstream
from sdks import Driver

pytest_plugins = ['harness.version_plugin']


@pytest.fixture(scope='session')
def driver(tmp_path_factory):
    node = Driver(tmp_path_factory.mktemp('home'))
    yield node
    node.stop()


@pytest.fixture
def host(tmp_path):
    host = Host(tmp_path)
    yield host
    host.stop()


@pytest.fixture
def upstream():
    server = Upstream()
    yield server
    server.stop()


@pytest.fixture
def start_gateway(tmp_path_factory, file_version):
    """start_gateway(config) starts a gateway that is stopped after the test."""
    with contextlib.ExitStack() as cleanup:
        def start(config):
            gateway = Gate(tmp_path_factory.mktemp('gateway'), config=config, version=file_version)
            cleanup.callback(gateway.stop)
            return gateway.start()
        yield start


@pytest.fixture
def start_example(start_gateway):
    """start_example(name, upstream) runs examples/NAME.yaml with the upstream's URL changed, and any `settings`."""
    def start(name, upstream, directory='examples', **settings):
        config = yaml.safe_load((ROOT / directory / f'{name}.yaml').read_text())
        config['upstreams']['default']['url'] = upstream.url
        return start_gateway(json.dumps(config | settings, indent=1))
    return start
