"""What a gateway does after it lost its lease or a commit."""
from gateways import WAIT, assert_shared, paused
from harness.rules import told
from harness.upstream import Hold, drop, held
from harness.waiting import eventually


def test_write_that_waited_through_a_lost_lease_is_not_sent(cluster, upstream, background):
    peer = cluster.start()
    one_connection = {'url': upstream.url, 'max_connections': 1, 'timeout': '5m', 'connect_timeout': '1m'}
    gateway = cluster.start(store_lease='4s', upstreams={'default': one_connection})
    hold = Hold()
    upstream.plan('/first', held(hold))
    try:
        background(told, gateway, '/first', 'first')
        hold.wait_entered()
        waiting = background(told, gateway, '/second', 'second')
        eventually(lambda: cluster.sql('SELECT count(*) FROM counterfoil.operation') == '2')
        with paused(gateway):
            lost = peer.post('/second', 'second', headers=WAIT)
            assert lost.state == 'unknown'
        eventually(lambda: cluster.sql('SELECT count(*) FROM counterfoil.owner') == '2')
    finally:
        hold.release()
    peer.wait_state(lost.operation, 'queued')
    assert upstream.effects('/second') == 0
    assert b'lease expired' in waiting.result().body
    assert peer.post('/second', 'second').status == 201 and upstream.effects('/second') == 1


def test_follower_becomes_ready_again_without_traffic(pair, cluster, upstream):
    _, follower = pair()
    cluster.sql('CREATE FUNCTION no_space() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE disk_full; END $$;'
                'CREATE TRIGGER no_space BEFORE UPDATE ON counterfoil.writer EXECUTE FUNCTION no_space()')
    assert follower.post('/key', 'key').status == 503 and upstream.effects() == 0
    assert follower.admin('/readyz').status == 503
    cluster.sql('DROP FUNCTION no_space CASCADE')
    eventually(lambda: follower.admin('/readyz').status == 200)


def test_a_crash_loop_does_not_lock_gateways_out(cluster, upstream):
    for _ in range(2):
        cluster.start(store_lease='4s').kill9()
    # What 298 more crashes leave: every slot is taken, and some gateways were killed while they waited for one.
    cluster.sql("""SELECT set_config('counterfoil.schema', version::text, true) FROM counterfoil.schema_version;
        INSERT INTO counterfoil.owner SELECT n, 1, 4000, int8send(n) FROM generate_series(3, 300) n;
        INSERT INTO counterfoil.writer (slot, owner) SELECT n, n FROM generate_series(3, 255) n""")
    gateway = cluster.start()
    assert 'store_waiting_for_slot' in ''.join(gateway.log)
    assert_shared(gateway, gateway, upstream)
    eventually(lambda: cluster.sql('SELECT count(*) FROM counterfoil.owner') == '1')


def test_retry_does_not_wait_for_a_write_that_nothing_can_recover(cluster, upstream):
    # A crash makes such a write due. The gateway that then drops it wakes no other gateway's waiters.
    gateway = cluster.start(version=2, accounts={'from': 'credential'}, actions={'pay': {'route': 'POST /pay'}})
    upstream.plan('/pay', drop())
    assert gateway.post('/pay', 'first').state == 'unknown'
    cluster.sql('UPDATE counterfoil.operation SET due_ms = updated_ms + 50000')
    assert gateway.post('/pay', 'first').slug == 'outcome-unknown' and upstream.effects() == 1
    assert cluster.sql('SELECT due_ms - updated_ms FROM counterfoil.operation') == '50000'
