"""`op erase` with several gateways, and before a migration."""
from test_migrate import migrate

FILE = {'version': 2, 'undeclared': 'deny', 'accounts': {'from': 'credential'},
        'actions': {'keyed': {'route': 'POST /keyed'}, 'unique': {'route': 'POST /unique', 'unique': {'by': ['n']}}}}


def send(gateway):
    return [gateway.post(f'/{name}', name, account='Bearer shop') for name in FILE['actions']]


def erase(gateway, write):
    return gateway.operator(f'/api/operations/{write.operation}/erase', 'POST', {'why': 'customer request'})


def test_other_gateway_stops_replaying_at_once(pair, upstream):
    """Also after it has just replayed the write."""
    first, second = pair(**FILE)
    writes = send(first)
    assert {each.outcome for _ in range(3) for each in send(second)} == {'replayed'}
    assert [erase(first, write).status for write in writes] == [200, 200]
    assert {each.status for _ in range(3) for each in send(second)} == {410}
    assert upstream.effects('/keyed') == upstream.effects('/unique') == 1


def test_erased_write_is_migrated(cluster):
    """With its mark and its keys."""
    old = cluster.start(store=None, **FILE)
    for write in send(old):
        erase(old, write)
    old.stop()
    migrate(cluster, old)
    new = cluster.start(**FILE)
    for retry in send(new):
        assert retry.status == 410 and 'erased' in retry.json()['detail']
