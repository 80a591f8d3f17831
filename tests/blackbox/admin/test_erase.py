"""`op erase` deletes a write's values. contract/table/rules_erasure.py has its retries at every entrance."""
import contextlib
import json
import sqlite3

import pytest

from approvals.test_notify import KEY, secret_file
from harness.changes import reload
from harness.gate import command
from harness.people import Person, cli, person
from harness.periods import within_one_day  # noqa: F401
from harness.postgres import ON_POSTGRES, sql, store_settings
from harness.rules import said
from harness.upstream import Hold, Upstream, answer, held
from harness.waiting import eventually

VALUE = 'zebra-'  # no random ID has a hyphen
ORDER, EMAIL = VALUE + 'order', VALUE + 'ann@shop.test'
RESULT = {'id': 'pay_1', 'order': ORDER, 'email': EMAIL}
CLIENT = 'Bearer shop'
AUDIT = {'checkpoint_interval': '100ms'}  # a proof waits for a checkpoint
FIELDS = {'order': {'type': 'string', 'required': True},
          'email': {'type': 'string', 'required': True, 'searchable': True},
          'amount': {'type': 'money', 'currency': 'EUR', 'unit': 'minor', 'required': True}}
PROBE = {'get': '/find?order={order}', 'found': {'status': 200, 'at': '/data/0'},
         'absent': {'status': 200, 'empty': '/data'}, 'settle': '0s', 'every': '1h'}
RESPONSES = ('(SELECT headers, body FROM operation UNION ALL SELECT headers, body FROM answer) a' if ON_POSTGRES
             else 'answer')
ROWS_WITH_VALUES = [
    'request', 'preview', 'operation WHERE length(summary) > 0', 'approval WHERE length(shown) > 0',
    f'{RESPONSES} WHERE length(headers) + length(body) > 0']


@pytest.fixture
def api():
    server = Upstream()
    yield server
    server.stop()


def file(upstream, others=(), name='pay', **rules):
    action = {'route': 'POST /pay', 'unique': {'by': ['order']}, 'fields': FIELDS, **rules}
    return json.dumps({
        'version': 2, 'undeclared': 'deny', 'accounts': {'from': 'credential'},
        'upstreams': {'default': {'url': upstream.url}}, 'audit': AUDIT,
        'actions': {name: {setting: value for setting, value in action.items() if value}, **dict(others)}})


def pay(gate, key=None, path='/pay', account=CLIENT, wait=0, **fields):
    return gate.post(path, key, account=account, headers={'Prefer': f'wait={wait}'},
                     json={'order': ORDER, 'email': EMAIL, 'amount': 49, **fields})


def op(gate, *arguments):
    ran = cli(gate, 'op', *arguments)
    assert ran.returncode == 0, ran.stderr
    return ran.stdout


def erase(gate, write):
    return op(gate, 'erase', write.operation, '--why', 'customer request')


def count(gate, rows):
    """The gateway must have stopped."""
    statement = f'SELECT count(*) FROM {rows}'
    if ON_POSTGRES:
        return int(sql(store_settings(gate.data)['store'], 'SET search_path = counterfoil; ' + statement))
    with contextlib.closing(sqlite3.connect(gate.data / 'counterfoil.db')) as db:
        return db.execute(statement).fetchone()[0]


def views_with_value(gate, write):
    id, proof = write.operation, gate.directory / 'proof.json'
    proof.unlink(missing_ok=True)
    views = {target: gate.operator('/api/' + target.format(id)).body.decode() for target in (
        'operations', 'operations/{}', 'operations/{}/response', 'approvals', 'approvals/{}', 'locks', 'budgets',
        'runs', 'audit')}
    for target in '', '/{}', '/{}/response':
        views['status' + target] = repr(vars(gate.get('/.counterfoil/operations' + target.format(id), account=CLIENT)))
    for line in 'list', 'show {}', 'show {} --response', 'probe {}', f'explain {{}} --proof {proof}':
        ran = cli(gate, 'op', *line.format(id).split())
        views[line] = ran.stdout + ran.stderr
    views['proof'] = proof.read_text()
    return {name for name, text in views.items() if VALUE in text}


def searches_that_find(gate, write):
    pages = [gate.operator('/api/operations?' + query).body.decode()
             for query in (f'search={ORDER}', f'search={EMAIL}', f'business_key={ORDER}')]
    return sum(write.operation in page for page in [*pages, cli(gate, 'op', 'explain', EMAIL, '--responses').stdout])


def assert_nothing_remains(gate, write):
    assert not views_with_value(gate, write) and not searches_that_find(gate, write)
    gate.stop()
    assert not [rows for rows in ROWS_WITH_VALUES if count(gate, rows)]
    verified = command('audit', 'verify', gate.data / 'audit', '--state', gate.data,
                       '--vkey', (gate.data / 'keys/audit.vkey').read_text().strip())
    assert verified.returncode == 0, verified


