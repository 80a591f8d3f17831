"""The system's CA certificates, where Debian's libcurl reads them.

Each gateway has a mount namespace with its own /etc/ssl/certs.
"""
import os
import shutil
import subprocess
import time

import pytest

from harness.certs import Certificates
from harness.gate import Gate, config
from harness.tokens import openssl
from harness.upstream import Upstream


@pytest.fixture(scope='module')
def unrelated_ca(tmp_path_factory):
    directory = tmp_path_factory.mktemp('unrelated')
    openssl('req', '-x509', '-key', Certificates(directory).key, '-subj', '/CN=Unrelated', '-out', directory / 'root')
    return directory / 'root'


@pytest.fixture
def roots(tmp_path, monkeypatch, unrelated_ca):
    """The directory that gateways see as /etc/ssl/certs. Its bundle does not trust the upstream."""
    directory = tmp_path / 'roots'
    directory.mkdir()
    shutil.copy(unrelated_ca, directory / 'ca-certificates.crt')
    if not os.path.exists('/etc/debian_version'):
        pytest.skip('libcurl may have other paths')
    prefix = ['unshare', '--map-root-user', '--mount', 'sh', '-c',
              'mount --bind "$0" /etc/ssl/certs && exec "$@"', str(directory)]
    if subprocess.run([*prefix, 'true'], capture_output=True).returncode:
        pytest.skip('mount namespaces are not permitted')
    command = Gate.command
    monkeypatch.setattr(Gate, 'command', lambda gate: prefix + command(gate))
    return directory


@pytest.fixture
def server(certs):
    context = certs.server()
    context.num_tickets = 0  # a resumed session would skip verification
    upstream = Upstream(tls=context)
    yield upstream
    upstream.stop()


def add_to_directory(roots, certificate):
    shutil.copy(certificate, roots / 'local.pem')
    openssl('rehash', roots)


def on_new_connection(gate, path, token):
    time.sleep(0.03)  # longer than idle_timeout
    return gate.post(path, token).outcome


@pytest.mark.parametrize('place, outcome', [('bundle', 'created'), ('directory', 'created'), (None, 'not_sent')])
def test_the_bundle_and_the_directory_are_trusted(server, start_gate, roots, certs, path, token, place, outcome):
    if place == 'bundle':
        shutil.copy(certs.ca, roots / 'ca-certificates.crt')
    elif place == 'directory':
        add_to_directory(roots, certs.ca)
    gate = start_gate(config=config({'url': server.url, 'idle_timeout': '10ms'}, threads=1))
    assert [on_new_connection(gate, path, f'{token}-{n}') for n in range(3)] == [outcome] * 3
    assert server.effects(path) == (3 if place else 0)


def test_ca_file_replaces_the_directory_too(server, start_gate, roots, certs, unrelated_ca, path, token):
    add_to_directory(roots, certs.ca)
    gate = start_gate(config=config({'url': server.url, 'ca_file': unrelated_ca}))
    assert gate.post(path, token).outcome == 'not_sent'
    assert server.effects(path) == 0


def test_the_bundle_is_not_parsed_for_each_connection(server, start_gate, roots, certs, path, token):
    bundle = roots / 'ca-certificates.crt'
    shutil.copy(certs.ca, bundle)
    gate = start_gate(config=config({'url': server.url, 'idle_timeout': '10ms'}, threads=1))
    assert gate.post(path, token).outcome == 'created'
    bundle.write_text('not a certificate')
    assert on_new_connection(gate, path, f'{token}-2') == 'created'
    assert server.connections == 2
