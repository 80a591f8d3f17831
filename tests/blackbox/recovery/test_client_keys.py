"""Under a profile, the client's idempotency key reaches the API, and so do the client's retries."""
import json
import uuid

import pytest

from harness.fault import Machine, needs_machine
from harness.gate import Gate, command
from harness.keyed_api import LOSE_REQUEST, LOSE_RESPONSE, KeyedApi, key_of
from harness.people import Person
from harness.rules import at_once, op_json, said
from harness.waiting import eventually

pytestmark = pytest.mark.idempotency_keys

HOUR_MS = 3600 * 1000
REFUND = '/v2/payments/captures/1/refund'
PAYPAL = ('/v1/payments/', '/v2/payments/', '/v2/checkout/')
ROUTES = [('stripe', '/v1/refunds'), ('stripe', '/v1/customers'), ('paypal', REFUND), ('square', '/v2/payments'),
          ('paypal', '/v1/payments/payouts'), ('square', '/v2/refunds'), ('adyen', '/v71/payments'),
          ('resend', '/emails'), ('zendesk', '/api/v2/tickets')]
SOME = ROUTES[1:4]
# Routes without an action in the profile.
UNDECLARED = {'stripe': ['POST /v1/customers', 'POST /v1/coupons', 'POST /v1/prices', 'DELETE /v1/coupons/{id}'],
              'adyen': ['POST /v71/payments/details']}
OLD, NEW = 'Bearer old', 'Bearer new'


def settings(api, profile, upstream=(), **sections):
    return json.dumps({'upstreams': {'default': {'url': api.server.url, 'profile': profile, **dict(upstream)}},
                       'x-version-2-actions': {f'own{n}': {'route': route}
                                               for n, route in enumerate(UNDECLARED.get(profile, ()))},
                       **sections})


def write(gate, path, key, account=OLD, n=1, headers=()):
    body, headers = {'n': n}, dict(headers)
    if path in ('/v2/payments', '/v2/refunds'):
        body['idempotency_key'] = key
    else:
        headers['PayPal-Request-Id' if path.startswith(PAYPAL) else 'Idempotency-Key'] = key
    return gate.post(path, account=account, headers=headers, json=body)


@pytest.fixture(scope='module')
def api(file_version):
    api = KeyedApi()
    yield api
    api.server.stop()


@pytest.fixture(scope='module')
def shared(api, tmp_path_factory, file_version):
    """shared(profile): the module's gateway with that profile."""
    gates = {}

    def get(profile):
        if profile not in gates:
            gates[profile] = Gate(tmp_path_factory.mktemp(profile), config=settings(api, profile),
                                  version=file_version).start()
        return gates[profile]
    yield get
    for gate in gates.values():
        gate.stop()


@pytest.fixture
def key():
    return str(uuid.uuid4())


@pytest.mark.parametrize('profile, path', ROUTES)
@pytest.mark.parametrize('fault', [LOSE_REQUEST, LOSE_RESPONSE, 500, 429, 422])
@pytest.mark.parametrize('account', [OLD, NEW])
def test_a_retry_gets_the_result(shared, api, key, profile, path, fault, account):
    gate = shared(profile)
    api.fail(key, fault)
    first = write(gate, path, key)
    assert first.status == (fault if isinstance(fault, int) else 504)
    retry = write(gate, path, key, account)
    assert (retry.status, retry.state, api.count(key)) == (200, 'completed', 1)
    assert {seen.body for seen in api.seen(key)} == {api.effects[int(retry.json()['id'][4:]) - 1].body}
    assert gate.operation(retry.operation, account)['downstream_key'] == key
    assert key not in '\n'.join(gate.log)


@pytest.mark.every_case
@pytest.mark.parametrize('profile, path', SOME)
def test_any_key_and_body_arrive_unchanged(shared, api, key, profile, path):
    key = f'"{key}", a\\b'
    responses = [write(shared(profile), path, key, account) for account in (OLD, OLD, NEW)]
    assert [response.outcome for response in responses] == ['created', 'replayed', 'created']
    assert (len({response.body for response in responses}), api.count(key)) == (1, 1)
    assert api.seen(key)[0].json().keys() <= {'n', 'idempotency_key'}


