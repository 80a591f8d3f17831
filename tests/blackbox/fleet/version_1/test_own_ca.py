"""CAs as operators have them: the proxy's own, and an upstream's ca_file."""
import ssl

import yaml

from harness.fleet import Proxy, proxy_config
from harness.gate import command, config

from .. import test_own_ca as current
from ..test_own_ca import USAGE, store, wait_for_log

make = current.make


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


def test_check_only_warns_of_an_unusable_ca_file(tmp_path, certs):
    roots, file, pem = tmp_path / 'roots.crt', tmp_path / 'gate.yaml', certs.ca.read_bytes()
    upstream = {'url': 'https://localhost', 'ca_file': str(roots)}
    file.write_text(yaml.safe_dump({'upstreams': {'default': upstream}}))
    for content, is_bad in [(b'', True), (ssl.PEM_cert_to_DER_cert(pem.decode()), True), (pem + pem[:200], True),
                            (certs.key.read_bytes(), True), (b'# roots\n' + pem + pem, False)]:
        roots.write_bytes(content)
        ran = command('config', 'check', file)
        assert (str(roots) in ran.stderr, ran.returncode != 0) == (is_bad, False)
