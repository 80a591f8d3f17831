"""In a service mesh, X-Forwarded-Client-Cert identifies a caller by its name, whichever pod's certificate it has."""
import pytest

from harness.gate import config
from harness.keyless import Keyless, assert_ran, assert_replayed, assert_stopped

pytestmark = pytest.mark.idempotency_keys

BILLING = 'By=spiffe://mesh/gateway;Hash=#;Subject="";URI=spiffe://mesh/billing'


def pod(number, header=BILLING):
    return {'X-Forwarded-Client-Cert': header.replace('#', str(number))}


@pytest.mark.parametrize('header', [
    BILLING, f'{BILLING},{BILLING}', f'{BILLING};DNS=pod-#', 'hash=#;Cert="#";Chain="#";dns=billing',
    r'Hash=#;Subject="CN=a\",b;c";URI='])
@pytest.mark.version_1('version 2 compares the whole header')
def test_another_pod_gets_the_response(gate, upstream, path, token, header):
    first = gate.post(path, token, headers=pod(1, header))
    assert_replayed(gate.post(path, token, headers=pod(2, header)))
    assert gate.get(f'/.counterfoil/operations/{first.operation}', headers=pod(3, header)).status == 200
    assert upstream.effects(path) == 1


@pytest.mark.parametrize('header', [
    'Hash=1;URI=spiffe://mesh/#', 'By=spiffe://mesh/gateway;Hash=#;Subject="";URI=', 'Hash=#;Subject="O=mesh"',
    'Hash=#,Hash=1;URI=spiffe://mesh/edge', 'Subject="CN=a;Hash=#"', 'Hash=#;Cert=";URI=a"', 'URI=a;Hash="#', 'MII#='])
def test_another_caller_does_not(gate, upstream, path, token, header):
    assert_ran(gate.post(path, token, headers=pod(1, header)))
    other = gate.post(path, token, headers=pod(2, header))
    assert_stopped(other, gate.version.pick('credential-changed', 'headers-changed'))
    assert upstream.effects(path) == 1


def test_retry_without_a_key(start_gate, upstream, account, path, file_version):
    declared = {'actions': {'create': {'route': f'POST {path}', 'unique': {'per': 'content'}}},
                'tokens': {'ignore_headers': ['X-Forwarded-Client-Cert']}}
    settings = file_version.pick({'without_token': 'generate'}, declared)
    gate = start_gate(upstream, config(upstream, **settings))
    client = Keyless(gate, upstream, account, path)
    client.lose(headers=pod(1))
    assert_replayed(client.write(headers=pod(2)))
    assert client.effects == 1