@pytest.mark.parametrize('profile, path', SOME)
def test_a_resend_that_fails_is_reported_as_the_api_did(shared, api, key, profile, path):
    api.fail(key, LOSE_RESPONSE, 429, LOSE_REQUEST, 409)
    gate, statuses = shared(profile), []
    wait = {'Prefer': 'wait=4'}  # a held retry would wait out the backoff
    eventually(lambda: statuses.append(write(gate, path, key, headers=wait).status) or statuses[-1] == 200)
    assert set(statuses) <= {504, 429, 409, 200} and statuses.count(409) <= 1 and api.count(key) == 1


def test_a_refusal_that_the_client_got_ends_the_background_resends(shared, api, key):
    gate = shared('paypal')
    api.fail(key, LOSE_REQUEST, *[422] * 20)
    id = write(gate, REFUND, key).operation
    for _ in range(2):  # the first retry may share the response of a background resend
        assert write(gate, REFUND, key).json() == {'error': 422}
    assert (op_json(gate, 'show', id)['due'], api.count(key)) == (None, 0)


@pytest.mark.parametrize('profile, path', SOME)
@pytest.mark.parametrize('fault, effect', [(400, 2), (429, 2), (None, 1), (LOSE_RESPONSE, 1)])
def test_another_body_takes_only_a_key_that_had_no_effect(shared, api, key, profile, path, fault, effect):
    gate = shared(profile)
    api.fail(key, fault)
    write(gate, path, key)
    assert (write(gate, path, key, n=2).status == 200) == (effect == 2)
    assert (write(gate, path, key).status == 200) == (effect == 1)
    assert [seen.json()['n'] for seen in api.effects if key_of(seen) == key] == [effect]


def test_concurrent_retries_of_a_refusal_make_one_operation(shared, api, key):
    api.fail(key, 422)
    write(shared('paypal'), REFUND, key)
    responses = at_once(6, lambda _: write(shared('paypal'), REFUND, key))
    assert len({(response.status, response.operation) for response in responses}) == 1
    assert (len(api.seen(key)), api.count(key)) == (2, 1)


def test_only_a_post_has_the_upstreams_key(shared, api, key):
    gate = shared('stripe')
    api.fail(key, LOSE_RESPONSE)
    lost = gate.request('DELETE', '/v1/coupons/SUMMER', token=key)
    shown = op_json(gate, 'show', lost.operation)
    assert (lost.status, shown['downstream_key']) == (504, None)
    eventually(lambda: op_json(gate, 'show', lost.operation)['due'] is None)
    assert len(api.seen(key)) == 1


@pytest.mark.parametrize('profile, method, path, body', [
    ('square', 'POST', '/v2/refunds', True), ('stripe', 'DELETE', '/v2/core/event_destinations/1', False)])
def test_some_writes_are_resent_only_for_their_client(shared, api, key, profile, method, path, body):
    gate = shared(profile)
    request = {'json': {'idempotency_key': key}} if body else {'token': key}
    api.fail(key, LOSE_REQUEST)
    id = gate.request(method, path, **request).operation
    eventually(lambda: op_json(gate, 'show', id)['due'] is None)
    assert api.count(key) == 0
    assert (gate.request(method, path, **request).status, api.count(key)) == (200, 1)


