"""The system's CA certificates are found at run time. `hidden` hides the real ones in a mount namespace."""
import pathlib
import subprocess

import pytest

from harness.certs import Certificates
from harness.gate import BINARY

pytestmark = pytest.mark.system_roots

HIDE = 'mount -t tmpfs tmpfs /etc/ssl && mkdir /etc/ssl/certs'


@pytest.fixture
def hidden(shell):
    if subprocess.run(['unshare', '-Urm', 'sh', '-c', HIDE], capture_output=True).returncode:
        pytest.skip('needs user namespaces')
    del shell.variables['SSL_CERT_FILE']

    def run(prepare, argv):
        return subprocess.run(['unshare', '-Urm', 'sh', '-c', f'{HIDE} && {prepare} && exec "$@"', 'sh', *argv],
                              env=shell.variables, cwd=shell.home, capture_output=True, text=True, timeout=60)
    return run


def post(shell, api):
    script = f'grep -c BEGIN "$REQUESTS_CA_BUNDLE"; curl -sS -d a=1 {api.url}/x'
    return shell.argv(('--host', f'localhost:{api.port}'), ('sh', '-c', script))


@pytest.mark.parametrize('place', ['/etc/ssl/cert.pem', '/etc/ssl/certs/$(openssl x509 -hash -noout -in {ca}).0'])
def test_another_distributions_place_serves_the_gateway_the_command_and_libcurl(shell, hidden, api, certs, place):
    prepare = f'cp {certs.ca} {place.format(ca=certs.ca)}'
    ran = hidden(prepare, post(shell, api))
    assert ran.stdout.startswith('2\n') and api.effects('/x') == 1 and 'no system CA' not in ran.stderr, ran
    ran = hidden(prepare, [str(BINARY), 'call', 'POST', api.url + '/y', '--key', 'k'])
    assert api.effects('/y') == 1, ran


def test_missing_roots_are_reported(shell, hidden, api):
    ran = hidden('true', post(shell, api))
    assert 'no system CA certificates' in ran.stderr and '/x: was never sent' in ran.stderr, ran
    assert not api.seen()


def test_curl_keeps_the_roots_of_each_certificate_directory(shell):
    """It ignores SSL_CERT_DIR once the run has set CURL_CA_BUNDLE."""
    first, second = Certificates(shell.home / 'first'), Certificates(shell.home / 'second')
    run = shell.open('--host', 'localhost', env={'SSL_CERT_DIR': f'{first.directory}:{second.directory}'})
    bundle = pathlib.Path(run.env['CURL_CA_BUNDLE']).read_text()
    assert first.ca.read_text() in bundle and second.ca.read_text() in bundle and 'PRIVATE KEY' not in bundle


def test_ca_files_keep_the_existing_roots(shell, certs):
    """Each variable keeps its own roots, the others get the system's, and no private key is copied."""
    second = Certificates(shell.home / 'second')
    combined = shell.home / 'combined.pem'
    combined.write_text(second.key.read_text() + second.ca.read_text())
    run = shell.open('--host', 'localhost', env={'NODE_EXTRA_CA_CERTS': combined, 'GIT_SSL_CAINFO': second.directory})
    files = {name: pathlib.Path(run.env[name]).read_text() for name in (
        'SSL_CERT_FILE', 'NODE_EXTRA_CA_CERTS', 'GIT_SSL_CAINFO', 'REQUESTS_CA_BUNDLE', 'CURL_CA_BUNDLE')}
    assert certs.ca.read_text() in files['SSL_CERT_FILE'] and second.ca.read_text() not in files['SSL_CERT_FILE']
    assert second.ca.read_text() in files['NODE_EXTRA_CA_CERTS'] and second.ca.read_text() in files['GIT_SSL_CAINFO']
    system = pathlib.Path('/etc/ssl/certs/ca-certificates.crt').read_text()
    assert system[:system.index('-----END')] in files['REQUESTS_CA_BUNDLE']
    assert not any('PRIVATE KEY' in content for content in files.values())
