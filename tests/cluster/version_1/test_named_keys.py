"""Named business keys on several gateways."""
import pytest

from harness.gate import command
from harness.run import Shell
from run.version_1.test_named import BY_INVOICE, Agent


@pytest.fixture
def start(tmp_path, upstream):
    """start(gateway): a run with a new access token."""
    shell = Shell(tmp_path)
    yield lambda gateway: Agent(shell, upstream, None, '--data', gateway.data, *BY_INVOICE)
    shell.stop()


def test_two_gateways_race_for_one_key(pair, start, upstream):
    agents = [start(gateway) for gateway in pair()]
    for invoice in range(20):
        connections = [agent.begin('/pay', {'invoice': invoice, 'memo': agent.token}) for agent in agents]
        assert sorted(connection.getresponse().status for connection in connections) == [201, 409]
    assert upstream.effects() == 20


def test_keys_move_with_the_store(cluster, start, upstream):
    old = cluster.start(store=None)
    first = start(old)
    assert first.pay() == 'obj_1'
    voided = first.begin('/pay', {'invoice': 'B'}).getresponse().getheader('Operation-Id')
    assert old.operator(f'/api/operations/{voided}/repeat', 'POST', {'free_key': True}).status == 200
    first.run.end()
    old.stop()
    assert command('store', 'migrate', '--config', old.config_file, '--store', cluster.url, seconds=120).returncode == 0
    second = start(cluster.start(data=old.data))
    assert [second.pay(), second.pay('B')] == ['business-key-taken', 'obj_3']
    second.token = first.token
    assert second.pay(memo='again') == 'obj_1' and upstream.effects() == 3
