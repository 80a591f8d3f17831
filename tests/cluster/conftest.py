"""Tests of several gateways on one PostgreSQL database. Effects are counted at the upstream."""
import concurrent.futures
import shutil

import pytest

from gateways import Cluster
from harness.ports import reserve
from harness.postgres import TOOL, Server, run, shared_server
from harness.upstream import Upstream
from harness.waiting import eventually

pytest_plugins = ['harness.version_plugin']


@pytest.fixture
def upstream():
    server = Upstream()
    yield server
    server.stop()


@pytest.fixture
def server():
    return shared_server()


@pytest.fixture
def own_server():
    server = Server()
    try:
        yield server.start()
    finally:
        server.remove()


@pytest.fixture
def cluster(server, upstream, tmp_path, file_version):
    cluster = Cluster(tmp_path, server.create(), upstream, file_version)
    yield cluster
    cluster.stop()
    server.drop(cluster.url)


@pytest.fixture
def pair(cluster):
    """pair(**settings) starts two gateways. The first is the leader."""
    def start(**settings):
        cluster.settings.update(settings)
        return cluster.start(), cluster.start()
    return start


@pytest.fixture
def background():
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        yield pool.submit


@pytest.fixture
def standby(own_server):
    """An asynchronous streaming replica of own_server."""
    replica = Server()
    try:
        shutil.chown(replica.directory, own_server.directory.stat().st_uid)
        replica.write('password', own_server.password)
        replica.write('port', str(reserve()))
        run(TOOL, 'exec', 'pg_basebackup', '-R', '--no-sync', '--checkpoint=fast', '-D', replica.directory / 'data',
            '-d', own_server.url.replace('//counterfoil', '//postgres'))
        replica.start()
        eventually(lambda: own_server.tool('sql', 'SELECT state FROM pg_stat_replication') == 'streaming')
        yield replica
    finally:
        replica.remove()
