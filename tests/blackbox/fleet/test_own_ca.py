"""CAs as operators have them: the proxy's own, and an upstream's ca_file."""
import ssl
import subprocess

import pytest
import yaml

from harness.fleet import HOST, Proxy, proxy_config
from harness.gate import command, config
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


def test_ca_of_an_earlier_release_stays_in_use(start_gate, api, make):
    """A gateway without a proxy stores the secret unchecked, in the form of release 0.6.0."""
    certificate, key = make('plain')
    gate, settings = start_gate(config=config(api)), proxy_config(api)
    assert store(gate, (certificate + key).replace('\n', '')).returncode == 0
    gate.stop()
    proxy = Proxy(start_gate(config=settings, data=gate.data), settings)
    lenient = proxy.context()
    lenient.verify_flags &= ~ssl.VERIFY_X509_STRICT
    with proxy.agent().connect(context=lenient) as connection:
        assert proxy.ca() == certificate and connection.request('GET', '/').status < 300
    wait_for_log(proxy.gate, USAGE)


@pytest.mark.parametrize('version', [{}, {'version': 2}])
def test_check_names_an_unusable_ca_file(tmp_path, certs, version):
    roots, file, pem = tmp_path / 'roots.crt', tmp_path / 'gate.yaml', certs.ca.read_bytes()
    upstream = {'url': 'https://localhost', 'ca_file': str(roots)}
    file.write_text(yaml.safe_dump({**version, 'upstreams': {'default': upstream}}))
    for content, is_bad in [(b'', True), (ssl.PEM_cert_to_DER_cert(pem.decode()), True), (pem + pem[:200], True),
                            (certs.key.read_bytes(), True), (b'# roots\n' + pem + pem, False)]:
        roots.write_bytes(content)
        ran = command('config', 'check', file)
        assert (str(roots) in ran.stderr, ran.returncode != 0) == (is_bad, is_bad and bool(version))


def test_failed_read_logs_its_cause(start, api, tmp_path):
    (tmp_path / 'empty').touch()
    proxy = start(default={'url': api.url.replace('http:', 'https:'), 'ca_file': str(tmp_path / 'empty')})
    with proxy.agent().begin('/', method='GET'):
        eventually(lambda: any(line.get('upstream_error') for line in proxy.gate.log_lines()))
