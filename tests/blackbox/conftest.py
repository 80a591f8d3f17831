"""Black-box tests: the built binary against the contract, from outside.

What they check is the promise, not the code: effects are counted at an upstream of our own
(harness/upstream.py), never taken from an answer. Nothing but Python's standard library and
pytest is needed; nginx and openssl are used where a test says so.

    python3 -m pytest tests/blackbox                   all but the soak set
    python3 -m pytest tests/blackbox -m slow           the sweeps that `make test` leaves out
    python3 -m pytest tests/blackbox -m long           the soak set alone
    python3 -m pytest tests/blackbox --long            both
    COUNTERFOIL_BINARY=/path/to/counterfoil …          another binary; by default that of build/
    COUNTERFOIL_STORE=postgresql …                     on a scratch PostgreSQL server instead of SQLite
    COUNTERFOIL_KEEP=1 …                               print each gate's log at its end, and keep its files

How it is put together:

- `upstream` is a raw HTTP/1.1 server with no idempotency, one for each file. Each request it
  has read is an effect. A test plans what happens to the requests of its own path:
  `upstream.plan(path, drop(), answer(201))`, and counts with `upstream.effects(path)`.
- `gate` is one running gate for each file, in front of that upstream, without a
  configuration file, or with the one that the file's `config_of_file` gives. A test that needs its own starts it with `start_gate(upstream, config(…))`.
  A test that makes the file's gate die fails, and the next one gets a new gate.
- `path`, `token`, `account` are fresh for each test, so that tests of one file share a gate
  without meeting each other.
- `gate.request()` is one request on one connection; `gate.connect()` gives the connection
  itself, for exact bytes, pipelining, trickling and going away.
- Every gate is searched at its end: no token and no credential it was shown may be in its
  log, and no sanitizer may have reported anything.

Configuration files are written from `config(upstream, section={…})` of harness/gate.py. A test's first line says what it shows.
Some folders run on both versions of that file (harness/versions.py).
A test waits with `eventually` (harness/waiting.py), and reaches a deadline with `clock` (harness/clock.py).
"""
import itertools
import os
import re
import shutil
import sqlite3

import pytest

from harness.background import end_gateways_below
from harness.caller import Caller
from harness.certs import Certificates
from harness.clock import Clock, RealClock
from harness.fault import IS_STATIC, Machine, preload
from harness.gate import BINARY, Gate
from harness.nginx import Nginx
from harness.ports import release_all
from harness.postgres import ON_POSTGRES, drop_databases
from harness.sandbox import Sandbox
from harness.sqlite_only import skip_reason
from harness.upstream import Upstream
from harness.versions import Attempts

pytest_plugins = ['harness.version_plugin']
numbers = itertools.count(1)
# Workers take whole files in order. These directories wait the most, so they run beside the unit tests.
START_FIRST = ('approvals/', 'contract/', 'outage/', 'upgrade/')
# Here a test's cases are pages and examples, and none stands for another.
EVERY_CASE = 'docs/'
CA_VARIABLE = re.compile(r'(SSL_CERT_(FILE|DIR)|_CA_(BUNDLE|CERTS|FILE)|_CAINFO|_CAFILE|_CERT)$', re.IGNORECASE)


def pytest_addoption(parser):
    parser.addoption('--long', action='store_true', help='run the soak tests too')


def pytest_runtest_setup(item):
    if ON_POSTGRES and (reason := skip_reason(item.nodeid)):
        pytest.skip(reason)


@pytest.fixture(autouse=ON_POSTGRES)
def skip_at_sqlite_file(monkeypatch):
    def connect(file, *arguments, real=sqlite3.connect, **options):
        if 'counterfoil.db' in str(file):
            pytest.skip("opens the gateway's SQLite file")
        return real(file, *arguments, **options)
    monkeypatch.setattr(sqlite3, 'connect', connect)
    for method in ('arm', 'keep_synced'):
        monkeypatch.setattr(Machine, method, lambda *_, **__: pytest.skip('injects disk faults under SQLite'))
    monkeypatch.setattr(Machine, 'clock_ms', Machine.clock_ms.setter(
        lambda *_: pytest.skip("steps the gateway's clock, but stored times follow the database's")))


def pytest_collection_modifyitems(config, items):
    items.sort(key=lambda item: not item.nodeid.startswith(START_FIRST))
    for item in items:
        if item.nodeid.startswith(EVERY_CASE):
            item.add_marker('every_case')
    if config.getoption('--long') or config.getoption('-m'):
        return
    long = [item for item in items if item.get_closest_marker('long')]
    if long:
        config.hook.pytest_deselected(items=long)
        items[:] = [item for item in items if item not in long]


@pytest.fixture(scope='session', autouse=True)
def binary():
    if not BINARY.is_file():
        pytest.exit(f'{BINARY} is not there: build it, or name it in COUNTERFOIL_BINARY', returncode=2)
    return BINARY


