"""Unchanged Python clients under `counterfoil run`, on the oldest and the newest Python and in a virtual environment.

The named host and the other host are one server, so they share their address.
"""
import concurrent.futures
import contextlib
import socket
import ssl
import subprocess

import pytest

from declared import passing, protecting, recording
from harness.certs import Certificates
from harness.gate import ROOT
from harness.ports import reserve
from harness.run import Shell, UserProxy
from harness.upstream import Upstream
from line_client import CLIENTS, SECONDS, LineClient, in_parallel

OLDEST, NEWEST = (ROOT / 'build-interop' / f'python-{version}' / 'bin' / 'python' for version in ('3.9', '3.15'))
TOOLS = ROOT / 'build-interop' / 'python-tools' / 'bin'
USUAL = ['http_client', 'urllib3', 'requests', 'httpx', 'httpx_without_variables', 'httpx_async', 'aiohttp', 'boto3',
         'stripe']
# The named host, the other host and the clients.
SETUPS = {
    'oldest': ('localhost', '127.0.0.1', [*USUAL, 'aiohttp_on_uvloop', 'httpx_on_uvloop', 'pyopenssl']),
    'newest': ('localhost', '127.0.0.1', [*USUAL, 'truststore']),
    'venv': ('127.0.0.1', 'localhost', [*USUAL, 'aiohttp_on_uvloop', 'pyopenssl']),
}


class Setup:
    """One direct process and one under a run, which take the clients in turn."""

    def __init__(self, name, home, certs, cleanup):
        self.named, self.other, clients = SETUPS[name]
        self.api, self.closed_port, shell = Upstream(tls=certs.server()), reserve(), Shell(home)
        self.other_api, worker = Upstream(tls=certs.server()), concurrent.futures.ThreadPoolExecutor(1)
        for stop in (self.api.stop, self.other_api.stop, shell.stop, lambda: worker.shutdown(cancel_futures=True)):
            cleanup.callback(stop)
        shell.variables.update(SSL_CERT_FILE=str(certs.ca), AWS_EC2_METADATA_DISABLED='true')
        python = NEWEST if name == 'newest' else OLDEST
        if name == 'venv':
            subprocess.run([python, '-m', 'venv', '--without-pip', '--system-site-packages', home / 'venv'], check=True)
            python = home / 'venv' / 'bin' / 'python'
        command = [python, CLIENTS / 'writer.py', certs.ca]
        self.direct = LineClient(shell, command)
        self.protected = LineClient(shell, command, protecting(shell, f'https://{self.named}:{self.api.port}'))
        self.results = {client: worker.submit(self.compare, client) for client in clients}
        self.replayed = worker.submit(self.protected.end)

    def compare(self, client):
        origin, suffix = f'https://{self.named}:{self.api.port}', '/v1/refunds' if client == 'stripe' else ''
        effects = in_parallel(
            lambda: self.direct.time_out_and_retry(client, self.api, origin, f'/direct/{client}', suffix),
            lambda: self.protected.time_out_and_retry(client, self.api, origin, f'/run/{client}', suffix))
        outcome = self.protected.write(client, f'https://{self.other}:{self.other_api.port}/other/{client}')
        # Stripe's SDK reports only that it will retry.
        errors = [each.write(client, f'https://{self.other}:{self.closed_port}/').partition('(')[0]
                  for each in (self.direct, self.protected) if client != 'stripe']
        return *effects, outcome, self.other_api.seen(f'/other/{client}{suffix}'), errors


@pytest.fixture(scope='module')
def setups(tmp_path_factory):
    """All of them work at once."""
    certs = Certificates(tmp_path_factory.mktemp('certs'))
    with contextlib.ExitStack() as cleanup:
        yield {name: Setup(name, tmp_path_factory.mktemp(name), certs, cleanup) for name in SETUPS}


@pytest.mark.parametrize('setup, client', [(name, client) for name in SETUPS for client in SETUPS[name][2]])
def test_retry_makes_one_effect(setups, setup, client):
    """A direct run makes two. The other host is reached without the gateway, and its closed port fails as usual."""
    direct, protected, outcome, other, errors = setups[setup].results[client].result(2 * SECONDS)
    assert (direct, protected) == (2, 1)
    assert 'obj_' in outcome and [seen.get('Via') for seen in other] == [None]
    assert errors[:1] == errors[1:]


@pytest.mark.parametrize('setup', SETUPS)
def test_every_retry_was_replayed(setups, setup):
    """The program also exits normally and prints nothing."""
    assert setups[setup].replayed.result(2 * SECONDS) >= len(SETUPS[setup][2])


