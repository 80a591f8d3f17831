"""Restoring with PostgreSQL's own tools puts every gateway on hold."""
import json
import subprocess

import psycopg
import pytest

from gateways import assert_shared, cli
from harness.gate import command
from harness.postgres import run
from harness.rules import needed
from harness.waiting import eventually
import test_sql_functions as service

LOCKED = {'route': 'POST /locked', 'fields': {'env': needed()}, 'lock': {'on': ['env'], 'fencing': 'X-Fence'}}
UNIQUE = {'route': 'POST /unique', 'fields': {'name': needed()}, 'unique': {'by': ['name']}}


def is_held(response):
    return response.status == 503 and 'counterfoil restore --acknowledge' in response.json()['detail']


def test_pg_restore(cluster, server, upstream, tmp_path):
    def write(gateway, key):
        return gateway.post('/locked', key, json={'env': 'live'})

    (anchor := tmp_path / 'anchor').mkdir()
    cluster.settings['audit']['anchors'] = [str(anchor)]
    cluster.settings.update(actions={'locked': LOCKED, 'unique': UNIQUE}, store_lease='4s')
    old = cluster.start()
    write(old, 'before')
    assert [old.post('/unique', key, json={'name': 'a'}).outcome for key in 'ab'] == ['created', 'reused']
    assert 'pg_dump' in command('backup', tmp_path / 'dump', '--data', old.data).stderr
    run('pg_dump', '--format=custom', '--file', tmp_path / 'dump', cluster.url)
    write(old, 'after')
    old.stop()
    evidence = (anchor / 'checkpoint').read_bytes()
    server.drop(cluster.url)
    cluster.url = cluster.settings['store'] = server.create()
    del cluster.settings['store_lease']
    run('pg_restore', '--single-transaction', '--dbname', cluster.url, tmp_path / 'dump')

    first, second = cluster.start(), cluster.start()
    second.stop()
    for gateway in (first, second.restart()):
        assert write(gateway, 'before').outcome == 'replayed'
        assert is_held(write(gateway, 'after'))
        reused = gateway.post('/unique', 'b', json={'name': 'a'})
        assert reused.outcome == ('replayed' if gateway.has_business_keys else 'reused')
    assert upstream.effects('/unique') == 1
    assert upstream.effects('/locked') == 2
    cli(first, 'restore', '--acknowledge')
    assert write(second, 'new').status == 201
    assert int(upstream.last('/locked').get('X-Fence')) > 2
    assert_shared(first, cluster.start(), upstream)
    assert json.dumps(cluster.entries(first)).count('restore_acknowledged') == 1
    eventually(lambda: list(anchor.glob('restored-*/checkpoint')))
    assert (anchor / 'checkpoint').read_bytes() == evidence


def test_a_slow_pg_dump_with_the_gateways_url_is_left_alone(cluster):
    url = f'{cluster.url}?application_name=payments'
    cluster.start(store=url)
    cluster.sql("CREATE TABLE public.large AS SELECT repeat('x', 100000) FROM generate_series(1, 400)")
    with subprocess.Popen(['pg_dump', '--table=public.large', url], stdout=subprocess.PIPE) as dump:
        # A gateway's own session is ended after waiting 5 s for its client.
        eventually(lambda: cluster.sql("SELECT count(*) FROM pg_stat_activity WHERE query LIKE 'COPY public.large%'"
                                       " AND query_start < now() - interval '8 s'") == '1', 60)
        assert b'dump complete' in dump.stdout.read()
    assert dump.returncode == 0


def test_sql_functions_are_held(cluster, server, upstream, tmp_path):
    def assert_sql_is_held(db):
        assert service.write(db, 'before') == 'replay'
        for call in (service.write, service.enqueue):
            with pytest.raises(psycopg.errors.OperatorIntervention, match='restore --acknowledge'):
                call(db, 'after')

    cluster.settings['actions'] = service.ACTIONS
    cluster.start().stop()
    with psycopg.connect(cluster.url, autocommit=True) as db:
        assert service.write(db, 'before') == 'new'
        for key in ('executed', 'unsent'):
            service.enqueue(db, key, body=json.dumps({'name': key}))
    run('pg_dump', '--format=custom', '--file', tmp_path / 'dump', cluster.url)
    server.drop(cluster.url)
    cluster.url = cluster.settings['store'] = server.create()
    run('pg_restore', '--single-transaction', '--dbname', cluster.url, tmp_path / 'dump')

    with psycopg.connect(cluster.url, autocommit=True) as db:
        assert_sql_is_held(db)  # no gateway has seen this database yet
        gateway = cluster.start()
        assert_sql_is_held(db)
        eventually(lambda: 'restore-hold' in str(service.wait_for(db, 'unsent', 'pending')))
        assert upstream.effects() == 0
        db.execute("DELETE FROM counterfoil.intake WHERE token = 'executed'")
        cli(gateway, 'restore', '--acknowledge')
        assert service.write(db, 'new') == 'new'
        service.enqueue(db, 'new', body='{"name": "new"}')
        for key in ('unsent', 'new'):
            service.wait_for(db, key, 'completed')
    assert sorted(seen.json()['name'] for seen in upstream.seen()) == ['new', 'unsent']


def test_marking_a_physical_restore(cluster, upstream):
    gateway = cluster.start()
    gateway.stop()
    cli(gateway, 'restore', '--in-place')
    assert is_held(gateway.restart().post('/write', 'key'))
    cli(gateway, 'restore', '--acknowledge')
    assert gateway.post('/write', 'key').status == 201
    assert upstream.effects('/write') == 1


def test_lost_commits_hold_every_gateway(cluster, upstream):
    """Only the gateway that made them can notice, but a retry may reach any other."""
    first, second = cluster.start(), cluster.start()
    assert first.post('/write', 'lost').status == 201
    cluster.sql('UPDATE counterfoil.writer SET batch = 0 WHERE slot = 1; DELETE FROM counterfoil.name')
    assert first.post('/write', 'lost').status == 503
    first.wait_log('store_lost_commits')
    assert is_held(second.post('/write', 'lost'))
    assert upstream.effects('/write') == 1
    cli(second, 'restore', '--acknowledge')
    assert second.post('/write', 'new').status == 201
