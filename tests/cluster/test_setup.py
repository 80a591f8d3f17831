"""Ways to connect, and mistakes. Every gateway's log is also searched for the password."""
import pytest

from gateways import assert_shared, cli
from harness.certs import Certificates
from harness.gate import command, files_of
from harness.ports import reserve
from harness.postgres import TOOL, run, write_key
from harness.rules import at_once
from harness.waiting import eventually
from proxies import pgbouncer


def test_gateways_set_up_an_empty_database_at_once(cluster, upstream, server):
    added = [cluster.add(), cluster.add(), cluster.add(store=None, options=['--store', cluster.url])]
    a, b, c = at_once(3, lambda n: added[n].start())
    assert cluster.sql('SHOW is_superuser') == 'off'
    assert_shared(a, b, upstream)
    assert_shared(c, a, upstream, 'other')
    paths = [row['path'] for row in c.operator('/api/endpoints').json()['endpoints'] if row['method'] == 'GET']
    shown = [c.operator(path).body for path in paths if '{' not in path and path != '/api/events']
    assert (checked := command('config', 'check', a.config_file)).returncode == 0
    assert server.password not in repr([shown, cluster.entries(c), files_of(c.data), checked])


def test_only_the_first_gateway_warns_of_an_empty_store(cluster):
    first, second = cluster.start(), cluster.start()
    first.wait_log('store-created')
    second.stop()
    assert 'store-created' not in [line.get('event') for line in second.log_lines()]


def test_tls(cluster, own_server, upstream, tmp_path):
    certs = Certificates(tmp_path / 'certs')
    own_server.tool('stop')
    own_server.write('data/server.crt', certs.certificate.read_text())
    own_server.write('data/server.key', certs.key.read_text())
    own_server.write('data/pg_hba.conf', 'hostssl all all 127.0.0.1/32 scram-sha-256\n')
    url = own_server.start('ssl=on').url.replace('127.0.0.1', 'localhost') + '?sslmode=verify-full&sslrootcert='
    assert 'certificate' in cluster.refusal(store=f'{url}{certs.other_certificate}')
    assert_shared(cluster.start(store=f'{url}{certs.ca}'), cluster.start(store=f'{url}{certs.ca}'), upstream)
    cluster.stop()


@pytest.fixture
def pooled_url(cluster, server):
    with pgbouncer(server) as port:
        yield cluster.url.replace(f':{server.port}/', f':{port}/')
        cluster.stop()


def test_pgbouncer_transaction_pooling(pair, cluster, pooled_url, upstream):
    a, b = gateways = pair(store=pooled_url)
    at_once(20, lambda n: assert_shared(gateways[n % 2], gateways[1 - n % 2], upstream, f'key{n}'))
    b.revoke(a.key('acme', 'agent')['id'])
    cli(b, 'audit', 'rotate')
    assert sum('completed' in entry.get('events', []) for entry in cluster.entries(b)) == 20


def test_asynchronous_replica_needs_the_opt_in(cluster, own_server, standby, upstream):
    assert 'allow_async_replication' in cluster.refusal(store=own_server.url)
    gateway = cluster.start(store=own_server.url, allow_async_replication=True)
    assert_shared(gateway, gateway, upstream)
    cluster.stop()


def test_multi_host_url_follows_a_failover(pair, cluster, own_server, standby, upstream):
    own_server.tool('sql', "ALTER SYSTEM SET synchronous_standby_names = '*'; SELECT pg_reload_conf()")
    eventually(lambda: own_server.tool('sql', 'SELECT sync_state FROM pg_stat_replication') == 'sync')
    a, b = pair(store=own_server.url.replace('@', f'@127.0.0.1:{reserve()},127.0.0.1:{standby.port},'))
    created = a.post('/before', 'before')
    own_server.tool('crash')
    run(TOOL, 'exec', 'pg_ctl', 'promote', '-D', standby.directory / 'data')
    eventually(lambda: b.post('/before', 'before').body == created.body)
    eventually(lambda: a.post('/after', 'after').status == 201)
    assert upstream.effects() == 2
    cluster.stop()


@pytest.mark.parametrize('url, message', [
    ('postgresql://counterfoil:hidden@127.0.0.1:{port}/counterfoil', 'password authentication failed'),
    ('postgresql://counterfoil@127.0.0.1:{port}/counterfoil?password=hidden', 'password authentication failed'),
    ('postgres://counterfoil:hidden@127.0.0.1:{closed}/counterfoil', 'Connection refused'),
    ('{url}_missing', 'does not exist'),
    ('{url}?sslmode=require', 'SSL'),
    ('{url}?unknown=1', 'malformed'),
    ('{url}&password=hidden', 'malformed'),
    ('postgresql://counterfoil:{password}@127.0.0.1:{port}/postgres', 'grant this role CREATE'),
    ('postgresql://counterfoil:%hidden@127.0.0.1:{port}/counterfoil', 'percent-encode'),
    ('postgresql://counterfoil:x@hidden@127.0.0.1:{port}/counterfoil', 'percent-encode'),
    ('postgresql://localhost:hidden/x@127.0.0.1:{port}/counterfoil', 'percent-encode'),
    ('postgresql://localhost:hidden/counterfoil', 'malformed'),
    ('postgresql://counterfoil:hidden@[::1/counterfoil', 'malformed'),
    ('mysql://counterfoil:hidden@127.0.0.1:{closed}/counterfoil', 'neither sqlite nor a PostgreSQL URL'),
    ('{url}${{hidden', 'variable'),
])
def test_wrong_url(cluster, server, url, message):
    output = cluster.refusal(store=url.format(url=cluster.url, port=server.port, closed=reserve(),
                                              password=server.password))
    assert message in output and 'hidden' not in output.replace(str(cluster.directory), '')


def test_wrong_master_key_or_schema_version(cluster, tmp_path):
    cluster.start().stop()
    assert 'needs a master_key' in cluster.refusal(master_key=None)
    assert 'master key does not open' in cluster.refusal(master_key={'file': write_key(tmp_path / 'other.key')})
    assert 'audit.origin cannot change' in cluster.refusal(audit={'origin': 'another.example'})
    cluster.sql('UPDATE counterfoil.schema_version SET version = 999')
    assert 'schema version 999' in cluster.refusal()


def test_data_directory_belongs_to_one_store(cluster, server):
    shared, embedded = cluster.start(), cluster.start(store='sqlite')
    assert 'in use by another counterfoil' in cluster.refusal(data=shared.data)
    cluster.stop()
    assert 'belongs to a PostgreSQL store' in cluster.refusal(data=shared.data, store='sqlite')
    assert 'another PostgreSQL database' in cluster.refusal(data=shared.data, store=server.create())
    assert 'store migrate' in cluster.refusal(data=embedded.data)
    for gateway in (shared, embedded):
        assert gateway.restart().post('/write', 'key').outcome == 'created'
