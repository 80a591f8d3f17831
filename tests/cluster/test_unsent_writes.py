"""Background writes that fail or do not execute, seen from other gateways."""
import pytest

from harness.people import Person
from harness.rules import said
from harness.upstream import answer
from harness.waiting import eventually

FIELDS = {'item': {'type': 'string', 'required': True}, 'currency': {'type': 'string', 'required': True},
          'amount': {'type': 'money', 'currency': 'currency', 'unit': 'minor', 'required': True}}
FILE = {'version': 2, 'undeclared': 'deny', 'accounts': {'from': 'credential'}, 'actions': {
    name: {'route': f'POST /{name}/{{payment}}', 'unique': {'by': ['item']}, 'fields': FIELDS, **rules}
    for name, rules in {'approved': {'approval': {'when': 'always'}},
                        'pay': {'opens_budget': {'id': 'response/id', 'amount': 'amount'}},
                        'refund': {'budget': {'of': 'payment', 'amount': 'amount'}}}.items()}}


def send(gateway, action, item='A', amount=49, wait=60):
    return gateway.post(f'/{action}/p1', account='Bearer shop', headers=[('Prefer', f'wait={wait}')],
                        json={'item': item, 'amount': amount, 'currency': 'EUR'})


@pytest.mark.parametrize('status', [401, 402])
def test_client_on_each_gateway_learns_the_refusal(pair, upstream, background, status):
    gateways = pair(**FILE)
    upstream.always('/approved/p1', answer(status, works=False))
    first = send(gateways[0], 'approved', wait=0)
    waiting = [background(send, gateway, 'approved') for gateway in gateways]
    for gateway in gateways:
        gateway.wait_gauge('waiters', 1)
    Person(gateways[0]).approve(first.operation)
    assert [each.result().status for each in waiting] == [status] * 2
    assert Person(gateways[1]).waiting() == []


def test_budget_is_not_returned_beside_release_0_7_0(cluster, upstream):
    """That release would send the retry without reserving again."""
    gateway = cluster.start(**FILE)
    cluster.sql('SET counterfoil.schema = 6; INSERT INTO counterfoil.gateway '
                "SELECT 'old', 'host, pid 7, reads version 2', '', 0, 1e9, counterfoil.clock_ms() + 1e6")
    gateway.wait_log('config-mismatch')
    upstream.plan('/pay/p1', said({'id': 'p1'}))
    upstream.always('/refund/p1', answer(429, works=False))
    send(gateway, 'pay')
    first = send(gateway, 'refund')
    assert (first.status, send(gateway, 'refund', 'B').slug) == (429, 'budget-exceeded')
    refusal = gateway.operator(f'/api/operations/{first.operation}/cancel', 'POST', {'why': 'x', 'no_retry': True})
    assert b'0.7.0' in refusal.body
    cluster.sql("DELETE FROM counterfoil.gateway WHERE instance = 'old'")
    eventually(lambda: [send(gateway, 'refund', item).status for item in 'AB'] == [429, 429])
    upstream.always('/refund/p1', answer())
    assert [send(gateway, 'refund').status, send(gateway, 'refund', 'C', 1).slug] == [201, 'budget-exceeded']