@pytest.fixture(scope='session', autouse=True)
def temporary_files(request, tmp_path_factory):
    """Pytest would keep the data directories of the last three runs. Keep them only after a failure."""
    def remove():
        end_gateways_below(tmp_path_factory.getbasetemp())
        if not request.session.testsfailed and not os.environ.get('COUNTERFOIL_KEEP'):
            shutil.rmtree(tmp_path_factory.getbasetemp(), ignore_errors=True)

    # A parallel worker can tear its fixtures down and then receive more tests.
    request.config.add_cleanup(remove)


@pytest.fixture(scope='session', autouse=True)
def without_the_machines_ca_variables():
    """No test needs these roots, and every wrapper and run would read each of their files."""
    for name in list(filter(CA_VARIABLE.search, os.environ)):
        del os.environ[name]


@pytest.fixture(scope='module', autouse=True)
def reserved_ports():
    yield
    release_all()


@pytest.fixture(scope='module', autouse=True)
def scratch_databases(tmp_path_factory):
    yield
    if ON_POSTGRES:  # a gateway without its database would keep reconnecting, and slow down later tests
        end_gateways_below(tmp_path_factory.getbasetemp())
    drop_databases()


@pytest.fixture(scope='module')
def inspectable():
    """Lets tests without privileges read /proc/PID of the gateways that this file starts from now on."""
    with pytest.MonkeyPatch.context() as patch:
        for name, value in preload('inspectable').items():
            patch.setenv(name, value)
        yield


@pytest.fixture(autouse=IS_STATIC)
def faults_were_injected():
    """Fails a test that started the plain static binary where it meant the one with the fault library."""
    Machine.in_use.clear()
    yield
    assert all(machine.starts for machine in Machine.in_use), 'start the binary that harness.gate.program() names'


@pytest.fixture(scope='session')
def certs(tmp_path_factory):
    return Certificates(tmp_path_factory.mktemp('certs'))


@pytest.fixture(scope='module')
def upstream(file_version):
    """A new one for each version, because some tests count effects at a fixed path."""
    server = Upstream()
    yield server
    server.stop()


@pytest.fixture
def sandbox():
    """The practice API, for one test."""
    server = Sandbox()
    yield server
    server.stop()


@pytest.fixture(scope='module')
def nginx(tmp_path_factory):
    """It has its own upstream, so that a request it forwards late is not counted against the gateway."""
    upstream = Upstream()
    server = Nginx(tmp_path_factory.mktemp('nginx'), upstream)
    yield server
    server.stop()
    upstream.stop()


@pytest.fixture(scope='module')
def config_of_file():
    """The configuration of the file's gate. None: it has no file. Test files may have their own."""
    return None


@pytest.fixture(scope='module')
def gates_of_file(upstream, tmp_path_factory, config_of_file, file_version):
    """The file's gate, and those that replaced it after a test had ended it."""
    gates = []

    def current():
        if not gates or not gates[-1].is_running:
            address = None if config_of_file else upstream
            gates.append(Gate(tmp_path_factory.mktemp('gate'), address, config_of_file, version=file_version).start())
        return gates[-1]

    yield current
    for each in gates:
        finish(each)


@pytest.fixture
def gate(gates_of_file):
    running = gates_of_file()
    yield running
    assert running.is_running, f'this test ended the gate: {running.tail()}'


@pytest.fixture
def start_gate(tmp_path, file_version):
    """start_gate(upstream, config=None, …): a gate of this test alone, started."""
    gates, attempts = [], Attempts()

    def start(upstream=None, config=None, launch_only=False, **options):
        # With a file, the upstream stands in it.
        address = None if config is not None else upstream
        one = Gate(tmp_path / f'gate{len(gates)}', address, config, version=file_version, attempts=attempts, **options)
        gates.append(one)
        return one.launch() if launch_only else one.start()

    yield start
    for each in gates:
        finish(each)


@pytest.fixture
def clock(tmp_path_factory):
    """Give it to start_gate(env=clock.env) or host.use(clock), then advance or pause it."""
    return RealClock() if IS_STATIC else Clock(tmp_path_factory.mktemp('clock'))


def finish(gate):
    gate.stop()
    if os.environ.get('COUNTERFOIL_KEEP'):
        print('\n'.join(gate.log))


@pytest.fixture
def number():
    return next(numbers)


@pytest.fixture
def path(number):
    return f'/v1/things-{number}'


@pytest.fixture
def caller(tmp_path):
    """`counterfoil call` with a journal of this test's own."""
    return Caller(tmp_path / 'agent')


@pytest.fixture
def url(gate, path):
    """This test's path, through the file's gate."""
    return f'http://127.0.0.1:{gate.port}{path}'


@pytest.fixture
def bare(upstream, path):
    """The same at the service itself, without a gate."""
    return f'http://127.0.0.1:{upstream.port}{path}'


@pytest.fixture
def token(number):
    return f'token-of-test-{number}-{os.urandom(4).hex()}'


@pytest.fixture
def account(number):
    return f'Bearer account-of-test-{number}-{os.urandom(4).hex()}'
