"""The proxy listeners of gateways on one database."""
from harness.fleet import Agent, Proxy, proxy_config
from harness.rules import at_once
from harness.waiting import WAIT_SECONDS, eventually

ACTIONS = {'pay': {'route': 'POST /pay', 'unique': {'per': 'task'}}}


def test_gateways_share_their_ca_keys_and_tasks(cluster, upstream):
    files = [proxy_config(upstream, version=2, actions=ACTIONS) for _ in range(2)]
    proxies = [Proxy(cluster.add(**settings), settings) for settings in files]
    at_once(2, lambda n: proxies[n].gate.start())
    first, second = proxies
    old = first.ca()
    assert second.ca() == old

    key = first.agent().key
    results = at_once(20, lambda n: Agent(proxies[n % 2], key, f'job-{n // 2}').send())
    assert results[::2] == results[1::2] and len(set(results)) == upstream.effects() == 10

    with Agent(second, key).connect() as connection:
        first.gate.revoke(key['id'])
        assert connection.is_closed_within(WAIT_SECONDS)

    assert first.gate.operator('/api/secrets/proxy-ca', 'DELETE').status == 200
    eventually(lambda: all(each.get('/.counterfoil/ca.pem').status == 200 for each in proxies))
    assert first.ca() == second.ca() != old
    assert not any('config-mismatch' in line for each in proxies for line in each.gate.log)
