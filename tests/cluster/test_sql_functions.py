"""counterfoil.claim, finish and enqueue, called as a service would."""
import contextlib
import json
import os
import subprocess
import uuid

import psycopg
import pytest
from psycopg import errors

from gateways import cli
from harness.gate import BINARY, ROOT
from harness.people import Person
from harness.ports import reserve
from harness.rules import at_once, needed
from harness.upstream import Hold, answer, held
from harness.waiting import eventually

OUTBOX = {'dispatch': 'outbox', 'fields': {'name': needed()}}
ACTIONS = {
    'mail': {'route': 'POST /mail', **OUTBOX, 'unique': {'by': ['name']}},
    'plain': {'route': 'POST /plain', **OUTBOX},
    'wire': {'route': 'POST /wire', **OUTBOX, 'approval': {'when': 'always'}},
    'direct': {'route': 'POST /direct', 'fields': {'name': needed()}},
}


@pytest.fixture
def gateway(cluster):
    cluster.settings['actions'] = ACTIONS
    return cluster.start()


@pytest.fixture
def connect(server, cluster, gateway):
    """Connections of a role that may use the accounts acme and globex."""
    role = f'service_{uuid.uuid4().hex}'
    server.tool('sql', f"CREATE ROLE {role} LOGIN PASSWORD '{server.password}'")
    cluster.sql(f"SELECT counterfoil.grant_account('{role}', unnest(ARRAY['acme', 'globex']))")
    with contextlib.ExitStack() as stack:
        yield lambda: stack.enter_context(psycopg.connect(cluster.url, user=role, autocommit=True))


def claim(db, key, fingerprint='request', account='acme'):
    return db.execute('SELECT * FROM counterfoil.claim(%s, %s, %s)', (account, key, fingerprint)).fetchone()


def finish(db, key, account='acme', retention='1 day', tombstone='1 day'):
    db.execute("SELECT counterfoil.finish(%s, %s, 'résultat', 201, %s, %s)", (account, key, retention, tombstone))


def write(db, key, fingerprint='request', account='acme', **lifetime):
    with db.transaction():
        outcome = claim(db, key, fingerprint, account)[0]
        if outcome == 'new':
            finish(db, key, account, **lifetime)
    return outcome


def enqueue(db, key, path='/mail', body='{"name": "a"}', headers=None, account='acme'):
    db.execute("SELECT counterfoil.enqueue(%s, %s, 'POST', %s, %s, %s)",
               (account, key, path, body, json.dumps(headers or {})))


def wait_for(db, key, state, account='acme'):
    """The operation and problem of the newest request with this key."""
    return eventually(lambda: db.execute(
        'SELECT operation, problem FROM (SELECT * FROM counterfoil.enqueued(%s, %s) ORDER BY id DESC LIMIT 1) newest'
        ' WHERE state = %s', (account, key, state)).fetchone(), what=f'{key} being {state}')


def test_sql_and_http_agree_and_keep_separate_keys(cluster, connect):
    db, gateway = connect(), cluster.start(accounts={'from': 'key'})
    credentials = {account: 'Bearer ' + gateway.key(account, 'agent')['key'] for account in ('acme', 'globex')}
    names = {'created': 'new', 'replayed': 'replay', 'conflict': 'conflict', None: 'invalid'}
    for account, key, body, expected in [
        ('acme', 'k', 'a', 'new'), ('acme', 'k', 'a', 'replay'), ('acme', 'k', 'b', 'conflict'),
        ('acme', 'k', 'a', 'replay'), ('acme', 'K', 'b', 'new'), ('globex', 'k', 'b', 'new'),
        ('acme', 'k' * 255, '', 'new'), ('acme', "!'%~", '\\', 'new'), ('acme', 'k' * 256, 'a', 'invalid'),
        ('acme', '', 'a', 'invalid'), ('acme', None, 'a', 'invalid'),
    ]:
        over_http = names[gateway.post('/write', key, json=body, account=credentials[account]).outcome]
        try:
            in_sql = write(db, key, body, account)
        except errors.InvalidParameterValue:
            in_sql = 'invalid'
        assert over_http == in_sql == expected, key
    for key in 'a b', 'é':  # only HTTP takes these
        assert gateway.post('/write', key, account=credentials['acme']).outcome == 'created'
        with pytest.raises(errors.InvalidParameterValue):
            write(db, key)
    assert claim(db, 'k', b'a') == ('replay', 'résultat', 201)
    assert claim(db, 'k', 'b') == ('conflict', None, None)
    assert json.dumps(cluster.entries(gateway)).count('"source": "sql"') == 5
    cli(gateway, 'audit', 'verify', '--state', gateway.data, '--vkey', cluster.verifier_key())