@pytest.mark.parametrize('profile, path, status, body, state', [
    ('paypal', '/v2/payments/authorizations/1/capture', 201, {'status': 'DECLINED'}, 'failed'),
    ('paypal', '/v2/checkout/orders/1/capture', 201,
     {'status': 'COMPLETED', 'purchase_units': [{'payments': {'captures': [{'status': 'DECLINED'}]}}]}, 'failed'),
    ('paypal', '/v2/payments/captures/2/refund', 409, {'details': [{'issue': 'PREVIOUS_REQUEST_IN_PROGRESS'}]},
     'unknown'),
    ('adyen', '/checkout/v71/payments', 200, {'resultCode': 'Error'}, 'failed'),
    ('adyen', '/v71/payments/details', 200, {'resultCode': 'Refused'}, 'failed'),
    ('adyen', '/v70/payments', 422, {'errorCode': '704'}, 'unknown'),
    ('stripe', '/v1/coupons', 409, {'error': {'code': 'idempotency_key_in_use'}}, 'unknown'),
    ('stripe', '/v1/prices', 400, {'error': {'code': 'rate_limit'}}, 'queued'),
    ('resend', '/emails/batch', 409, {'name': 'concurrent_idempotent_requests'}, 'unknown'),
])
def test_an_error_reaches_the_client_and_is_recorded_for_what_it_is(shared, api, key, profile, path, status, body,
                                                                    state):
    api.server.plan(path, said(body, status))
    response = write(shared(profile), path, key)
    assert (response.status, response.json(), response.state) == (status, body, state)
    assert write(shared(profile), path, key).state == ('failed' if state == 'failed' else 'completed')


@pytest.mark.slow
def test_the_key_survives_an_approval_and_a_restart(start_gate, api, key):
    gate = start_gate(config=settings(api, 'paypal', actions={'captures.refund': {'approval': {'when': 'always'}}}))
    api.fail(key, LOSE_RESPONSE)
    for account in (OLD, NEW):
        waiting = write(gate, REFUND, key, account)
        assert waiting.state == 'awaiting_approval'
        gate.stop()
        gate.restart()
        assert Person(gate).approve(waiting.operation).status == 200
        gate.wait_state(waiting.operation, 'completed', account=account)
    assert (len(api.seen(key)), api.count(key)) == (3, 1)


def test_the_client_of_an_approved_write_gets_its_refusal(start_gate, api, key):
    gate = start_gate(config=settings(api, 'paypal', actions={'captures.refund': {'approval': {'when': 'always'}}}))
    api.fail(key, 422)
    id = write(gate, REFUND, key).operation
    Person(gate).approve(id)
    gate.wait_state(id, 'failed', account=OLD)
    assert write(gate, REFUND, key).status == 422
    assert write(gate, REFUND, key, n=2).state == 'awaiting_approval'


def test_rules_count_a_retry_once(start_gate, api, key):
    amount = {'amount': {'type': 'money', 'currency': 'currency', 'unit': 'minor', 'required': True},
              'currency': {'type': 'string', 'required': True}}
    gate = start_gate(config=settings(api, 'stripe', actions={
        'payment_intents.create': {'opens_budget': {'id': 'response/id', 'amount': 'amount'}},
        'refunds.create': {'fields': {**amount, 'payment_intent': {'type': 'string', 'required': True}},
                           'budget': {'of': 'payment_intent', 'amount': 'amount'},
                           'unique': {'by': ['payment_intent', 'amount'], 'scope': 'global'}}}))
    payment = gate.post('/v1/payment_intents', key + 'p', account=OLD, json={'amount': 100, 'currency': 'EUR'}).json()

    def refund(key, amount, account=OLD):
        return gate.post('/v1/refunds', key, account=account,
                         json={'payment_intent': payment['id'], 'amount': amount, 'currency': 'EUR'})
    api.fail(key, 400, LOSE_RESPONSE)
    assert [refund(key, 60).status for _ in range(3)] == [400, 504, 200]
    assert refund(key, 60, NEW).slug == 'other-caller'
    assert (refund(key + '2', 41).slug, refund(key + '3', 40).status) == ('budget-exceeded', 200)
    assert api.count(key) == 1


