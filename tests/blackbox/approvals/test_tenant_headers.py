"""Approvers see the headers that select a tenant, whether or not the action lists them."""
from harness.people import Person
from harness.rules import ruled


def test_tenant_headers_are_shown_once_and_sent(start_gate, upstream, token):
    action = {'route': 'POST /payouts', 'headers': ['Stripe-Context'], 'approval': {'when': 'always'}}
    gate = start_gate(config=ruled(upstream, {'payouts.create': action}, accounts={'tenant_headers': ['X-Branch']}))
    tenant = [('Stripe-Account', 'acct_1'), ('stripe-context', 'c'), ('X-Branch', 'a'), ('x-branch', 'b')]
    id = gate.post('/payouts', token, account='Bearer secret', headers=[*tenant, ('X-Trace', '1')]).operation
    assert Person(gate).see(id)['sent']['headers'] == {
        'Stripe-Account': 'acct_1', 'Stripe-Context': 'c', 'X-Branch': 'a, b'}
    assert Person(gate).approve(id).status == 200
    gate.wait_state(id, 'completed', account='Bearer secret', headers=tenant)
    assert [seen.get('Stripe-Account') for seen in upstream.seen('/payouts')] == ['acct_1']
