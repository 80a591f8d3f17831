"""Background writes that fail or do not execute, seen from other gateways."""
import pytest

from harness.people import Person
from harness.upstream import answer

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
