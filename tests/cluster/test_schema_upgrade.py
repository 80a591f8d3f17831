"""Databases that earlier releases wrote (see record_release.py), and change capture."""
import json
import subprocess
import threading
import time

import psycopg
import pytest

from gateways import assert_shared, cli
from harness.postgres import run
from harness.rules import said
from harness.waiting import eventually
from record_release import FIXTURES, SCHEMAS
from upgrade import scenario
from upgrade import test_upgrade as released

# The statements with which 0.2.0 renews its leases and attaches to its writer row.
HEARTBEAT = """INSERT INTO counterfoil.owner (id, heartbeat, lease_ms, instance) VALUES (7, 1, 4000, 'old')
    ON CONFLICT (id) DO UPDATE SET heartbeat = owner.heartbeat + 1"""
OLD_STATEMENTS = [
    HEARTBEAT,
    "INSERT INTO counterfoil.gateway VALUES ('old', 'old', '', 0, 0, counterfoil.clock_ms())",
    "UPDATE counterfoil.leader SET instance = 'old', renewed_ms = counterfoil.clock_ms()",
    'UPDATE counterfoil.writer SET fence = fence + 1 WHERE slot = 1',
]
WITHOUT_IDENTITY = """SELECT relname FROM pg_class c WHERE relnamespace = 'counterfoil'::regnamespace AND relkind = 'r'
    AND relreplident <> 'f' AND NOT EXISTS (SELECT FROM pg_index WHERE indrelid = c.oid AND indisprimary)"""
# A file does not load unless it keeps the recorded business keys.
PAYMENTS = {'payments': json.loads(scenario.CONFIG)['actions']['payments']}
ORIGIN = f'http://127.0.0.1:{scenario.UPSTREAM_PORT}'


def publish(server, url):
    """As Debezium does by default."""
    server.tool('sql', f'\\connect {url.rpartition("/")[2]}\nCREATE PUBLICATION dbz_publication FOR ALL TABLES')


def restore(cluster, dump):
    run('pg_restore', '--single-transaction', '--dbname', cluster.url, dump)
    cluster.sql('UPDATE counterfoil.store SET location = counterfoil.location()')  # the original, not a restore


def shift_clock(cluster, seconds):
    """Gateways follow the database's clock."""
    cluster.sql(f"""CREATE FUNCTION public.clock_timestamp() RETURNS timestamptz
        RETURN pg_catalog.clock_timestamp() + '{seconds} s';
        ALTER DATABASE {cluster.url.rpartition('/')[2]} SET search_path = public, pg_catalog;
        UPDATE counterfoil.audit_pending SET at_ms = counterfoil.clock_ms()""")


@pytest.fixture
def recording(release, cluster, tmp_path):
    subprocess.run(['tar', '--no-same-owner', '-xpf', FIXTURES[release], '-C', tmp_path], check=True)
    restore(cluster, tmp_path / 'dump')
    assert cluster.sql('TABLE counterfoil.schema_version') == SCHEMAS[release]
    return json.loads((tmp_path / 'recording.json').read_text())


@pytest.mark.parametrize('release, is_published', [('a91b8186', False), ('a91b8186', True), ('c59dc684', True)])
def test_released_database_upgrades_and_its_keys_replay(cluster, server, release, recording, tmp_path, is_published):
    # Set the clock to just after the recording, so that nothing expires.
    shift_clock(cluster, int(recording['time'] + released.DOWNTIME_SECONDS - time.time()))
    if is_published:
        publish(server, cluster.url)
    upstream = scenario.start_upstream()
    try:
        for who in [*scenario.CALLERS, 'journal']:
            upstream.always(f'/tickets/{who}', said({'id': f'ticket-{who}', 'name': who}, works=False))
        gateway = cluster.start(**json.loads(scenario.CONFIG), data=tmp_path / 'data')
        for path in ('/plain', '/forms', '/payments', '/rejected'):
            released.test_a_finished_key_replays(gateway, upstream, recording, path)
        # What the killed gateway was sending becomes unknown in the first sweep after its lease expires.
        eventually(lambda: not gateway.operator('/api/operations?state=running').json()['operations'])
        released.test_an_unknown_outcome_is_not_sent_again(gateway, upstream, '/running')
        released.assert_unknown_outcomes_are_reported(gateway, recording)
        released.test_a_budget_keeps_its_balance(gateway, upstream)
        released.test_a_business_key_stays_taken(gateway, upstream, recording, release)
        for check in (released.test_a_probe_resolves_an_unknown_outcome, released.test_a_queued_request_is_sent_once,
                      released.test_a_resend_keeps_its_upstream_key,
                      released.test_an_approval_request_keeps_the_first_of_two_approvals,
                      released.test_a_lock_stays_held_until_its_holder_is_resolved):
            check(gateway, upstream, recording)
        assert cluster.entries(gateway)
    finally:
        cluster.stop()
        upstream.stop()


@pytest.mark.parametrize('release', SCHEMAS)
def test_releases_do_not_run_together(cluster, release, recording, upstream, background):
    is_stopped, as_released = threading.Event(), f"SET counterfoil.schema = '{SCHEMAS[release]}'"

    def run_old_gateway():
        with psycopg.connect(cluster.url, autocommit=True) as db:
            db.execute(as_released)
            while db.execute(HEARTBEAT) and not is_stopped.wait(0.1):
                pass

    cluster.sql(f'{as_released}; {HEARTBEAT}')
    running = background(run_old_gateway)
    try:
        assert 'gateways of an older release are running' in cluster.refusal()
        assert cluster.sql('TABLE counterfoil.schema_version') == SCHEMAS[release]
    finally:
        is_stopped.set()
    running.result()

    # The old gateway is only paused. When it wakes up after the upgrade, it can do nothing.
    position = cluster.sql("SELECT concat_ws(', ', slot, fence, batch) FROM counterfoil.writer WHERE slot = 1")
    gateway = cluster.start(actions=PAYMENTS, upstreams={'default': {'url': upstream.url, 'moved_from': ORIGIN}})
    gateway.wait_log('store_migrated')
    with psycopg.connect(cluster.url, autocommit=True) as db:
        db.execute(as_released)
        with pytest.raises(psycopg.errors.SerializationFailure):
            db.execute(f"SELECT counterfoil.advance({position}, 0, '{{0, 0, 0, 0, 0, 0, 0, 0}}')")
        for statement in OLD_STATEMENTS:
            with pytest.raises(psycopg.Error, match='upgrade counterfoil'):
                db.execute(statement)
    assert_shared(gateway, gateway, upstream)


@pytest.mark.parametrize('when', ['before the first start', 'while gateways run'])
def test_publication_for_all_tables(cluster, server, upstream, when):
    if when == 'before the first start':
        publish(server, cluster.url)
    a = cluster.start()
    if when == 'while gateways run':
        publish(server, cluster.url)
    b = cluster.start()
    assert_shared(a, b, upstream)
    b.revoke(a.key('acme', 'agent')['id'])
    cli(a, 'audit', 'rotate')
    assert any('completed' in entry.get('events', []) for entry in cluster.entries(b))
    assert cluster.sql(WITHOUT_IDENTITY) == ''