@pytest.mark.parametrize('level', ['READ_COMMITTED', 'REPEATABLE_READ', 'SERIALIZABLE'])
def test_one_transaction_wins(connect, level):
    first, second, *_ = connections = [connect() for _ in range(4)]
    for db in connections:
        db.isolation_level = psycopg.IsolationLevel[level]
    with first.transaction(force_rollback=True):
        assert [write(first, 'key'), write(second, 'key')] == ['new', 'running']
    stale = contextlib.nullcontext() if level == 'READ_COMMITTED' else pytest.raises(errors.SerializationFailure)
    with stale, second.transaction():
        second.execute('SELECT 1')  # takes the snapshot
        assert write(first, 'key') == 'new'
        assert write(second, 'key') == 'replay'

    def settle(db, key):
        with contextlib.suppress(errors.SerializationFailure):
            return write(db, key).replace('running', '')

    outcomes = at_once(4, lambda n: [eventually(lambda: settle(connections[n], f'k{i}')) for i in range(20)])
    assert all(sorted(race) == ['new', 'replay', 'replay', 'replay'] for race in zip(*outcomes))


def test_misuse_is_rejected(cluster, connect):
    db = connect()
    with pytest.raises(errors.ObjectNotInPrerequisiteState, match='without counterfoil.finish'):
        claim(db, 'key')
    assert write(db, 'key') == 'new'
    for key in ('key', 'unclaimed'):
        with pytest.raises(errors.ObjectNotInPrerequisiteState):
            finish(db, key)
    for call in ("claim('other', 'k', 'f')", "finish('other', 'k', '')", "enqueue('other', 'k', 'POST', '/')",
                 "enqueued('other', 'k')", "grant_account(current_user, '*')", 'service_claim', 'intake'):
        with pytest.raises(errors.InsufficientPrivilege):
            db.execute(f'SELECT * FROM counterfoil.{call}')
    for wrong in ({'path': 'mail'}, {'path': '/mail\n'}, {'body': None}, {'body': 'x' * (2 ** 20 + 1)},
                  {'headers': {'A': 'b\r\nC: d'}}, {'headers': {'A': None}}, {'headers': [1]}, {'account': 'inbox/a'}):
        with pytest.raises(errors.InvalidParameterValue):
            enqueue(db, 'key', **wrong)
    assert cluster.sql("SELECT proname FROM pg_proc WHERE pronamespace = 'counterfoil'::regnamespace"
                       " AND has_function_privilege('public', oid, 'EXECUTE')") == ''


def test_expiry_and_purging(cluster, connect):
    db = connect()
    write(db, 'live')
    write(db, 'expired', retention='1 microsecond')
    assert [write(db, 'reusable', retention='1 microsecond', tombstone='0') for _ in range(2)] == ['new', 'new']
    assert write(db, 'expired') == 'expired'
    eventually(lambda: cluster.sql('SELECT count(*), count(result) FROM counterfoil.service_claim') == '2|1')
    assert [write(db, 'expired'), write(db, 'live')] == ['expired', 'replay']


def test_enqueue_follows_the_transaction_and_the_rules(gateway, connect, upstream):
    db = connect()
    with db.transaction(force_rollback=True):
        enqueue(db, 'undone', body='{"name": "undone"}')
    enqueue(db, 'key', headers={'X-Note': 'hello'})
    sent = wait_for(db, 'key', 'completed')
    for key in ('key', 'same-business-key'):
        enqueue(db, key, headers={'X-Note': 'hello'})
        assert wait_for(db, key, 'completed') == sent
    enqueue(db, 'key', headers={'X-Note': 'other'})
    assert 'request-differs' in wait_for(db, 'key', 'refused')[1]['type']
    assert [(seen.json(), seen.get('X-Note')) for seen in upstream.seen()] == [({'name': 'a'}, 'hello')]

    refusals = [('key', {'body': '{"name": "b"}'}, 'key-reused'), ('a', {'body': '{}'}, 'command-invalid'),
                ('b', {'body': '{'}, 'body-malformed'), ('c', {'path': '/direct'}, 'undeclared'),
                ('d', {'path': '/none'}, 'undeclared'), ('e', {'headers': {'A': '\x01'}}, 'request-malformed')]
    for key, request, _ in refusals:
        enqueue(db, key, **request)
    for key, _, slug in refusals:
        assert slug in wait_for(db, key, 'refused')[1]['type']

    enqueue(db, 'wire', '/wire')
    operation, _ = wait_for(db, 'wire', 'awaiting_approval')
    assert upstream.effects() == 1
    assert Person(gateway).approve(operation).status == 200
    wait_for(db, 'wire', 'completed')
    for account in ('acme', 'globex'):
        enqueue(db, 'shared-key', '/plain', account=account)
        wait_for(db, 'shared-key', 'completed', account)
    enqueue(db, 'shared-key', '/plain', headers={'X-Note': 'other'})
    assert 'headers-changed' in wait_for(db, 'shared-key', 'refused')[1]['type']
    assert upstream.effects() == 4


