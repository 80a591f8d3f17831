"""Tests of the files that `make release` builds. Start them with `make test-release`, which runs them in ./isolate."""
import functools
import http.server
import os
import shutil
import threading

import pytest

from artefacts import ARCHES, NATIVE
from harness.certs import Certificates
from harness.upstream import Upstream
from machine import HOST, WORK, Machine

pytest.register_assert_rewrite('launching', 'protection')


@pytest.fixture(scope='session', autouse=True)
def without_root():
    assert os.geteuid() != 0, 'run these tests with make test-release'


@pytest.fixture(params=ARCHES)
def arch(request):
    return request.param


@pytest.fixture(scope='session')
def certs(tmp_path_factory):
    return Certificates(tmp_path_factory.mktemp('certs'), HOST)


@pytest.fixture
def upstream(certs):
    server = Upstream(tls=certs.server())
    yield server
    server.stop()


@pytest.fixture
def new_machine(request, tmp_path, certs):
    machines = []

    def create(root, env, **options):
        machines.append(Machine(tmp_path, root, certs.ca, env, **options))
        if 'arch' in request.fixturenames and request.getfixturevalue('arch') != NATIVE:
            shutil.copy(certs.ca, machines[-1].bundle)  # emulated, OpenSSL takes many seconds to load all roots
        return machines[-1]

    yield create
    for machine in machines:
        machine.close()
    shutil.rmtree(tmp_path, ignore_errors=True)  # /tmp is in memory


@pytest.fixture
def debian(new_machine):
    machine = new_machine(WORK / 'debian', {'PATH': '/usr/bin'})
    assert machine.sh('cat /etc/debian_version').startswith('13.')
    return machine


@pytest.fixture
def index(tmp_path):
    """A web server for the files in its `directory`. It lists the paths that were `asked` for."""
    class Handler(http.server.SimpleHTTPRequestHandler):
        def log_request(self, *_):
            server.asked.append(self.path)

    with http.server.ThreadingHTTPServer(
            ('127.0.0.1', 0), functools.partial(Handler, directory=tmp_path / 'index')) as server:
        server.asked, server.directory, server.url = [], tmp_path / 'index', f'http://127.0.0.1:{server.server_port}'
        threading.Thread(target=server.serve_forever, args=[0.05]).start()
        yield server
        server.shutdown()


@pytest.fixture
def workstation(debian, index):
    """Debian 13 with Node.js, Python and uv. `index` takes the place of the public registries."""
    debian.mount(WORK / 'tools', '/opt/tools')
    debian.env.update(
        PATH=f'{debian.home}/.local/bin:/opt/tools/bin:/usr/bin',
        npm_config_registry=index.url, npm_config_prefix=f'{debian.home}/.local', npm_config_ignore_scripts='true',
        npm_config_update_notifier='false', npm_config_audit='false', npm_config_fund='false',
        PIP_INDEX_URL=index.url, PIP_DISABLE_PIP_VERSION_CHECK='1',
        UV_DEFAULT_INDEX=index.url, UV_PYTHON_DOWNLOADS='never')
    return debian
