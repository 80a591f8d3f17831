"""All three clients: no second effect, false success or false failure, whatever the response or credential."""
import contextlib
import json
import sqlite3

import pytest

from harness.speakers import ALL, PROGRAM
from harness.sweep import sweep
from harness.tokens import Issuer, accounts
from harness.upstream import answer, chunks, drop
from harness.waiting import eventually

JSON = [('Content-Type', 'application/json')]
STATUS = '/.counterfoil/operations'
CARRIERS = {
    'header': lambda url, secret: {'url': url, 'headers': {'X-Api-Key': secret}},
    'cookie': lambda url, secret: {'url': url, 'headers': {'Cookie': f'session={secret}'}},
    'query': lambda url, secret: {'url': f'{url}?state=open&issue_key=A-1&token={secret}'},
}
by_carrier = pytest.mark.parametrize('carry', CARRIERS.values(), ids=CARRIERS)


@pytest.fixture(scope='module')
def config_of_file(upstream):
    job = {'state': '/status', 'completed': ['succeeded'], 'failed': ['failed'], 'cancelled': ['cancelled'],
           'every': '100ms'}
    return json.dumps({'upstreams': {'default': {'url': upstream.url}}, 'actions': {
        'job.start': {'route': 'POST /v1/{thing}/job', 'job': job},
        'sdk.write': {'route': 'POST /v1/{thing}/transparent', 'client_mode': 'transparent'},
        'name.take': {'route': 'POST /v1/{thing}/unique', 'unique': {'by': ['thing'], 'scope': 'global'}}}})


@pytest.fixture
def journal(tmp_path):
    return tmp_path / 'state' / 'journal.db'


# Tests without this mark run against the Python and JavaScript clients in `make test-slow` only.
every_client = pytest.mark.parametrize('send', ALL, ids=repr, indirect=True)


@pytest.fixture(params=sweep(ALL, quick=[PROGRAM]), ids=repr)
def send(request, journal, upstream):
    upstream.forget()

    def run(url, client=request.param, **options):
        return client.ask('send', **{'journal': str(journal), 'method': 'POST', 'url': url, 'task': 'task',
                                     'step': 'step', 'json': {'n': 1}, 'wait': 0, **options})
    return run


def execute(journal, sql, *values):
    with contextlib.closing(sqlite3.connect(journal)) as db, db:
        db.execute(sql, values)


def lose_response(journal):
    """Leave the journal as a crash just after sending would."""
    execute(journal, "UPDATE entry SET state = 'sending', is_gate = 0, outcome = NULL, operation = NULL, advice = NULL,"
                     ' status = NULL, headers = NULL, body = NULL')


def document(status, content, headers=(), works=False):
    return answer(status, [*JSON, *headers], json.dumps(content).encode(), works)


def problem(status, slug, advice):
    return document(status, {'type': f'urn:counterfoil:problem:{slug}', 'retry': {'advice': advice}})


def summary(result):
    return result['outcome'], result['state'], result['retry']['advice']


@pytest.mark.parametrize('headers', [[], [('Retry-After', '0')]])
def test_a_503_is_uncertain(send, upstream, bare, path, headers):
    upstream.plan(path, answer(503, headers))
    assert [summary(send(bare)) for _ in range(2)] == [('unknown', 'unknown', 'human')] * 2
    assert upstream.effects(path) == 1


def test_a_301_is_not_a_success(send, upstream, bare, path):
    upstream.plan(path, answer(301, [('Location', path)], works=False))
    assert send(bare)['outcome'] == 'failed'
    assert upstream.effects(path) == 0


@every_client
def test_only_a_replayed_error_decides_an_uncertain_attempt(send, upstream, bare, path):
    upstream.plan(path, drop(), answer(422, works=False), answer(402, [('Idempotent-Replayed', 'true')], works=False))
    result = send(bare, honours_key=True, wait=50)
    assert (result['outcome'], result['status'], upstream.effects(path)) == ('failed', 402, 1)


def test_a_gateway_rejection_does_not_decide_an_uncertain_attempt(send, upstream, bare, path, journal):
    upstream.plan(path, answer(201), problem(422, 'command-invalid', 'new_key'))
    upstream.always(STATUS, document(200, {'operations': []}))
    send(bare)
    lose_response(journal)
    assert summary(send(bare)) == ('unknown', 'unknown', 'human')
    assert (len(upstream.seen(path)), upstream.effects(path)) == (2, 1)


