"""An upstream's `accounts`, at each entrance and in both versions."""
import base64

import pytest

from harness.fleet import HOST
from harness.gate import config

both_versions = pytest.mark.parametrize('version', [1, 2])


def basic(pair):
    return 'Basic ' + base64.b64encode(pair.encode()).decode()


@both_versions
@pytest.mark.parametrize('base', ['', '/payroll'])
def test_a_credential_stays_with_its_hosts(start, api, version, base):
    # Shows that version 2 refuses to lend a credential through another upstream's host, and that version 1 warns.
    proxy = start(version=version, actions={'pay': {'route': 'POST /pay', 'upstream': 'payroll'}}, upstreams={
        'default': {'url': api.url, 'hosts': [HOST]},
        'payroll': {'url': api.url + base, 'hosts': ['payroll.test'], 'credential': 'pay', 'accounts': 'all'}})
    proxy.gate.operator('/api/secrets/pay', 'PUT', {'value': 'the-payroll-token'})
    agent = proxy.agent()
    agent.send(base + '/pay', {'Idempotency-Key': 'a'})
    assert (agent.last.status, len(api.seen())) == {1: (201, 1), 2: (403, 0)}[version]
    if version == 1:
        proxy.gate.wait_log('lends its credential')
    with agent.connect('payroll.test') as connection:
        assert connection.request('POST', '/pay', [('Idempotency-Key', 'b')], b'').status == 201
    assert api.seen()[-1].get('Authorization') == 'Bearer the-payroll-token'


def placeholders(secret):
    return [('Authorization', 'Bearer ' + secret), ('Authorization', 'token ' + secret), ('X-Api-Key', secret),
            ('Authorization', basic('git:' + secret)), ('Authorization', basic(secret + ':')),
            ('Authorization', basic('a:' + secret).rstrip('=')), ('Cookie', 'session=' + secret)]


@pytest.mark.every_case
@pytest.mark.parametrize('version, source', [(1, 'credential'), (1, 'key'), (2, 'key')])
def test_an_api_key_never_reaches_the_upstream(start_gate, api, version, source):
    # Shows that a header with the key is dropped and a URL with it refused, while other credentials pass.
    gate = start_gate(config=config(api, version=version, accounts={'from': source},
                                    actions={'pay': {'route': 'POST /pay'}}))
    key = gate.key('shop', 'bot')['key']
    own = ('Counterfoil-Key', key)
    for number, header in enumerate(placeholders(key)):
        gate.get('/staff', headers=[own, header])
        gate.post('/pay', f'k{number}', headers=[own, header], json={'n': number})
        assert [seen.get(header[0]) or seen.get(own[0]) for seen in api.seen()[2 * number:]] == [None, None], header
    assert gate.get('/staff?key=' + key, headers=[own]).status == 403
    gate.get('/staff', headers=[own, ('X-Request-Id', key)])
    assert key not in repr(api.seen()[-1].headers)
    gate.get('/staff', headers=[own], account=basic('ann:password'))
    assert api.seen()[-1].get('Authorization') == basic('ann:password')
