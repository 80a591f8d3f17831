"""The payment action of docs/version-1/named-writes.md."""
from harness.gate import ROOT
from harness.walk import blocks

[_, (_, VERSION_1)] = blocks((ROOT / 'docs' / 'version-1' / 'named-writes.md').read_text(), 'config')


def test_a_changed_payment_gets_the_first_response(start_gate, upstream, token):
    text = VERSION_1.replace('https://pay.example.test', upstream.url)
    gate = start_gate(upstream, text.replace('accounts: {from: key}\n', ''))
    first = gate.post('/v1/payments', token, json={'invoice_id': 'INV-1', 'amount': 49, 'currency': 'USD'})
    second = gate.post('/v1/payments', token, json={'invoice_id': 'INV-1', 'amount': '49.00', 'currency': 'usd'})
    assert (first.outcome, second.outcome) == ('created', 'replayed')
    other = gate.post('/v1/payments', token + '2', json={'invoice_id': 'INV-1', 'amount': 490, 'currency': 'USD'})
    assert (other.outcome, other.body) == ('reused', first.body)
    assert upstream.effects('/v1/payments') == 1