@pytest.mark.parametrize('status, slug, outcome', [(410, 'key-expired', 'expired'),
                                                   (409, 'credential-changed', 'unknown')])
@every_client
def test_a_write_that_may_have_executed_is_never_resent(send, upstream, bare, path, status, slug, outcome):
    # The gateway rejects the key once and then forgets it.
    upstream.plan(path, problem(status, slug, 'stop'))
    upstream.always(STATUS, document(200, {'operations': []}))
    assert [summary(send(bare, wait=20)) for _ in range(2)] == [(outcome, 'unknown', 'human')] * 2
    assert upstream.effects(path) == 0


def test_expired_exits_as_unknown(caller, upstream, bare, path):
    upstream.plan(path, problem(410, 'key-expired', 'stop'))
    result = caller.call(bare, {})
    assert result.status == 11 and 'may have executed' in result['reason']


@every_client
def test_a_relayed_401_is_returned_and_leaves_the_key_usable(send, upstream, url, path):
    upstream.plan(path, document(401, {'retry': {'advice': 'new_key'}}))
    refused = send(url, headers={'Authorization': 'Bearer old'}, wait=20)
    assert (*summary(refused), refused['status']) == ('not_sent', 'new', 'same_key', 401)
    assert send(url, headers={'Authorization': 'Bearer new'})['outcome'] == 'created'
    assert upstream.effects(path) == 1


def test_an_unsent_operation_is_not_resumed_after_another_credential_was_used(send, upstream, url, path, journal):
    upstream.plan(path, answer(429, works=False))
    old, new = {'Authorization': 'Bearer old'}, {'Authorization': 'Bearer new'}
    assert [send(url, headers=each)['outcome'] for each in (old, new)] == ['not_sent', 'created']
    lose_response(journal)
    assert [send(url, headers=each, wait=20)['outcome'] for each in (old, new)] == ['unknown', 'replayed']
    assert upstream.effects(path) == 1


def test_transparent_errors_are_read_by_their_headers(send, upstream, url, path):
    url, path = url + '/transparent', path + '/transparent'
    upstream.plan(path, document(429, {'error': 'slow down'}), answer(503))
    limited = send(url)
    assert (limited['outcome'], limited['status'], limited['body']) == ('not_sent', 429, {'error': 'slow down'})
    assert [send(url)['outcome'] for _ in range(2)] == ['unknown'] * 2
    assert upstream.effects(path) == 1


def test_a_complete_event_stream_is_done(send, upstream, url, path):
    upstream.plan(path, chunks(b'data: 1\n\n', b'data: 2\n\n', headers=[('Content-Type', 'text/event-stream')]))
    result = send(url)
    assert (result['outcome'], result['body'], upstream.effects(path)) == ('created', 'data: 1\n\ndata: 2\n\n', 1)


@every_client
@pytest.mark.parametrize('media, trailers, outcome', [
    ('application/x-ndjson', b'', 'created'), ('application/x-ndjson', b'X-Stream-Error: full\r\n', 'unknown'),
    ('text/event-stream', b'X-Stream-Error: full\r\n', 'unknown')])
def test_a_stream_has_the_outcome_that_the_gateway_stored(send, upstream, url, path, media, trailers, outcome):
    upstream.plan(path, chunks(b'{}\n\n', headers=[('Content-Type', media)], trailers=trailers))
    assert (send(url)['outcome'], upstream.effects(path)) == (outcome, 1)


@every_client
def test_a_business_key_of_another_account_is_refused(send, gate, upstream, url, path, token, account):
    assert gate.post(path + '/unique', token, account=account).outcome == 'created'
    result = send(url + '/unique', headers={'Authorization': 'Bearer other'}, wait=20)
    assert (*summary(result), result['status']) == ('refused', 'new', 'human', 403)
    assert upstream.effects(path + '/unique') == 1


@pytest.mark.parametrize('end, outcome', [('succeeded', 'replayed'), ('failed', 'failed'), ('cancelled', 'failed')])
@every_client
def test_a_job_is_pending_until_it_ends(send, upstream, url, path, end, outcome):
    upstream.plan(path + '/job', document(202, {'status': 'queued'}, [('Location', path)], works=True))
    upstream.always(path, document(200, {'status': 'running'}))
    assert summary(send(url + '/job')) == ('running', 'open', 'wait')
    upstream.always(path, document(200, {'status': end}))
    assert send(url + '/job', wait=50)['outcome'] == outcome
    assert upstream.effects(path + '/job') == 1