def test_no_view_or_row_has_the_values(start_gate, api):
    # The write has an approval, a lock, a probe, and a response too large for PostgreSQL's operation row.
    gate = start_gate(None, file(api, approval={'when': 'always', 'summary': 'Pay {email}'},
                                 lock={'on': ['email']}, probe=PROBE))
    api.plan('/pay', answer(201, [('Content-Type', 'application/json'), ('X-Customer', EMAIL)],
                            json.dumps(RESULT | {'terms': 'x ' * 5000}).encode()))
    write = pay(gate, 'first')
    Person(gate).approve(write.operation)
    assert pay(gate, 'first', wait=60).status == 201
    pay(gate, 'second', email=VALUE + 'other')
    assert {'proof', 'approvals', 'probe {}', 'status/{}/response'} <= views_with_value(gate, write)
    assert searches_that_find(gate, write) == 4
    erase(gate, write)
    for key in 'first', 'third':
        retry = pay(gate, key)
        assert retry.status == 410 and VALUE not in repr(vars(retry))
    assert 'erased' in cli(gate, 'op', 'probe', write.operation).stdout
    assert_nothing_remains(gate, write)
    assert count(gate, 'rule WHERE length(probe) > 0') == 0 and api.effects('/pay') == 1
    assert count(gate, 'term') == 2  # of its key's definition, and of its path


def test_evidence_of_an_unknown_write_is_erased(start_gate, api, tmp_path):
    # Its preview, its probe's standard error and the supplied response, which cannot be supplied again.
    gate = start_gate(None, file(api, probe={'command': ['sh', '-c', f'echo {EMAIL} >&2; exit 3'], 'settle': '0s'}))
    api.plan('/pay', said(RESULT, 500))
    write = pay(gate)
    eventually(lambda: EMAIL in str(gate.operator(f'/api/operations/{write.operation}').json()['attempts']))
    refused = cli(gate, 'op', 'erase', write.operation, '--why', 'customer request')
    assert refused.returncode == 1 and f'op resolve {write.operation}' in refused.stderr
    (response := tmp_path / 'response').write_text(json.dumps(RESULT))
    supply = 'resolve', write.operation, '--happened', '--response', response, '--why', 'checked'
    op(gate, *supply)
    assert 'request_preview' in op(gate, 'show', write.operation, '--json')
    erase(gate, write)
    assert 'was erased' in cli(gate, 'op', *supply).stderr and pay(gate).status == 410
    assert_nothing_remains(gate, write)


def test_only_an_operator_of_its_account_erases_a_finished_write(start_gate, api):
    # It needs a reason, and is audited once however often it is repeated.
    gate = start_gate(None, file(api, approval={'when': 'always'}))
    id = pay(gate).operation
    target, why = f'/api/operations/{id}/erase', {'why': 'ticket 7'}
    refused = gate.operator(target, 'POST', why)
    assert refused.slug == 'not-erasable' and f'op cancel {id}' in refused.json()['detail']
    op(gate, 'cancel', id, '--why', 'unwanted')
    for role in 'approver', 'auditor':
        assert person(gate, role, role, all_accounts=True).ask(target, 'POST', why).status == 403
    assert person(gate, 'stranger', 'operator').ask(target, 'POST', why).status == 404
    assert gate.operator(target, 'POST', {}).status == 400 and cli(gate, 'op', 'erase', id).returncode == 2
    assert ORDER in op(gate, 'show', id)
    operator = person(gate, 'olga', 'operator', all_accounts=True)
    first, second = (operator.ask(target, 'POST', why).json() for _ in range(2))
    assert first == second and first['erased'] and first['state'] == 'cancelled'
    gate.stop()
    [entry] = [line for line in cli(gate, 'audit', 'show', '--json').stdout.splitlines() if '"erased"' in line]
    assert all(word in entry for word in (id, 'olga', 'ticket 7'))


def test_pending_notification_has_no_value(start_gate, api, tmp_path):
    # The first delivery fails, and is retried after the denied write was erased.
    api.plan('/hook', held(hold := Hold(), answer(503)))
    notify = {'url': api.url + '/hook', 'secret_file': str(secret_file(tmp_path, KEY))}
    settings = json.loads(file(api, approval={'when': 'always', 'summary': 'Pay {email}'}))
    gate = start_gate(None, json.dumps(settings | {'notify': notify}))
    write = pay(gate)
    assert VALUE in eventually(lambda: api.seen('/hook'))[0].body.decode()
    Person(gate).deny(write.operation)
    erase(gate, write)
    hold.release()
    eventually(lambda: len(api.seen('/hook')) == 3)
    assert VALUE not in api.last('/hook').body.decode() and pay(gate).slug == 'approval-denied'
    assert_nothing_remains(gate, write)


