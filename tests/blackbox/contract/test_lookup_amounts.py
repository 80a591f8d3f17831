"""A lookup compares the amount wherever the request's protocol and the API's envelopes put it."""
import json

import pytest

from harness.upstream import answer

FIELDS = {'invoice': {'type': 'string', 'required': True},
          'amount': {'type': 'money', 'currency': 'EUR', 'unit': 'minor'}}
NESTED = {'type': 'object', 'required': True, 'fields': FIELDS}
PAYMENT = {'id': 'pay_1', 'invoice': 'INV-7001', 'amount': 10}
MUTATION = 'mutation($invoice: String, $amount: Int) { pay(invoice: $invoice, amount: $amount) { id } }'
# The action's settings, its business key, the request for a payment, the hit, and further settings of `found`.
CASES = {
    'graphql': ({'mutation': 'pay'}, 'invoice', lambda payment: {'query': MUTATION, 'variables': payment}, PAYMENT, {}),
    'json-rpc': ({'operation': 'pay', 'fields': {'params': NESTED}}, '/params/invoice',
                 lambda payment: {'jsonrpc': '2.0', 'id': 1, 'method': 'pay', 'params': payment},
                 PAYMENT, {'wrap': 'result'}),
    'wrapped-request': ({'fields': {'payment': NESTED}}, '/payment/invoice', lambda payment: {'payment': payment},
                        PAYMENT, {}),
    'wrapped-hit': ({}, 'invoice', dict, {'payment': PAYMENT}, {}),
    'renamed': ({}, 'invoice', dict, {'id': 'pay_1', 'invoice': 'INV-7001', 'total': 10},
                {'rename': {'total': 'amount'}}),
}


@pytest.mark.parametrize('case', CASES)
def test_only_the_found_amount_succeeds(start_gate, upstream, case):
    """Neither request is sent."""
    settings, key, request, hit, found = CASES[case]
    upstream.always('/find', answer(200, [('Content-Type', 'application/json')], json.dumps([hit]).encode()))
    gate = start_gate(None, json.dumps({'version': 2, 'upstreams': {'default': {'url': upstream.url}}, 'actions': {
        'pay': {'route': 'POST /pay', 'fields': FIELDS, 'unknown_fields': 'keep', 'unique': {'by': [key]}, **settings,
                'lookup': {'get': f'/find?invoice={{{key}}}', 'found': {'status': 200, 'at': '/0', **found},
                           'absent': {'status': 404}}}}}))
    headers = [('Counterfoil-Key', gate.key('shop', 'bot')['key'])]
    wrong, right = (gate.post('/pay', headers=headers, json=request({'invoice': 'INV-7001', 'amount': amount}))
                    for amount in (100, 10))
    assert wrong.status == 422 and b'the lookup found' in wrong.body, wrong
    assert right.outcome == 'reused' and b'pay_1' in right.body and not upstream.seen('/pay')