def test_a_waiting_operation_gets_the_renewed_credential(send, start_gate, upstream, path, tmp_path):
    issuer, jwks = Issuer(tmp_path), tmp_path / 'jwks.json'
    issuer.add('key')
    jwks.write_text(issuer.jwks())
    old, new = issuer.bearer(jti='old'), issuer.bearer(jti='new')
    gate = start_gate(config=json.dumps({
        'upstreams': {'default': {'url': upstream.url}}, 'accounts': accounts(str(jwks)),
        'outbox': {'first_pause': '500ms', 'max_pause': '500ms', 'attempts': 1000},
        'actions': {'thing.create': {'route': f'POST {path}', 'dispatch': 'outbox'}}}))
    url = f'http://127.0.0.1:{gate.port}{path}'
    upstream.always(path, answer(429, works=False))
    assert send(url, headers={'Authorization': old})['outcome'] == 'queued'
    eventually(lambda: send(url, headers={'Authorization': new})['attempts'] == 2)
    # An attempt with the old credential may still be in flight.
    eventually(lambda: any(seen.get('Authorization') == new for seen in upstream.seen(path)))
    upstream.always(path, answer(201))
    assert send(url, headers={'Authorization': new}, wait=50)['state'] == 'done'
    assert [seen.get('Authorization') for seen in upstream.seen(path) if seen.is_effect] == [new]


@by_carrier
def test_status_lookups_carry_the_credential(send, upstream, url, path, journal, carry):
    first = send(**carry(url, 'first-secret'))
    lose_response(journal)
    assert send(**carry(url, 'second-secret'), wait=20)['outcome'] == 'unknown'
    found = send(**carry(url, 'first-secret'))
    assert (found['outcome'], found['source'], found['body']) == ('replayed', 'status', first['body'])
    assert upstream.effects(path) == 1 and b'first-secret' in upstream.last(path).head
    assert b'-secret' not in journal.read_bytes()


@every_client
def test_any_header_may_select_the_account(send, upstream, bare, path, journal):
    upstream.plan(path, drop(works=False))
    upstream.always(STATUS, document(200, {'operations': []}))
    url = bare + '?api_key=secret'
    send(url, PROGRAM, headers={'Authorization': 'Bearer a', 'Shop': 'one', 'X-Request-Id': '1'})
    assert send(url, headers={'Authorization': 'Bearer a', 'Shop': 'two'})['outcome'] == 'unknown'
    assert upstream.effects(path) == 0
    assert send(url, headers={'shop': 'one', 'authorization': 'Bearer a', 'X-Request-Id': '2'})['outcome'] == 'created'
    assert upstream.effects(path) == 1


def test_an_idempotent_api_is_not_retried_under_another_credential(send, upstream, bare, path):
    upstream.plan(path, drop())
    send(bare, headers={'X-Api-Key': 'one'})
    assert send(bare, headers={'X-Api-Key': 'two'}, honours_key=True, wait=20)['outcome'] == 'unknown'
    assert upstream.effects(path) == 1


def test_a_changed_query_credential_neither_replays_nor_resends(send, upstream, bare, path):
    assert send(bare + '?token=one')['url'] == bare + '?token=REDACTED'
    assert send(bare + '?token=two')['outcome'] == 'conflict'
    assert send(bare + '?token=two', same_account=True)['outcome'] == 'replayed'
    assert upstream.effects(path) == 1


@every_client
def test_only_secrets_are_redacted(send, bare):
    query = '?issue_key=A&pageToken=2&token=&key={0}&API-Key={0}&client_secret={0}&&X-Amz-Signature={0}&author'
    assert send(bare + query.format('a=b'))['url'] == bare + query.format('REDACTED')


def test_an_entry_with_an_unredacted_url_is_still_found(send, upstream, bare, path, journal):
    url = bare + '?token=secret'
    send(url)
    execute(journal, 'UPDATE entry SET url = ?, credential = NULL', url)
    assert (send(url)['outcome'], upstream.effects(path)) == ('replayed', 1)


@pytest.mark.parametrize('status, header, outcome', [(410, 'expired', 'expired'), (409, 'conflict', 'unknown')])
def test_a_problem_in_xml_does_not_hide_a_possible_effect(send, upstream, bare, path, status, header, outcome):
    headers = [('Content-Type', 'application/xml'), ('Operation-Outcome', header)]
    upstream.plan(path, answer(status, headers, b'<Error/>', works=False))
    assert (summary(send(bare)), upstream.effects(path)) == ((outcome, 'unknown', 'human'), 0)
