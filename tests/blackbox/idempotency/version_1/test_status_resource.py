"""The cases of ../test_status_resource.py that only version 1 has."""


def test_help(gate, upstream):
    # Shows the page every problem links to: how tokens are used here, and what each problem means.
    page = gate.get('/.counterfoil/help')
    assert page.status == 200
    text = page.body.decode().lower()
    for word in ('idempotency-key', '24h', 'post', 'patch', 'key-missing', 'key-malformed', 'key-reused',
                 'operation-running', 'outcome-unknown', 'not-sent', 'key-expired', 'response-not-retained'):
        assert word in text or (word == '24h' and '24 h' in text), word
    assert upstream.seen('/.counterfoil/help') == []
