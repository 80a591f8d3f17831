"""CAs as operators have them: the proxy's own, and an upstream's ca_file."""
import ssl
import subprocess

import pytest
import yaml

from harness.changes import reload
from harness.fleet import HOST
from harness.gate import command
from harness.waiting import eventually

USAGE = 'keyUsage=critical,keyCertSign'


@pytest.fixture
def make(tmp_path):
    def make_ca(name, *extensions, issuer=None):
        """Its certificate and key."""
        words = f'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN={name} -out {name}.pem'
        words += f' -keyout {name}.key' + ''.join(f' -addext {extension}' for extension in extensions)
        words += f' -CA {issuer}.pem -CAkey {issuer}.key' if issuer else ''
        subprocess.run(['openssl', *words.split()], cwd=tmp_path, check=True, capture_output=True)
        return [(tmp_path / f'{name}.{kind}').read_text() for kind in ('pem', 'key')]
    return make_ca


def store(gate, *parts):
    return command('secret', 'set', 'proxy-ca', '--data', gate.data, stdin=''.join(parts))


def wait_for_log(gate, text):
    eventually(lambda: any(text in line for line in gate.log))


def test_intermediate_in_any_order(start, make):
    """Clients trust only the root."""
    proxy = start()
    root, _ = make('root', USAGE)
    middle, _ = make('middle', USAGE, issuer='root')
    own, key = make('own', USAGE, f'nameConstraints=permitted;DNS:{HOST}', issuer='middle')
    assert 'without a gap' in store(proxy.gate, own, key, root).stderr
    assert store(proxy.gate, '\ufeffBag Attributes\n', root, key, middle, own.replace('\n', '\r\n')).returncode == 0
    eventually(lambda: proxy.ca() == root)
    assert proxy.agent().send() == 'obj_1'
    context = proxy.context()
    assert proxy.gate.operator('/api/secrets/proxy-ca', 'PUT', {'value': own + middle + key}).status == 200
    wait_for_log(proxy.gate, "lacks the CA's root")
    with proxy.agent('other').connect(context=context) as connection:
        assert connection.request('GET', '/').status < 300


def test_unusable_ca_is_refused_with_the_reason(start, make):
    proxy = start(default={'hosts': [HOST, 'second.test']})
    before = proxy.ca()
    for extensions, reason in [([], USAGE), ([USAGE, 'extendedKeyUsage=clientAuth'], 'purpose'),
                               ([USAGE, f'nameConstraints=permitted;DNS:{HOST}'], 'second.test: permitted subtree')]:
        ran = store(proxy.gate, *make('ca', *extensions))
        assert ran.returncode and reason in ran.stderr and proxy.ca() == before


def test_stored_ca_stays_in_use_although_it_would_be_refused_now(start, make):
    """It has the form of release 0.6.0, and the file gains a host that it may not sign for."""
    proxy = start()
    certificate, key = make('own', USAGE, f'nameConstraints=permitted;DNS:{HOST}')
    assert store(proxy.gate, (certificate + key).replace('\n', '')).returncode == 0
    proxy.gate.stop()
    proxy.settings['upstreams']['default']['hosts'].append('second.test')
    proxy.gate.write_config(proxy.settings)
    proxy.gate.start()
    assert proxy.ca() == certificate and proxy.agent().send() == 'obj_1'
    wait_for_log(proxy.gate, 'second.test: permitted subtree')


def test_host_from_a_reload_that_the_ca_may_not_sign_for_is_logged(start, make):
    proxy = start()
    certificate, key = make('own', USAGE, f'nameConstraints=permitted;DNS:{HOST}')
    assert store(proxy.gate, certificate, key).returncode == 0
    eventually(lambda: proxy.ca() == certificate)
    proxy.settings['upstreams']['default']['hosts'].append('second.test')
    assert reload(proxy.gate, proxy.settings) == ''
    with pytest.raises(ssl.SSLCertVerificationError):
        proxy.agent().connect('second.test')
    wait_for_log(proxy.gate, 'second.test: permitted subtree')


def test_check_names_an_unusable_ca_file(tmp_path, certs):
    roots, file, pem = tmp_path / 'roots.crt', tmp_path / 'gate.yaml', certs.ca.read_bytes()
    upstream = {'url': 'https://localhost', 'ca_file': str(roots)}
    file.write_text(yaml.safe_dump({'version': 2, 'upstreams': {'default': upstream}}))
    for content, is_bad in [(b'', True), (ssl.PEM_cert_to_DER_cert(pem.decode()), True), (pem + pem[:200], True),
                            (certs.key.read_bytes(), True), (b'# roots\n' + pem + pem, False)]:
        roots.write_bytes(content)
        ran = command('config', 'check', file)
        assert (str(roots) in ran.stderr, ran.returncode != 0) == (is_bad, is_bad)


def test_failed_read_logs_its_cause(start, api):
    proxy = start(default={'url': api.url.replace('http:', 'https:')})
    with proxy.agent().begin('/', method='GET'):
        eventually(lambda: any(line.get('upstream_error') for line in proxy.gate.log_lines()))
