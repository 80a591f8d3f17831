"""All gateways agree on which unknown writes need an operator."""
from harness.keyless import Keyless, assert_ran
from harness.rules import resolve
from harness.upstream import drop
from harness.waiting import eventually

ACTIONS = {'write': {'route': 'POST /write', 'unique': {'by': ['name']}}}


def test_survivor_counts_and_purges_what_a_dead_gateway_lost(pair, upstream):
    a, b = pair(actions=ACTIONS, store_lease='4s', tokens={'retention': '200ms'})
    started = [Keyless(a, upstream, 'Bearer agent', f'/{path}').start(method=method)
               for method, path in (('PUT', 'recorded'), ('POST', 'write'))]
    a.kill9()
    for connection, hold in started:
        connection.close()
        hold.release()
    eventually(lambda: [(found['method'], found['state']) for found in
                        b.operator('/api/operations').json()['operations']] == [('POST', 'unknown')])
    b.wait_gauge('operations_needing_operator', 1)


def test_resolution_on_one_gateway_ends_the_hold_on_both(pair, upstream):
    a, b = pair(actions=ACTIONS)
    upstream.plan('/write', drop(works=False))
    lost = Keyless(a, upstream, 'Bearer agent', '/write').write()
    for gateway in (a, b):
        gateway.wait_gauge('operations_needing_operator', 1)
    resolve(a, lost.operation, 'did-not')
    assert_ran(Keyless(b, upstream, 'Bearer agent', '/write').write())
    for gateway in (a, b):
        gateway.wait_gauge('operations_needing_operator', 0)
    assert upstream.effects() == 1