def test_a_request_is_claimed_only_together_with_its_row(cluster, gateway, connect, upstream):
    db = connect()
    cluster.sql('ALTER TABLE counterfoil.intake ADD CONSTRAINT fault CHECK (op IS NULL)')
    enqueue(db, 'key')
    eventually(lambda: wait_for(db, 'key', 'pending')[1])
    gateway.kill9()
    assert cluster.sql('SELECT count(*) FROM counterfoil.operation') == '0'
    cluster.sql('ALTER TABLE counterfoil.intake DROP CONSTRAINT fault')
    keys = [f'key{n}' for n in range(150)]
    for key in keys:
        enqueue(db, key, '/plain', json.dumps({'name': key}))
    cluster.start()
    gateway.restart()
    for key in ['key', *keys]:
        wait_for(db, key, 'completed')
    assert sorted(seen.json()['name'] for seen in upstream.seen()) == sorted(['a', *keys])
    assert cluster.sql('SELECT count(head) + count(body) FROM counterfoil.intake') == '0'


def test_the_example_passes_the_drill():
    done = subprocess.run([ROOT / 'examples/sql/run'], capture_output=True, text=True,
                          env={**os.environ, 'COUNTERFOIL': str(BINARY), 'PORT': str(reserve())}, timeout=600)
    assert done.returncode == 0 and 'one ticket for each' in done.stdout, done
    assert '17 passed' in done.stdout and ', 0 reported an unknown outcome' in done.stdout, done.stdout


def test_a_new_claim_holds_one_lock_until_its_transaction_ends(connect):
    def locks():
        return db.execute("SELECT count(*) FROM pg_locks WHERE pid = pg_backend_pid() AND locktype = 'advisory'"
                          ).fetchone()[0]

    db = connect()
    with db.transaction():
        for n in range(50):
            claim(db, f'key{n}')
            finish(db, f'key{n}')
        assert locks() == 50
    assert locks() == 0


@pytest.mark.parametrize('gateway', [None])
def test_enqueued_requests_follow_the_version_2_contract(version_2, cluster, connect, upstream):
    """A request that meets a write in flight stays in the table, and is sent when that write fails."""
    db, hold, task = connect(), Hold(), {'Counterfoil-Task': 'job'}
    upstream.plan('/mail', held(hold, answer(400, works=False)))
    enqueue(db, 'fails', headers=task)
    hold.wait_entered()
    enqueue(db, 'waits', headers=task)
    version_2.wait_log('operation-running')
    hold.release()
    operation = wait_for(db, 'waits', 'completed')[0]
    assert operation != wait_for(db, 'fails', 'failed')[0]
    enqueue(db, 'repeats', headers=task)
    assert wait_for(db, 'repeats', 'completed')[0] == operation
    for problem, options in {'request-differs': {'headers': task, 'body': '{"name": "b"}'},
                             'other-caller': {'headers': task | {'Authorization': 'Bearer other'}},
                             'business-key-missing': {}}.items():
        enqueue(db, problem, **options)
        assert problem in str(wait_for(db, problem, 'refused')[1])
    assert len(upstream.seen('/mail')) == 2


@pytest.fixture
def version_2(cluster):
    return cluster.start(version=2, actions={'mail': {**ACTIONS['mail'], 'unique': {'per': 'task'}}})


def test_enqueue_follows_the_upstreams_accounts(cluster, gateway, connect, upstream):
    cluster.reload(gateway, upstreams={'default': {'url': upstream.url, 'accounts': ['acme']}})
    db, mark = connect(), upstream.mark()
    eventually(lambda: gateway.get('/ping').status == 403)
    for account in 'globex', 'acme':
        enqueue(db, 'key', '/plain', account=account)
    assert '`accounts`' in wait_for(db, 'key', 'refused', 'globex')[1]['detail']
    wait_for(db, 'key', 'completed')
    assert len(upstream.seen('/plain', mark)) == 1
