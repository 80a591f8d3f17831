"""The proxy listener's CA."""
import ssl

import pytest

from harness.fleet import Proxy
from harness.gate import command, files_of
from harness.postgres import ON_POSTGRES
from harness.waiting import eventually


def put(proxy, *files):
    value = ''.join(file.read_text() for file in files).replace('\n', '')
    return proxy.gate.operator('/api/secrets/proxy-ca', 'PUT', {'value': value})


def test_it_survives_a_crash_and_its_key_is_encrypted(start):
    proxy = start()
    before = proxy.ca()
    proxy.gate.kill9()
    assert 'PRIVATE' not in before and 'PRIVATE KEY' not in str(files_of(proxy.gate.data))
    proxy.gate.restart()
    assert proxy.ca() == before and proxy.agent().send() == 'obj_1'


def test_removing_it_makes_a_new_one(start):
    proxy = start()
    agent, old = proxy.agent(), proxy.context()
    with agent.connect() as connection:
        assert proxy.gate.operator('/api/secrets/proxy-ca', 'DELETE').status == 200
        eventually(lambda: proxy.get('/.counterfoil/ca.pem').status == 200)
        assert agent.send() == 'obj_1' and connection.request('GET', '/').status < 300
    with pytest.raises(ssl.SSLCertVerificationError):
        agent.connect(context=old)


def test_an_operator_supplies_one(start, certs):
    proxy = start()
    before = proxy.ca()
    for files, message in [([certs.ca], b'unencrypted private key'), ([certs.ca, certs.key], b'does not match'),
                           ([certs.certificate, certs.key], b'self-signed')]:
        assert message in put(proxy, *files).body and proxy.ca() == before
    assert put(proxy, certs.directory / 'ca.key', certs.ca).status == 200
    assert proxy.ca() == certs.ca.read_text() and proxy.agent().send() == 'obj_1'


@pytest.mark.skipif(ON_POSTGRES, reason="restores SQLite's data directory")
def test_backup_has_it(start, start_gate, tmp_path):
    proxy = start()
    before = proxy.ca()
    assert command('backup', tmp_path / 'backup', '--data', proxy.gate.data).returncode == 0
    proxy.gate.stop()
    assert command('restore', tmp_path / 'backup', '--data', tmp_path / 'restored').returncode == 0
    assert Proxy(start_gate(config=proxy.settings, data=tmp_path / 'restored'), proxy.settings).ca() == before
