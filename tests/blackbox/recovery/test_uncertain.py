"""Which upstream responses end an operation, leave it unknown, or allow a retry."""
import pytest

from harness.rules import resolve, ruled
from harness.upstream import drop
from harness.waiting import eventually

from .endpoint import OUTBOX, declare, probe, reply

UNIQUE = {'unique': {'by': ['name']}}
KEYED = {**UNIQUE, 'downstream_key': 'Idempotency-Key'}
ACTIONS = declare(
    plain={}, unique=UNIQUE, outbox={'dispatch': 'outbox'},
    unlisted={'statuses': {'not_sent': [429], 'unknown': [500]}},
    declared={**KEYED, 'statuses': {'not_sent': [503], 'completed': [302], 'failed': [422]}},
    keyed={**KEYED, 'failed_when': [{'at': '/error'}, {'at': '/code', 'is': 'declined'}]},
    probed={**UNIQUE, 'probe': probe(), 'max_response': '1KiB'},
    dispatched={**UNIQUE, 'probe': probe(), 'dispatch': 'outbox'},
    queue={'lock': {'on': ['name'], 'held': 'queue'}}, approved={'approval': {'when': 'always'}})


@pytest.fixture(scope='module')
def config_of_file(upstream):
    return ruled(upstream, ACTIONS, outbox=OUTBOX)


@pytest.mark.parametrize('name, status', [('plain', 503), ('unlisted', 503), ('outbox', 503), ('unique', 302),
                                          ('plain', 302)])
def test_ambiguous_status_is_not_retried(endpoint, name, status):
    api = endpoint(name)
    api.plan(reply(status, headers={'Retry-After': '0'}, works=True))
    api.wait(api.post(), 'unknown')
    assert (api.post().slug, api.effects) == ('outcome-unknown', 1)


def test_503_can_be_declared_not_sent(endpoint):
    api = endpoint('declared')
    api.plan(reply(503))
    first = api.post()
    assert (first.outcome, first.slug) == ('not_sent', None)
    assert (api.post().status, api.effects) == (201, 1)


@pytest.mark.idempotency_keys
def test_302_is_replayed_when_declared(endpoint):
    api = endpoint('declared')
    api.plan(reply(302, works=True))
    assert (api.post().state, api.post().status, api.effects) == ('completed', 302, 1)


def test_301_does_not_take_the_business_key(endpoint):
    api = endpoint('unique')
    api.plan(reply(301))
    assert (api.post().state, api.post('-2').outcome, api.effects) == ('failed', 'created', 1)


@pytest.mark.parametrize('empty', [[], {}, '', False, None])
def test_empty_error_is_a_success(endpoint, empty):
    api = endpoint('keyed')
    api.plan(reply(200, {'error': empty}, works=True))
    assert (api.post().state, api.post('-2').outcome, api.effects) == ('completed', 'reused', 1)


@pytest.mark.parametrize('status', [301, 400, 401, 402, 409, 410, 422, 429])
def test_error_on_a_resend_keeps_the_business_key(endpoint, upstream, status):
    api = endpoint('keyed')
    upstream.always(api.path, reply(status, {'error': 'in progress'}))
    first = api.lose()
    api.post()
    assert api.noted(first, 'sent again:')['state'] in ('unknown', 'running')
    assert (api.post('-2').operation, api.effects) == (first.operation, 1)


@pytest.mark.parametrize('name, error', [
    ('keyed', reply(400, headers={'Idempotent-Replayed': 'true'})),
    ('keyed', reply(402, {'code': 'declined'})), ('declared', reply(422))])
def test_replayed_or_declared_error_is_final(endpoint, name, error):
    api = endpoint(name)
    api.plan(drop(works=False), error)
    first = api.post()
    api.post()  # starts the resend
    api.wait(first, 'failed')
    assert (api.post('-2').status, api.effects) == (201, 1)


@pytest.mark.parametrize('error', [
    reply(400), reply(409), reply(409, headers={'Stripe-Should-Retry': 'true'}), reply(422, 'x' * 100_000)])
def test_error_after_a_wrong_absence_stays_unknown(endpoint, error):
    api = endpoint('probed')
    api.finds()
    first = api.lose()
    api.wait(first, 'queued')
    api.finds({'id': 1, **api.body})
    api.plan(reply(429), error)
    assert (api.post().state, api.post().state) == ('queued', 'unknown')
    api.wait(first, 'completed')
    assert (api.post('-2').outcome, api.effects) == ('reused', 1)


