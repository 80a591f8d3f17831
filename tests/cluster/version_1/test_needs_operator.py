"""All gateways agree on which unknown writes need an operator."""
from harness.keyless import Keyless, assert_ran
from harness.upstream import drop
from harness.waiting import eventually


def test_survivor_counts_and_purges_what_a_dead_gateway_lost(pair, upstream):
    a, b = pair(without_token='generate', store_lease='4s', tokens={'retention': '200ms'})
    started = [Keyless(a, upstream, 'Bearer agent', f'/{method}').start(method=method) for method in ('PUT', 'POST')]
    a.kill9()
    for connection, hold in started:
        connection.close()
        hold.release()
    eventually(lambda: [(found['method'], found['state']) for found in
                        b.operator('/api/operations').json()['operations']] == [('POST', 'unknown')])
    b.wait_gauge('operations_needing_operator', 1)


def test_repeat_on_one_gateway_ends_the_block_on_both(pair, upstream):
    a, b = pair(without_token='generate')
    upstream.plan('/write', drop())
    id = Keyless(a, upstream, 'Bearer agent', '/write').write().operation
    for gateway in (a, b):
        gateway.wait_gauge('operations_needing_operator', 1)
    assert a.operator(f'/api/operations/{id}/repeat', 'POST', body=b'{}').status == 200
    assert_ran(Keyless(b, upstream, 'Bearer agent', '/write').write())
    for gateway in (a, b):
        gateway.wait_gauge('operations_needing_operator', 0)
        gateway.wait_gauge('operations_open{state="unknown"}', 1)
    assert upstream.effects() == 2
