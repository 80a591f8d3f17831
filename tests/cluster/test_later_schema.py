"""A later release's migrations, beside gateways of this release. The upgrade is the gateway's own code."""
import collections
import contextlib
import subprocess
import threading

import psycopg
import pytest

from gateways import assert_shared, cli, paused
from harness.gate import BINARY, command
from harness.postgres import run
from harness.waiting import WAIT_SECONDS, eventually
from proxies import pgbouncer
from test_backup import is_held
from test_credentials import cookie, sign_in
from test_schema_upgrade import HEARTBEAT, OLD_STATEMENTS, WITHOUT_IDENTITY, publish

Migration = collections.namedtuple('Migration', 'oldest_release index sql')

FILE = {'version': 2, 'undeclared': 'keyed', 'accounts': {'from': 'credential'},
        'actions': {'payments': {'route': 'POST /payments', 'unique': {'by': ['invoice']}}}}
TABLE = Migration('0.9.0', '', 'CREATE TABLE counterfoil.later (op bigint PRIMARY KEY'
                               ' REFERENCES counterfoil.operation ON DELETE CASCADE)')
# Functions return the rows of `receiver`, so a column there would need new functions.
COLUMNS = Migration('0.9.0', '', """DO $$ DECLARE name text; BEGIN
    FOR name IN SELECT tablename FROM pg_tables WHERE schemaname = 'counterfoil' AND tablename <> 'receiver' LOOP
        EXECUTE format('ALTER TABLE counterfoil.%I ADD later_fact bigint', name);
    END LOOP; END $$""")
INDEX = Migration('0.9.0', 'later_index', 'CREATE INDEX CONCURRENTLY later_index ON counterfoil.operation (created_ms)')
ADDITIONS = TABLE, COLUMNS, INDEX
BREAKING = Migration('0.100.0', '', 'CREATE TABLE counterfoil.required (op bigint PRIMARY KEY)')
IS_VALID = "SELECT indisvalid FROM pg_index WHERE indexrelid = to_regclass('counterfoil.later_index')"
WAITING = "FROM pg_stat_activity WHERE datname = current_database() AND wait_event_type = 'Lock' AND query LIKE "
INVOICES_MAX = 20000


@pytest.fixture(autouse=True)
def version_2(cluster):
    cluster.settings.update(FILE)


def later_release(url, *migrations):
    return [BINARY.parent / 'tests/store/later_release', url, *sum(migrations, ())]


def upgrade(url, *migrations):
    """Returns the error, or an empty string."""
    done = subprocess.run(later_release(url, *migrations), capture_output=True, text=True, timeout=180)
    assert done.returncode == bool(done.stderr), done
    return done.stderr


def schema(cluster):
    return int(cluster.sql('SELECT version FROM counterfoil.schema_version'))


def pay(gateway, invoice):
    return gateway.post('/payments', json={'invoice': invoice})


@contextlib.contextmanager
def traffic(background, upstream, name, *gateways):
    """Each gateway pays invoices, and the next replays them. No request may fail."""
    def work(first, second):
        for number in range(INVOICES_MAX):
            invoice = f'{name}-{first.port}-{number}'
            created, replayed = pay(first, invoice), pay(second, invoice)
            assert (created.status, replayed.outcome, replayed.body) == (201, 'replayed', created.body)
            paid.append(invoice)
            if is_over.wait(0.005):
                return

    def await_payments():
        count = len(paid) + 10
        eventually(lambda: len(paid) > count or any(client.done() for client in clients))

    paid, is_over, before = [], threading.Event(), len(upstream.seen('/payments'))
    clients = [background(work, gateway, gateways[i - 1]) for i, gateway in enumerate(gateways)]
    try:
        await_payments()
        yield await_payments
        await_payments()
    finally:
        is_over.set()
    for client in clients:
        client.result()
    assert sorted(seen.json()['invoice'] for seen in upstream.seen('/payments')[before:]) == sorted(paid)


@contextlib.contextmanager
def dump_in_progress(cluster):
    """The snapshot and locks of a pg_dump."""
    with psycopg.connect(cluster.url, autocommit=True) as db:
        tables = cluster.sql("SELECT string_agg(schemaname || '.' || tablename, ',') FROM pg_tables"
                             " WHERE schemaname = 'counterfoil'")
        db.execute(f'BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1; LOCK {tables} IN ACCESS SHARE MODE')
        yield


def use_console(first, second):
    session = cookie(sign_in(first, link=cli(first, 'console').split()[0].rpartition('/')[2]))
    for path in 'session', 'operations', 'approvals', 'keys':
        assert second.admin(f'/api/{path}', headers=session).status == 200


