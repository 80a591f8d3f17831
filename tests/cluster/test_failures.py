"""Gateways and the database fail. Nothing executes twice, and nothing needs a restart."""
import pytest

from gateways import WAIT, Cluster, paused
from harness.rules import told
from harness.upstream import Hold, drop, held
from harness.waiting import eventually

NO_WAIT = {'Prefer': 'wait=0'}


@pytest.fixture
def in_flight(upstream, background):
    """Starts a write that stays in the upstream until its hold is released."""
    holds = []

    def start(gateway, key='key', **options):
        holds.append(Hold())
        upstream.plan(f'/{key}', held(holds[-1]))
        response = background(told, gateway, f'/{key}', key, **options)
        holds[-1].wait_entered()
        return holds[-1], response

    yield start
    for hold in holds:
        hold.release()


def test_dead_gateways_write_becomes_unknown(cluster, upstream, in_flight):
    a, b = cluster.start(store_lease='4s'), cluster.start()
    in_flight(a)
    hold, survivor = in_flight(b, 'other')
    a.kill9()
    assert b.post('/key', 'key', headers=WAIT).state == 'unknown'
    hold.release()
    assert survivor.result().status == 201
    b.wait_gauge('cluster_leader', 1)
    assert a.restart().post('/key', 'key').state == 'unknown' and upstream.effects('/key') == 1
    assert [entry['token'] for entry in cluster.entries(b) if entry.get('to') == 'unknown'] == ['key']


def test_starting_gateway_recovers_only_its_own_writes(pair, cluster, upstream, in_flight):
    a, b = pair(store_lease='5m')
    hold, response = in_flight(a)
    in_flight(b, 'lost')
    b.kill9()
    for started in (b.restart(), cluster.start()):
        assert started.post('/key', 'key', headers=NO_WAIT).state == 'running'
        assert started.post('/lost', 'lost', headers=WAIT).state == 'unknown'
    hold.release()
    assert response.result().status == 201 and upstream.effects() == 2


def test_paused_gateway_records_its_late_response(cluster, upstream, in_flight):
    b, a = cluster.start(), cluster.start(store_lease='4s')
    hold, _ = in_flight(a)
    with paused(a):
        lost = b.post('/key', 'key', headers=WAIT)
        assert lost.state == 'unknown'
    hold.release()
    b.wait_state(lost.operation, 'completed')
    eventually(lambda: a.post('/next', 'next').status == 201)
    assert upstream.effects() == 2


@pytest.mark.parametrize('how', ['stop', 'crash'])
def test_database_outage(own_server, upstream, in_flight, tmp_path, request, how):
    cluster = Cluster(tmp_path, own_server.url, upstream)
    request.addfinalizer(cluster.stop)
    a, idle = gateways = cluster.start(), cluster.start()
    before = a.post('/before', 'before')
    hold, response = in_flight(a)
    own_server.tool(how)
    hold.release()
    assert response.result().status >= 500
    assert a.post('/during', 'during').status == a.post('/before', 'before').status == 503
    assert a.operator('/api/keys', 'POST', {'account': 'acme', 'agent': 'a', 'role': 'agent'}).status == 503
    for gateway in gateways:
        eventually(lambda: gateway.admin('/readyz').status == 503)
        assert gateway.admin('/healthz').status == gateway.operator('/metrics').status == 200
    assert upstream.seen('/during') == []
    own_server.start()
    for gateway in gateways:
        gateway.wait_ready()
    assert idle.post('/before', 'before').body == before.body
    assert a.post('/during', 'during').outcome == 'created'
    eventually(lambda: idle.post('/key', 'key').outcome == 'replayed')
    assert upstream.effects() == 3
    assert sum(entry.get('to') == 'completed' for entry in cluster.entries(idle)) == 3
    own_server.tool(how)
    a.terminate()
    assert a.wait_exit() == 0


def test_failing_statements_stop_new_writes_until_they_work(cluster, upstream) -> None:
    """The gateway also counts its unknown writes every second, with the column that is renamed here."""
    gateway = cluster.start()
    upstream.plan('/lost', drop())
    assert gateway.post('/lost', 'lost').state == 'unknown'
    cluster.sql('ALTER TABLE counterfoil.operation RENAME origin_flags TO renamed')
    gateway.wait_log('store_statement_failed')
    assert gateway.post('/new', 'new').status == 503 and upstream.seen('/new') == []
    cluster.sql('ALTER TABLE counterfoil.operation RENAME renamed TO origin_flags')
    eventually(lambda: gateway.post('/new', 'new').outcome == 'created')
    assert gateway.post('/lost', 'lost').state == 'unknown' and upstream.effects() == 2