def test_a_payment_opens_no_second_budget_for_a_new_credential(start_gate, api, key):
    gate = start_gate(config=settings(api, 'stripe', actions={
        'payment_intents.create': {'opens_budget': {'id': 'response/id', 'amount': 'amount'}}}))
    assert [gate.post('/v1/payment_intents', key, account=account, json={'amount': 1, 'currency': 'EUR'}).status
            for account in (OLD, NEW)] == [200, 409]


@pytest.mark.parametrize('profile, path', SOME)
def test_accounts_that_share_a_credential_do_not_share_keys(start_gate, api, key, profile, path):
    gate = start_gate(config=settings(api, profile, {'credential': 'api_key'}, accounts={'from': 'key'}))
    assert command('secret', 'set', 'api_key', '--data', gate.data, stdin='secret').returncode == 0
    accounts = ['Bearer ' + gate.key(name, 'agent')['key'] for name in ('a', 'b')]
    responses = [write(gate, path, key, account) for account in accounts]
    assert responses[0].json() != responses[1].json() and api.seen(key) == []
    assert api.count(gate.operation(responses[0].operation, accounts[0])['downstream_key']) == 1


@pytest.mark.parametrize('profile, path, upstream, actions', [
    ('stripe', '/v1/refunds', {'downstream_key': 'Idempotency-Key'}, {}),
    ('paypal', REFUND, {}, {'captures.refund': {'downstream_key': {'header': 'PayPal-Request-Id', 'from': 'gateway'}}}),
    ('square', '/v2/refunds', {}, {'refunds.create': {'downstream_key': {'field': 'idempotency_key', 'for': '1h'}}}),
])
def test_the_users_own_key_is_derived_and_resent(request, start_gate, key, profile, path, upstream, actions):
    api = KeyedApi()  # the shared one has other tests' faults
    request.addfinalizer(api.server.stop)
    gate = start_gate(config=settings(api, profile, upstream, actions=actions))
    api.fail('', LOSE_RESPONSE)
    first, retry = write(gate, path, key), write(gate, path, key)
    assert retry.operation == first.operation
    derived = gate.wait_state(first.operation, 'completed', account=OLD)['downstream_key']
    assert (len(api.seen(derived)), api.count(derived), api.seen(key)) == (2, 1, [])


def test_a_probe_searches_for_the_key_that_was_sent(start_gate, api, key):
    probe = {'get': '/find?key={downstream_key}', 'found': {'status': 200}, 'settle': '10ms'}
    gate = start_gate(config=settings(api, 'paypal', actions={'captures.refund': {'probe': probe}}))
    api.server.always('/find', said({'id': 'found', 'key': key + ' 1', 'n': 1}))
    api.fail(key + ' 1', LOSE_RESPONSE)
    write(gate, REFUND, key + ' 1')
    assert eventually(lambda: api.server.seen('/find'))[0].target == f'/find?key={key}%201'


@needs_machine
def test_the_keys_lifetime_limits_what_is_passed_on(start_gate, api, tmp_path):
    machine = Machine(tmp_path, tmp_path / 'none')
    gate = start_gate(config=settings(api, 'paypal', actions={
        'orders.capture': {'approval': {'when': 'always', 'expires': '2d'}}}), env=machine.env)
    order, capture, payout = (str(uuid.uuid4()) for _ in range(3))
    write(gate, '/v1/payments/payouts', payout)

    def post(path, key, account):
        return gate.post('/v2/checkout/orders' + path, account=account, headers={'PayPal-Request-Id': key})
    post('', order, OLD)
    first = post('/1/capture', capture, OLD).operation
    Person(gate).approve(first)
    gate.wait_state(first, 'completed', account=OLD)
    second = post('/1/capture', capture, NEW).operation
    gate.stop()
    machine.clock_ms = 30 * HOUR_MS
    gate.restart()
    Person(gate).approve(second)
    gate.wait_state(second, 'failed', account=NEW)
    assert write(gate, '/v1/payments/payouts', payout).outcome == 'replayed'
    assert [len(api.seen(key)) for key in (order, capture, payout)] == [1, 1, 1]