def test_gateways_serve_restart_and_back_up_while_the_schema_grows(cluster, server, upstream, background, tmp_path):
    publish(server, cluster.url)
    a, b = cluster.start(), cluster.start()
    before, first = schema(cluster), pay(a, 'first')
    use_console(a, b)  # so that its statements are prepared
    with traffic(background, upstream, 'upgrade', a, b):
        assert upgrade(cluster.url, *ADDITIONS) == ''
        use_console(a, b)
    assert (schema(cluster), cluster.sql(IS_VALID), cluster.sql(WITHOUT_IDENTITY)) == (before + 3, 't', '')
    assert not [line for line in a.log + b.log if '"level":"error"' in line]

    # What the later release stores survives this one's restarts and backups.
    cluster.sql('UPDATE counterfoil.operation SET later_fact = 7'
                ' WHERE op = (SELECT min(op) FROM counterfoil.operation);'
                'INSERT INTO counterfoil.later SELECT op FROM counterfoil.operation WHERE later_fact = 7')
    for restarted, other in (a, b), (b, a):
        with traffic(background, upstream, 'restart', other):
            restarted.stop()
            assert pay(restarted.restart(), 'first').body == first.body
    with traffic(background, upstream, 'backup', a, b):
        cli(a, 'audit', 'rotate')
        run('pg_dump', '--format=custom', '--file', tmp_path / 'dump', cluster.url)
    assert cluster.entries(b)

    cluster.stop()
    server.drop(cluster.url)
    cluster.url = cluster.settings['store'] = server.create()
    run('pg_restore', '--single-transaction', '--no-publications', '--dbname', cluster.url, tmp_path / 'dump')
    restored = cluster.start()
    assert pay(restored, 'first').body == first.body and is_held(pay(restored, 'new'))
    cli(restored, 'restore', '--acknowledge')
    assert_shared(restored, cluster.start(), upstream)
    assert cluster.sql('SELECT o.later_fact FROM counterfoil.later JOIN counterfoil.operation o USING (op)') == '7'
    assert schema(cluster) == before + 3


@pytest.mark.parametrize('migration, statement', [(COLUMNS, '%LOCK counterfoil%'), (INDEX, 'CREATE INDEX%')],
                         ids=['columns', 'index'])
def test_upgrade_that_waits_for_a_backup_stops_no_gateway(cluster, pair, upstream, background, migration, statement):
    a, b = pair()
    before = schema(cluster)
    with traffic(background, upstream, 'waiting', a) as await_payments:
        with dump_in_progress(cluster):
            upgrades = [background(upgrade, cluster.url, migration) for _ in range(2)]
            eventually(lambda: cluster.sql(f"SELECT pid {WAITING} '{statement}'"))
            b.stop()
            assert_shared(b.restart(), a, upstream)
            await_payments()
            assert schema(cluster) == before
        assert [each.result() for each in upgrades] == ['', '']
    assert schema(cluster) == before + 1


def test_interrupted_index_is_built_again(cluster, background):
    assert upgrade(cluster.url) == ''
    before = schema(cluster)
    with dump_in_progress(cluster):
        interrupted = background(upgrade, cluster.url, INDEX)
        eventually(lambda: cluster.sql(f"SELECT pg_cancel_backend(pid) {WAITING} 'CREATE INDEX%'"))
        assert 'canceling statement' in interrupted.result(WAIT_SECONDS)
    assert (schema(cluster), cluster.sql(IS_VALID)) == (before, 'f')
    assert upgrade(cluster.url, INDEX) == ''
    assert (schema(cluster), cluster.sql(IS_VALID)) == (before + 1, 't')


def test_index_of_a_killed_gateway_is_awaited(cluster, background):
    """The server goes on with that build, also beyond the role's statement_timeout."""
    assert upgrade(cluster.url) == ''
    before = schema(cluster)
    with dump_in_progress(cluster):
        with subprocess.Popen(later_release(f'{cluster.url}?options=-cstatement_timeout%3D3s', INDEX)) as killed:
            eventually(lambda: cluster.sql(f"SELECT pid {WAITING} 'CREATE INDEX%'"))
            killed.kill()
        restarted = background(upgrade, cluster.url, INDEX)
        eventually(lambda: cluster.sql(f"SELECT pid {WAITING} 'CREATE INDEX%' AND now() - query_start > '4 s'"))
        assert not cluster.sql(f"SELECT pid {WAITING} 'DROP INDEX%'")
    assert restarted.result() == '' and (schema(cluster), cluster.sql(IS_VALID)) == (before + 1, 't')


def test_failed_migration_changes_nothing(cluster, pair, upstream):
    a, b = pair()
    before = schema(cluster)
    assert 'division by zero' in upgrade(cluster.url, TABLE, TABLE._replace(sql='SELECT 1 / 0'))
    assert (schema(cluster), cluster.sql("SELECT to_regclass('counterfoil.later')")) == (before, '')
    assert_shared(a, b, upstream)