def test_outbox_neither_fails_nor_loops_after_an_uncertain_attempt(endpoint, upstream):
    api = endpoint('dispatched')
    api.finds()
    upstream.always(api.path, reply(429))
    assert api.noted(api.lose(), 'ran out of attempts')['state'] == 'unknown'
    assert api.effects == 1 and len(upstream.seen(api.path)) <= 3


@pytest.mark.parametrize('name', ['plain', 'queue'])
@pytest.mark.parametrize('status, headers', [
    (401, {'WWW-Authenticate': 'Bearer'}), (421, {}), (425, {}), (403, {'Retry-After': '0'}),
    (409, {'Stripe-Should-Retry': 'true'})])
def test_retryable_refusal_is_relayed_and_keeps_the_key(endpoint, name, status, headers):
    api = endpoint(name)
    api.plan(reply(status, {'why': 'later'}, headers))
    first = api.post()
    assert (first.status, first.json(), first.state) == (status, {'why': 'later'}, 'queued')
    assert {header: first.one(header) for header in headers} == headers
    api.post()
    api.wait(first, 'completed')
    assert (api.post().status, api.effects) == (201, 1)


@pytest.mark.parametrize('status, headers', [(403, {}), (409, {'Stripe-Should-Retry': 'false'})])
@pytest.mark.idempotency_keys
def test_other_refusals_are_final(endpoint, status, headers):
    api = endpoint('plain')
    api.plan(reply(status, headers=headers))
    assert (api.post().state, api.post().status, api.effects) == ('failed', status, 0)


@pytest.mark.parametrize('name', ['outbox', 'approved'])
@pytest.mark.idempotency_keys
def test_stale_credential_uses_up_neither_attempts_nor_approval(endpoint, upstream, name):
    api = endpoint(name)
    upstream.always(api.path, reply(401, headers={'WWW-Authenticate': 'Bearer'}))
    first = api.post()
    if name == 'approved':
        api.approve(first)
    upstream.wait_seen(api.path, OUTBOX['attempts'] + 2)
    queued = api.wait(first, 'queued')
    assert (queued['upstream_status'], queued['retry']['advice']) == (401, 'same_key')
    refused = api.post(headers={'Prefer': 'wait=10'})
    assert (refused.status, refused.one('WWW-Authenticate')) == (401, 'Bearer')
    upstream.always(api.path, reply(201, works=True))
    api.wait(first, 'completed')
    assert api.effects == 1


def test_error_of_an_inner_gateway_is_no_failure(endpoint, start_gate, upstream):
    inner = start_gate(config=ruled(upstream, declare(keyed={}, unique={'approval': {'when': 'always'}}),
                                    client_mode='transparent'))
    outer = start_gate(config=ruled(f'http://127.0.0.1:{inner.port}', declare(keyed=KEYED, unique=KEYED)))
    api = endpoint('keyed', outer)
    api.lose()
    lost, = inner.get('/.counterfoil/operations', account=api.account).json()['operations']
    resolve(inner, lost['id'], 'happened')  # from now on it replays 410 response-not-retained
    assert {api.post().state, api.post('-2').state} <= {'unknown', 'running'}
    assert api.effects == 1
    assert endpoint('unique', outer).post('-pending').state == 'unknown'


def test_outbox_stops_when_every_attempt_is_lost_and_absent(endpoint, upstream):
    api = endpoint('dispatched')
    api.finds()
    upstream.always(api.path, reply(503))
    first = api.post()
    assert api.noted(first, 'ran out of attempts')['state'] == 'queued'
    assert len(upstream.seen(api.path)) == OUTBOX['attempts'] + 1
    upstream.always(api.path, reply(201, works=True))
    eventually(lambda: api.post().state == 'completed')
    assert api.effects == 1


@pytest.mark.idempotency_keys
def test_outbox_stops_waiting_for_a_credential_after_retention(endpoint, start_gate, upstream):
    gate = start_gate(config=ruled(upstream, declare(outbox={'dispatch': 'outbox'}), outbox=OUTBOX,
                                   tokens={'retention': '1s'}))
    api = endpoint('outbox', gate)
    upstream.always(api.path, reply(401))
    assert api.post().operation in gate.wait_log('"state":"failed"')
    assert api.effects == 0
