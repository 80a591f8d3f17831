"""In a service mesh, X-Forwarded-Client-Cert identifies a caller by its name, whichever pod's certificate it has."""
import pytest

from harness.gate import config
from harness.keyless import Keyless, assert_ran, assert_replayed, assert_stopped

pytestmark = pytest.mark.idempotency_keys

BILLING = 'By=spiffe://mesh/gateway;Hash=#;Subject="";URI=spiffe://mesh/billing'


def pod(number, header=BILLING):
    return {'X-Forwarded-Client-Cert': header.replace('#', str(number))}


@pytest.mark.parametrize('header', [
    'Hash=1;URI=spiffe://mesh/#', 'By=spiffe://mesh/gateway;Hash=#;Subject="";URI=', 'Hash=#;Subject="O=mesh"',
    'Hash=#,Hash=1;URI=spiffe://mesh/edge', 'Subject="CN=a;Hash=#"', 'Hash=#;Cert=";URI=a"', 'URI=a;Hash="#', 'MII#='])
def test_another_caller_does_not(gate, upstream, path, token, header):
    assert_ran(gate.post(path, token, headers=pod(1, header)))
    other = gate.post(path, token, headers=pod(2, header))
    assert_stopped(other, 'headers-changed')
    assert upstream.effects(path) == 1


def test_retry_without_a_key(start_gate, upstream, account, path):
    declared = {'actions': {'create': {'route': f'POST {path}', 'unique': {'per': 'content'}}},
                'tokens': {'ignore_headers': ['X-Forwarded-Client-Cert']}}
    gate = start_gate(upstream, config(upstream, **declared))
    client = Keyless(gate, upstream, account, path)
    client.lose(headers=pod(1))
    assert_replayed(client.write(headers=pod(2)))
    assert client.effects == 1
