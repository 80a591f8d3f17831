"""An upstream's credential."""
import pytest

from harness.fleet import HOST


@pytest.mark.parametrize('base', ['', '/payroll'])
def test_a_lent_credential_gets_a_warning(start, api, base):
    # Shows that lending it through another upstream's host is only logged.
    proxy = start(actions={'pay': {'route': 'POST /pay', 'upstream': 'payroll'}}, upstreams={
        'default': {'url': api.url, 'hosts': [HOST]},
        'payroll': {'url': api.url + base, 'hosts': ['payroll.test'], 'credential': 'pay', 'accounts': 'all'}})
    proxy.gate.operator('/api/secrets/pay', 'PUT', {'value': 'the-payroll-token'})
    agent = proxy.agent()
    agent.send(base + '/pay', {'Idempotency-Key': 'a'})
    assert (agent.last.status, len(api.seen())) == (201, 1)
    proxy.gate.wait_log('lends its credential')
    with agent.connect('payroll.test') as connection:
        assert connection.request('POST', '/pay', [('Idempotency-Key', 'b')], b'').status == 201
    assert api.seen()[-1].get('Authorization') == 'Bearer the-payroll-token'