def test_upgrade_behind_pgbouncer(cluster, own_server, upstream, background):
    with pgbouncer(own_server) as port:
        url = own_server.url.replace(f':{own_server.port}/', f':{port}/')
        with traffic(background, upstream, 'pooled', cluster.start(store=url), cluster.start(store=url)):
            assert upgrade(url, *ADDITIONS) == ''
        assert_shared(cluster.start(store=url), cluster.gateways[0], upstream)
        cluster.stop()


@pytest.mark.parametrize('earlier', [(), ADDITIONS], ids=['first', 'after-additions'])
def test_migration_that_needs_a_later_release(cluster, upstream, earlier):
    """It waits until this release has stopped, and locks out a gateway that was only frozen."""
    assert upgrade(cluster.url, *earlier) == ''
    gateway, before = cluster.start(), schema(cluster)
    migrations = *earlier, BREAKING, TABLE._replace(sql='SELECT 1')
    assert 'its upgrade needs at least 0.100.0' in upgrade(cluster.url, *migrations)
    assert schema(cluster) == before and pay(gateway, 'before').status == 201
    with paused(gateway):
        eventually(lambda: upgrade(cluster.url, *migrations) == '')  # its last heartbeat may still arrive
    assert pay(gateway, 'after').status == 503 and upstream.effects('/payments') == 1
    gateway.wait_log('upgrade counterfoil')
    gateway.kill9()
    assert 'upgrade counterfoil to at least 0.100.0' in cluster.refusal()


def test_migration_without_a_declaration_is_refused(cluster):
    assert upgrade(cluster.url, TABLE) == ''
    gateway = cluster.start()
    assert cluster.sql('SELECT release FROM counterfoil.owner') == command('--version').stdout.split()[1]
    cluster.sql('UPDATE counterfoil.schema_version SET version = version + 1')
    gateway.wait_log('upgrade counterfoil')
    gateway.kill9()
    assert f'schema version {schema(cluster)}' in cluster.refusal()


@contextlib.contextmanager
def other_release(cluster, background, settings, name):
    """Registers and sends heartbeats as a gateway does."""
    def beat():
        while db.execute(heartbeat) and not is_over.wait(0.1):
            pass

    heartbeat, is_over = HEARTBEAT.replace("'old'", "sha256('other')"), threading.Event()
    with psycopg.connect(cluster.url, autocommit=True) as db:
        db.execute(f"{settings}; {heartbeat}; INSERT INTO counterfoil.gateway VALUES ('other', '{name}', '', 0, 0, 0)")
        beating = background(beat)
        try:
            yield
        finally:
            is_over.set()
        beating.result()


def test_release_0_10_0_comes_after_0_9_0(cluster, upstream, background):
    """As text it comes before. A migration for 0.9.0 lets this release in, and one for 0.10.0 keeps 0.9.0 out."""
    assert upgrade(cluster.url, TABLE) == ''
    gateway = cluster.start()
    migrations = TABLE, Migration('0.10.0', '', 'SELECT 1'), Migration('0.9.0', '', 'SELECT 1')
    settings = f"SET counterfoil.schema = {schema(cluster)}; SET counterfoil.release = '0.9.0'"
    with other_release(cluster, background, settings, 'host, pid 7, release 0.9.0'):
        assert 'its upgrade needs at least 0.10.0' in upgrade(cluster.url, *migrations)
    assert upgrade(cluster.url, *migrations) == ''
    assert_shared(gateway, cluster.start(), upstream)
    with psycopg.connect(cluster.url, autocommit=True) as db:
        db.execute(settings)
        for statement in OLD_STATEMENTS:
            with pytest.raises(psycopg.Error, match='upgrade counterfoil'):
                db.execute(statement)


def test_oldest_release_rises_beside_gateways_that_are_new_enough(cluster, background):
    assert upgrade(cluster.url, TABLE) == ''
    settings = f"SET counterfoil.schema = {schema(cluster)}; SET counterfoil.release = '0.100.0'"
    with other_release(cluster, background, settings, 'host, pid 7, release 0.100.0'):
        assert upgrade(cluster.url, TABLE, BREAKING) == ''
        heartbeat = cluster.sql('SELECT heartbeat FROM counterfoil.owner')
        eventually(lambda: cluster.sql('SELECT heartbeat FROM counterfoil.owner') != heartbeat)


@pytest.mark.parametrize('name, is_older', [('host, pid 7', True), ('host, pid 7, release 0.11.0', True),
                                            ('host, pid 7, release 0.12.0', False)])
def test_gateway_that_ran_through_migration_7_has_its_release_in_its_name(cluster, background, name, is_older):
    assert upgrade(cluster.url) == ''
    settings = f'SET counterfoil.schema = {schema(cluster) + 1}'  # so that its heartbeats go on afterwards
    with other_release(cluster, background, settings, name):
        said = upgrade(cluster.url, Migration('0.12.0', '', 'SELECT 1'))
    assert ('needs at least 0.12.0' in said) == is_older and bool(said) == is_older