def test_recorded_write_and_finished_job(start_gate, api):
    # A job that still runs is refused.
    job = {'state': '/status', 'completed': ['done'], 'failed': ['failed'], 'every': '100ms'}
    gate = start_gate(None, json.dumps(json.loads(file(api, job=job)) | {'undeclared': 'record'}))
    api.plan('/other', said(RESULT))
    pay(gate, path='/other')
    [recorded] = eventually(lambda: gate.operator('/api/operations?state=completed').json()['operations'])
    op(gate, 'erase', recorded['id'], '--why', 'customer request')
    api.plan('/pay', answer(202, [('Content-Type', 'application/json'), ('Location', '/jobs/7')],
                            json.dumps(RESULT).encode()))
    api.always('/jobs/7', said(RESULT | {'status': 'running'}))
    write = pay(gate)
    assert 'op resolve' in cli(gate, 'op', 'erase', write.operation, '--why', 'customer request').stderr
    api.always('/jobs/7', said(RESULT | {'status': 'done'}))
    gate.wait_state(write.operation, 'completed', account=CLIENT)
    erase(gate, write)
    assert pay(gate).status == 410 and api.effects('/pay') == 1
    assert_nothing_remains(gate, write)


def test_cached_replay_ends_at_once(start_gate, api):
    # One connection stays with one worker and its cache.
    gate = start_gate(None, file(api, unique=None, fields=None))
    with gate.connect() as connection:
        *_, replay = (gate.post('/pay', 'key', account=CLIENT, connection=connection) for _ in range(3))
        assert replay.outcome == 'replayed'
        erase(gate, replay)
        assert gate.post('/pay', 'key', account=CLIENT, connection=connection).status == 410
    assert api.effects('/pay') == 1


def test_budgets_stay(start_gate, api):
    # Both what an erased payment opened, and what an erased refund spent.
    refund = {'route': 'POST /refund', 'fields': FIELDS, 'budget': {'of': 'order', 'amount': 'amount'}}
    gate = start_gate(None, file(api, others={'refund': refund},
                                 opens_budget={'id': 'response/id', 'amount': 'amount'}))
    api.plan('/pay', said(RESULT))
    erase(gate, pay(gate))
    erase(gate, pay(gate, 'first', '/refund', order='pay_1', amount=40))
    assert pay(gate, 'second', '/refund', order='pay_1', amount=10).slug == 'budget-exceeded'
    assert pay(gate, 'third', '/refund', order='pay_1', amount=9).status == 201


def test_caps_stay(start_gate, api):
    # The erased write keeps its share.
    settings = json.loads(file(api, caps=[{'writes': 1, 'per': 'day'}])) | {'accounts': {'from': 'key'}}
    gate = start_gate(None, json.dumps(settings))
    client = 'Bearer ' + gate.key('shop', 'bot')['key']
    erase(gate, pay(gate, account=client))
    assert pay(gate, account=client).status == 410
    assert pay(gate, account=client, order='next').slug == 'cap-exceeded'


def test_changed_file_still_sees_the_key(start_gate, api):
    # An edit that would free it is refused, and a wider key finds it.
    gate = start_gate(None, file(api))
    erase(gate, pay(gate))
    assert 'config accept' in reload(gate, file(api, unique=None))
    assert not reload(gate, file(api, unique={'by': ['order', 'email']}))
    assert pay(gate).status == 410 and api.effects('/pay') == 1


@pytest.mark.every_case
@pytest.mark.parametrize('result', [RESULT, {}], ids=['reference', 'none'])
@pytest.mark.parametrize('probe', [PROBE, None], ids=['declared', 'late'])
def test_probe_does_not_take_an_erased_result(start_gate, api, probe, result):
    # Another account's lost write has the same values, and stays unknown.
    unique = {'by': ['order'], 'scope': 'account'}
    gate = start_gate(None, file(api, unique=unique, probe=probe))
    api.plan('/pay', said(result), answer(502))
    api.always('/find', said({'data': [RESULT]}))
    erase(gate, pay(gate))
    pay(gate, account='Bearer other')
    assert not reload(gate, file(api, unique=unique, probe=PROBE))
    eventually(lambda: 'another operation' in cli(gate, 'op', 'resolve', '--probe', '--all', '--json').stdout)
    assert pay(gate, account='Bearer other').slug == 'outcome-unknown' and api.effects('/pay') == 2


def test_erased_result_of_another_key_holds_a_write(start_gate, api):
    # Under probe.values, the store can no longer confirm whose hit it is.
    gate = start_gate(None, file(api, probe=PROBE | {'values': '.+'}))
    api.plan('/pay', said(RESULT), answer(502))
    api.always('/find', said({'data': [RESULT]}))
    erase(gate, pay(gate))
    assert [pay(gate, order='order', wait=60).state for _ in range(2)] == ['unknown'] * 2
    assert api.effects('/pay') == 2


def test_backup_has_the_values_of_its_time(start_gate, api, tmp_path):
    # A restored store can be erased again while its writes are paused.
    gate = start_gate(None, file(api))
    write = pay(gate, 'key')
    for name in 'before', 'after':
        assert cli(gate, 'backup', tmp_path / name).returncode == 0
        erase(gate, write)
    for name, status in ('before', 201), ('after', 410):
        data = tmp_path / f'{name}-data'
        assert command('restore', tmp_path / name, '--data', data).returncode == 0
        restored = start_gate(None, file(api), data=data)
        assert pay(restored, 'key').status == status
        erase(restored, write)
        assert pay(restored, 'key').status == 410
