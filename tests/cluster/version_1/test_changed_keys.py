"""Gateways of both versions on one database send nothing twice."""
from test_changed_keys import file, pay


def test_version_1_gateway_leaves_new_writes_to_version_2(cluster, upstream):
    older = cluster.start(**file('invoice', version=1))
    assert pay(older, 'A') == 201
    newer = cluster.start(**file('invoice'))
    assert [pay(newer, 'A'), pay(newer, 'B'), pay(older, 'B'), upstream.effects()] == [201, 201, 503, 2]


def test_version_1_gateway_does_not_call_a_retry_another_callers(cluster, upstream):
    keyed = {'actions': {'payments': {'route': 'POST /pay'}}}
    older, newer = cluster.start(**file(version=1) | keyed), cluster.start(**file() | keyed)
    statuses = [gateway.post('/pay', 'one', account='Bearer shop').status for gateway in (newer, older, newer)]
    assert (statuses, upstream.effects()) == ([201, 503, 201], 1)
