"""The static program does not depend on the host's libraries or their configuration."""
import re
import subprocess

import pytest

from harness.certs import Certificates
from harness.gate import BINARY, Gate, config
from harness.upstream import Upstream

HEAD = 'openssl_conf = init\nconfig_diagnostics = 1\n'
SSL = '[init]\nssl_conf = ssl\n[ssl]\nsystem_default = policy\n[policy]\n'
# Settings that only the host's own OpenSSL can apply.
FOREIGN = {
    'patched option': HEAD + '[init]\nalg_section = evp\n[evp]\nrh-allow-sha1-signatures = yes\n',
    'provider': HEAD + '[init]\nproviders = all\n[all]\nfips = fips\n[fips]\nactivate = 1\n',
    'fips only': HEAD + '[init]\nalg_section = evp\n[evp]\ndefault_properties = fips=yes\n',
    'engine': HEAD + '[init]\nengines = all\n[all]\ngost = gost\n[gost]\ndynamic_path = gost.so\n',
}


@pytest.fixture(scope='module')
def certs(tmp_path_factory):
    return Certificates(tmp_path_factory.mktemp('certs'))


@pytest.fixture
def upstream(certs):
    server = Upstream(tls=certs.server())
    yield server
    server.stop()


@pytest.fixture
def settings(upstream, certs):
    return config({'url': f'https://localhost:{upstream.port}', 'ca_file': certs.ca})


def start_after(monkeypatch, script):
    """From now on, gateways start in a mount namespace that this shell script has prepared."""
    command = Gate.command
    prefix = ['unshare', '--map-root-user', '--mount', 'sh', '-ec', script + '; exec "$@"', 'sh']
    monkeypatch.setattr(Gate, 'command', lambda gateway: prefix + command(gateway))


def assert_protects(gateway, upstream):
    assert [gateway.post('/things', 'key').outcome for _ in range(2)] == ['created', 'replayed']
    assert upstream.effects('/things') == 1


def test_it_has_no_test_hooks_and_large_thread_stacks():
    assert b'FAULT_CONTROL' not in BINARY.read_bytes()
    segments = subprocess.check_output(['readelf', '--wide', '--segments', BINARY], text=True)
    assert int(re.search(r'GNU_STACK.* (0x\w+) RW ', segments)[1], 16) == 8 << 20


def test_without_etc_and_environment(start_gate, settings, upstream, monkeypatch):
    # No passwd entry, hosts file, resolver configuration, CA bundle, time zone or HOME.
    start_after(monkeypatch, 'mount -t tmpfs tmpfs /etc; set -- env -i "$@"')
    assert_protects(start_gate(settings), upstream)


@pytest.mark.parametrize('name', FOREIGN)
def test_the_hosts_openssl_configuration_is_not_read(start_gate, settings, upstream, monkeypatch, tmp_path, name):
    (file := tmp_path / 'openssl.cnf').write_text(FOREIGN[name])
    start_after(monkeypatch, f'mount --bind {file} /etc/ssl/openssl.cnf')
    gateway = start_gate(settings)
    assert_protects(gateway, upstream)
    assert 'OPENSSL_CONF' not in gateway.tail()


@pytest.mark.parametrize('name', FOREIGN)
def test_an_unusable_openssl_conf_is_ignored_with_a_warning(start_gate, settings, upstream, tmp_path, name):
    (file := tmp_path / 'openssl.cnf').write_text(FOREIGN[name])
    gateway = start_gate(settings, env={'OPENSSL_CONF': str(file)})
    assert_protects(gateway, upstream)
    gateway.wait_log('ignoring OPENSSL_CONF')


def test_a_usable_openssl_conf_applies(start_gate, settings, upstream, tmp_path):
    # The upstream's certificate has an EC key.
    (file := tmp_path / 'openssl.cnf').write_text(HEAD + SSL + 'SignatureAlgorithms = RSA-PSS+SHA256\n')
    gateway = start_gate(settings, env={'OPENSSL_CONF': str(file)})
    assert gateway.post('/things', 'key').outcome == 'not_sent'
    assert upstream.effects('/things') == 0
