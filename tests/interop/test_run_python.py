"""Unchanged Python clients under `counterfoil run`, on the oldest and the newest Python and in a virtual environment.

The named host and the other host are one server, so they share their address.
"""
import concurrent.futures
import contextlib
import subprocess

import pytest

from harness.certs import Certificates
from harness.gate import ROOT
from harness.ports import reserve
from harness.run import Shell
from harness.upstream import Upstream
from line_client import CLIENTS, SECONDS, LineClient, in_parallel

OLDEST, NEWEST = (ROOT / 'build-interop' / f'python-{version}' / 'bin' / 'python' for version in ('3.9', '3.15'))
USUAL = ['http_client', 'urllib3', 'requests', 'httpx', 'httpx_without_variables', 'httpx_async', 'aiohttp', 'boto3',
         'stripe']
# The option's value, the named host, the other host and the clients.
SETUPS = {
    'oldest': ('localhost:{port}', 'localhost', '127.0.0.1',
               [*USUAL, 'aiohttp_on_uvloop', 'httpx_on_uvloop', 'pyopenssl']),
    'newest': ('localhost', 'localhost', '127.0.0.1', [*USUAL, 'truststore']),
    'venv': ('127.0.0.1', '127.0.0.1', 'localhost', [*USUAL, 'aiohttp_on_uvloop', 'pyopenssl']),
}


class Setup:
    """One direct process and one under a run, which take the clients in turn."""

    def __init__(self, name, home, certs, cleanup):
        option, self.named, self.other, clients = SETUPS[name]
        self.api, self.closed_port, shell = Upstream(tls=certs.server()), reserve(), Shell(home)
        worker = concurrent.futures.ThreadPoolExecutor(1)
        for stop in (self.api.stop, shell.stop, lambda: worker.shutdown(wait=False, cancel_futures=True)):
            cleanup.callback(stop)
        shell.variables.update(SSL_CERT_FILE=str(certs.ca), AWS_EC2_METADATA_DISABLED='true')
        python = NEWEST if name == 'newest' else OLDEST
        if name == 'venv':
            subprocess.run([python, '-m', 'venv', '--without-pip', '--system-site-packages', home / 'venv'], check=True)
            python = home / 'venv' / 'bin' / 'python'
        command = [python, CLIENTS / 'writer.py', certs.ca]
        self.direct = LineClient(shell, command)
        self.protected = LineClient(shell, command, ('--host', option.format(port=self.api.port)))
        self.results = {client: worker.submit(self.compare, client) for client in clients}
        self.replayed = worker.submit(self.protected.end)

    def compare(self, client):
        origin, suffix = f'https://{self.named}:{self.api.port}', '/v1/refunds' if client == 'stripe' else ''
        effects = in_parallel(
            lambda: self.direct.time_out_and_retry(client, self.api, origin, f'/direct/{client}', suffix),
            lambda: self.protected.time_out_and_retry(client, self.api, origin, f'/run/{client}', suffix))
        outcome = self.protected.write(client, f'https://{self.other}:{self.api.port}/other/{client}')
        # Stripe's SDK reports only that it will retry.
        errors = [each.write(client, f'https://{self.other}:{self.closed_port}/').partition('(')[0]
                  for each in (self.direct, self.protected) if client != 'stripe']
        return *effects, outcome, self.api.seen(f'/other/{client}{suffix}'), errors


@pytest.fixture(scope='module')
def setups(tmp_path_factory):
    """All of them work at once."""
    certs = Certificates(tmp_path_factory.mktemp('certs'))
    with contextlib.ExitStack() as cleanup:
        yield {name: Setup(name, tmp_path_factory.mktemp(name), certs, cleanup) for name in SETUPS}


@pytest.mark.parametrize('setup, client', [(name, client) for name in SETUPS for client in SETUPS[name][3]])
def test_retry_makes_one_effect(setups, setup, client):
    """A direct run makes two. The other host is reached without the gateway, and its closed port fails as usual."""
    direct, protected, outcome, other, errors = setups[setup].results[client].result(2 * SECONDS)
    assert (direct, protected) == (2, 1)
    assert 'obj_' in outcome and [seen.get('Via') for seen in other] == [None]
    assert errors[:1] == errors[1:]


@pytest.mark.parametrize('setup', SETUPS)
def test_every_retry_was_replayed(setups, setup):
    """The program also exits normally and prints nothing."""
    assert setups[setup].replayed.result(2 * SECONDS) >= len(SETUPS[setup][3])


@pytest.mark.parametrize('is_tls', [False, True])
def test_a_chunked_body_of_debians_requests(tmp_path, is_tls):
    """That version bypasses its own proxy support for such a body. The write arrives, and its repeat is held."""
    certs = Certificates(tmp_path / 'certs')
    script = 'import requests, sys\nfor _ in "12": print(requests.post(sys.argv[1], iter([b"a", b"b"])).status_code)'
    with contextlib.ExitStack() as cleanup:
        shell, api = Shell(tmp_path), Upstream(tls=certs.server() if is_tls else None)
        for each in (shell, api):
            cleanup.callback(each.stop)
        ran = shell.under(('--host', api.url.partition('//')[2], '--guard', 'POST /*'),
                          ('/usr/bin/python3', '-c', script, api.url + '/notes'), {'SSL_CERT_FILE': certs.ca},
                          seconds=SECONDS)
        assert (ran.stdout.split(), api.effects('/notes')) == (['201', '409'], 1), ran.stderr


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
        ran = shell.under(('--host', 'api.invalid'), (OLDEST, CLIENTS / 'own_roots.py', own.ca, api.url, other.url),
                          env, seconds=SECONDS)
        assert ran.stdout.split() == ['trusted'] * 4 + ['rejected'] * 2, ran.stderr
        assert (len(api.seen()), len(other.seen())) == (4, 0)
