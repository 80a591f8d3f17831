"""`undeclared: keyed` with several gateways."""
from concurrent.futures import ThreadPoolExecutor

FILE = {'version': 2, 'undeclared': 'keyed', 'accounts': {'from': 'credential'}}


def test_gateways_send_one_of_concurrent_requests(pair, upstream):
    with ThreadPoolExecutor(6) as pool:
        responses = list(pool.map(lambda gateway: gateway.post('/notes', 'a', account='Bearer shop'), 3 * pair(**FILE)))
    assert sorted(each.outcome for each in responses) == ['created', *5 * ['replayed']]
    assert upstream.effects('/notes') == 1
