"""`undeclared: keyed` with several gateways."""
from concurrent.futures import ThreadPoolExecutor

FILE = {'version': 2, 'undeclared': 'keyed', 'accounts': {'from': 'credential'}}


def test_gateways_send_one_of_concurrent_requests(pair, upstream):
    with ThreadPoolExecutor(6) as pool:
        responses = list(pool.map(lambda gateway: gateway.post('/notes', 'a', account='Bearer shop'), 3 * pair(**FILE)))
    assert sorted(each.outcome for each in responses) == ['created', *5 * ['replayed']]
    assert upstream.effects('/notes') == 1


def test_it_does_not_load_beside_release_0_7_0(cluster):
    """That gateway would send every retry."""
    gateway = cluster.start(**FILE | {'undeclared': 'record'})
    cluster.sql('SET counterfoil.schema = 6; INSERT INTO counterfoil.gateway '
                "SELECT 'old', 'host, pid 7, reads version 2', '', 0, 1e9, counterfoil.clock_ms() + 1e6")
    gateway.wait_log('config-mismatch')
    gateway.config_file.write_text(gateway.config_file.read_text().replace('record', 'keyed'))
    gateway.signal_reload()
    gateway.wait_log('a file with undeclared: keyed does not load beside a live gateway of release 0.7.0')