@pytest.mark.parametrize('is_tls', [False, True])
def test_a_chunked_body_of_debians_requests(tmp_path, is_tls):
    """That version bypasses its own proxy support for such a body. The write arrives, and its repeat is replayed."""
    certs = Certificates(tmp_path / 'certs')
    script = 'import requests, sys\nfor _ in "12": print(requests.post(sys.argv[1], iter([b"a", b"b"])).status_code)'
    with contextlib.ExitStack() as cleanup:
        shell, api = Shell(tmp_path), Upstream(tls=certs.server() if is_tls else None)
        for each in (shell, api):
            cleanup.callback(each.stop)
        options = shell.configure(version=2, upstreams={'default': {'url': api.url}}, actions={
            'notes': {'route': 'POST /notes', 'unique': {'per': 'content', 'for': '1h'}}})
        ran = shell.under(options, ('/usr/bin/python3', '-c', script, api.url + '/notes'), {'SSL_CERT_FILE': certs.ca},
                          seconds=SECONDS)
        assert (ran.stdout.split(), api.effects('/notes')) == (['201', '201'], 1), ran.stderr


def test_ca_variables_do_not_override_a_clients_own_roots(tmp_path):
    """requests, pip and boto3 prefer their variables to `Session.verify`, pip.conf and the AWS configuration file."""
    own, usual = Certificates(tmp_path / 'own'), Certificates(tmp_path / 'usual')
    (tmp_path / 'pip.conf').write_text(f'[global]\ncert = {own.ca}\n')
    (tmp_path / 'aws.conf').write_text(f'[default]\nca_bundle = {own.ca}\n')
    env = {'PIP_CONFIG_FILE': tmp_path / 'pip.conf', 'AWS_CONFIG_FILE': tmp_path / 'aws.conf',
           'SSL_CERT_FILE': usual.ca, 'AWS_EC2_METADATA_DISABLED': 'true'}
    with contextlib.ExitStack() as cleanup:
        shell, api, other = Shell(tmp_path), Upstream(tls=own.server()), Upstream(tls=usual.server())
        for each in (shell, api, other):
            cleanup.callback(each.stop)
        ran = shell.under(recording(shell, 'api.invalid'),
                          (OLDEST, CLIENTS / 'own_roots.py', own.ca, api.url, other.url), env, seconds=SECONDS)
        assert ran.stdout.split() == ['trusted'] * 4 + ['rejected'] * 2, ran.stderr
        assert (len(api.seen()), len(other.seen())) == (4, 0)


@pytest.fixture
def keep():
    """Stops its argument after the test."""
    with contextlib.ExitStack() as cleanup:
        yield lambda part: cleanup.callback(part.stop) and part


def second_address(api):
    """Moves an upstream that is not listening yet to 127.0.0.2."""
    api.listener.close()
    api.listener = socket.create_server(('127.0.0.2', api.port))


@pytest.mark.parametrize('has_proxy', [False, True])
@pytest.mark.parametrize('group, clients', [('gevent', 3), ('pycurl', 1), ('loops', 7), ('eventlet', 3),
                                            ('twisted', 1), ('workers', 3)])
def test_protected_without_seeing_the_proxy_variables(tmp_path, keep, group, clients, has_proxy):
    """On unusual ports of a host that is named without one."""
    certs, shell = Certificates(tmp_path / 'certs'), keep(Shell(tmp_path))
    api, plain = keep(Upstream(tls=certs.server())), keep(Upstream())
    env = dict.fromkeys(('SSL_CERT_FILE', 'REQUESTS_CA_BUNDLE', 'CURL_CA_BUNDLE', 'HTTPLIB2_CA_CERTS'), certs.ca)
    if has_proxy:
        env['http_proxy'] = env['https_proxy'] = keep(UserProxy()).url.replace('127.0.0.1', 'localhost')
    urls = f'https://localhost:{api.port}', f'http://localhost:{plain.port}'
    ran = shell.under(passing(shell, 'localhost'), (TOOLS / 'python', CLIENTS / 'loops.py', group, *urls), env,
                      seconds=SECONDS)
    assert ran.returncode == 0 and 'directly' not in ran.stderr, ran.stderr
    assert [bool(seen.get('Via')) for seen in api.seen() + plain.seen()] == [True] * 2 * clients, ran.stderr


@pytest.mark.parametrize('setting, reason', [
    ('roots', 'cannot verify'), ('address', None), ('unverified', 'cannot verify'), ('proxy', 'cannot verify'),
    ('certificate', 'has a client certificate')])
def test_client_with_its_own_settings_reaches_its_server(tmp_path, keep, setting, reason):
    """It is either protected, or reported with the reason."""
    certs, shell = Certificates(tmp_path / 'certs'), keep(Shell(tmp_path))
    api = keep(Upstream(tls=certs.server(), listening=False))
    env = {'ROOTS': '' if setting == 'unverified' else certs.ca,
           'SSL_CERT_FILE': certs.other_certificate if reason == 'cannot verify' else certs.ca}
    if setting == 'certificate':
        api.tls.verify_mode = ssl.CERT_REQUIRED
        api.tls.load_verify_locations(certs.ca)
        env.update(CERTIFICATE=certs.certificate, KEY=certs.key)
    elif setting == 'address':
        second_address(api)
        env['ADDRESS'] = '127.0.0.2'
    elif setting == 'proxy':
        env['https_proxy'] = keep(UserProxy()).url
    api.listen()
    command = TOOLS / 'python', CLIENTS / 'loops.py', 'own', f'https://localhost:{api.port}'
    ran = shell.under(passing(shell, 'localhost'), command, env, seconds=SECONDS)
    assert ran.returncode == 0 and (reason in ran.stderr if reason else 'directly' not in ran.stderr), ran.stderr
    assert [bool(seen.get('Via')) for seen in api.seen()] == [not reason] * 8, ran.stderr


