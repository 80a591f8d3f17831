"""A run whose connections a balancer spreads over two gateways."""
from harness.client import Connection
from harness.fleet import ACTIONS, HOST, Agent, Proxy
from harness.ports import reserve
from harness.upstream import drop
from harness.waiting import eventually

PAY = {'route': 'POST /pay', 'unique': {'per': 'task'}}


def test_either_gateway_reports_the_writes_of_both(cluster, upstream):
    cluster.settings.update(upstreams={'default': {'url': upstream.url, 'hosts': [HOST]}}, accounts={'from': 'key'},
                            undeclared='record', actions=ACTIONS | {'pay': PAY})
    own = [{'proxy': {'listen': f'127.0.0.1:{reserve()}'}} for _ in range(2)]
    first = Proxy(cluster.start(**own[0]), own[0])
    here = first.agent(task='t')
    there = Agent(Proxy(cluster.start(**own[1]), own[1]), here.key, 't', here.attempt)
    upstream.plan('/pay', drop())
    there.send('/pay')
    assert here.send('/bill') == there.send('/bill') and upstream.effects() == 2
    with Connection(first.port) as connection:
        report = connection.request('POST', '/.counterfoil/run?connections=3', here.lines).json()
    assert (report['partial'], report['writes'], report['replayed']) == (1, 3, 1)
    assert [(line['kind'], line['path']) for line in report['attention']['items']] == [('unknown', '/pay')]
    eventually(lambda: [(run['id'], run['state'], run['counts']['writes'])
                        for run in there.proxy.gate.operator('/api/runs').json()['runs']]
               == [(here.attempt, 'ended', 3)])