def test_run_without_hosts_lists_an_address_that_needs_no_resolver(tmp_path, keep):
    api, shell = keep(Upstream()), keep(Shell(tmp_path))
    script = f"import asyncio, loops; asyncio.run(loops.post_httpx('http://127.0.0.1:{api.port}', False))"
    ran = shell.under(recording(shell), (TOOLS / 'python', '-Bc', script), {'PYTHONPATH': CLIENTS}, seconds=SECONDS)
    assert ran.returncode == 0 and f'  127.0.0.1:{api.port}\n' in ran.stderr


def compare(shell, host, script, **env):
    """Returns the output, which is the same directly and under a run."""
    command = 'sh', '-c', 'exec 2>&1; ' + script
    env.update(PATH=f'{TOOLS}:{shell.variables["PATH"]}', PYTEST_DISABLE_PLUGIN_AUTOLOAD='1')
    direct = subprocess.run(command, cwd=shell.home, env={**shell.variables, **env}, capture_output=True, text=True,
                            timeout=SECONDS)
    ran = shell.under(passing(shell, host), command, env, seconds=SECONDS)
    assert (ran.returncode, ran.stdout) == (direct.returncode, direct.stdout)
    return ran.stdout


@pytest.mark.parametrize('script', [
    'coverage run test_job.py; coverage report',
    'COVERAGE_PROCESS_START=.coveragerc python test_job.py; coverage report',
    'pytest -qq -p pytest_cov --cov'])
def test_hook_does_not_appear_in_coverage(tmp_path, keep, script):
    """Even if the measurement starts before the hook."""
    (tmp_path / '.coveragerc').write_text('[run]\nbranch = true\n')
    (tmp_path / 'test_job.py').write_text('import ssl, subprocess\ndef test(): subprocess.run("true")\ntest()\n')
    assert '100%' in compare(keep(Shell(tmp_path)), 'localhost', script).partition('TOTAL')[2]


@pytest.mark.parametrize('option', ['--allow-hosts=127.0.0.1', '--disable-socket'])
def test_pytest_socket_blocks_a_write_to_a_named_host(tmp_path, keep, option):
    api = keep(Upstream(listening=False))
    second_address(api)
    api.listen()
    (tmp_path / 'test_job.py').write_text(f"""import requests, urllib.request
def test_requests(): requests.post('http://127.0.0.2:{api.port}/')
def test_urllib(): urllib.request.urlopen('http://127.0.0.2:{api.port}/', b'')""")
    output = compare(keep(Shell(tmp_path)), '127.0.0.2', f'pytest -qq --tb=no -p pytest_socket {option}')
    assert output.count('pytest_socket.Socket') == 2 and not api.connections


@pytest.mark.parametrize('launcher, module', [('opentelemetry-instrument', 'opentelemetry'),
                                              ('ddtrace-run', 'ddtrace')])
def test_tracing_agent_works_beside_the_hook(tmp_path, keep, launcher, module):
    api = keep(Upstream())
    (tmp_path / 'job.py').write_text(f"""import http.client, os, sys
connection = http.client.HTTPConnection('localhost', {api.port})
connection.request('POST', '/job')
print(connection.getresponse().status, '{module}' in sys.modules, os.environ['PYTHONPATH'])""")
    quiet = dict.fromkeys(('DD_TRACE_ENABLED', 'DD_INSTRUMENTATION_TELEMETRY_ENABLED',
                           'DD_REMOTE_CONFIGURATION_ENABLED'), 'false')
    output = compare(keep(Shell(tmp_path)), 'localhost', f'{launcher} python job.py', DD_TRACE_AGENT_URL=api.url,
                     DD_DOGSTATSD_URL=f'udp://127.0.0.1:{api.port}', **quiet)
    assert '201 True' in output and [bool(seen.get('Via')) for seen in api.seen('/job')] == [False, True]


def test_a_sessions_proxy_does_not_get_the_named_host(tmp_path, keep):
    """requests prefers the proxy variables to it, but not to the proxy of a single request. That one is reported."""
    shell, api, proxy = keep(Shell(tmp_path)), keep(Upstream()), keep(UserProxy())
    ran = shell.under(passing(shell, 'localhost'), ('/usr/bin/python3', '-c', f"""import requests
session = requests.Session()
session.proxies = dict(http='{proxy.url}')
session.post('http://localhost:{api.port}/session')
session.post('{api.url}/other')
session.post('http://localhost:{api.port}/request', proxies=session.proxies)"""), seconds=SECONDS)
    assert [bool(seen.get('Via')) for seen in api.seen()] == [True, False, False], ran.stderr
    assert 'chose its own proxy' in ran.stderr
