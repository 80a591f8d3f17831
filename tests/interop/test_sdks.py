"""Every SDK throws, with the reason, when its write did not happen, and returns the result when it did."""
import pytest

import vendors
from harness.people import Person
from harness.rules import needed, resolve, ruled, said
from harness.upstream import Hold, Upstream, drop, held
from harness.waiting import eventually


@pytest.fixture(params=vendors.ALL)
def sdk(request, driver, upstream):
    vendor = request.param(driver)
    upstream.default = vendor.success()
    return vendor


@pytest.fixture
def start(sdk, upstream, start_gateway):
    """start(rules, **settings): a gateway for `sdk`. Its write is an action with `rules`, unless it is denied."""
    def start(rules=None, target=upstream, **settings):
        action = {'route': f'POST {sdk.path}', 'unknown_fields': 'keep', 'fields': {sdk.field: needed()}}
        actions = {'write': {**action, **rules} if rules else {'route': action['route']}}
        settings.setdefault('undeclared', 'record')
        if settings['undeclared'] == 'deny':
            actions = {}
        return start_gateway(ruled(target, actions, **{'tokens': {'max_wait': '1s'}, **sdk.settings, **settings}))
    return start


@pytest.fixture
def offline(sdk):
    """An upstream that refuses connections until `listen()`."""
    server = Upstream(listening=False)
    server.default = sdk.success()
    yield server
    server.stop()


def assert_rejected(call, code):
    """The SDK threw with the gateway's code and a readable message. Returns the operation ID, if any."""
    error = call.error()
    assert error['code'] == code and error['status'] >= 400, error
    assert len(error['message']) > 20 and 'no body' not in error['message'], error
    return error['headers'].get('operation-id')


def assert_created(sdk, call):
    assert sdk.id_of(call.value()) == 'created'


def wait_state(gateway, operation, state):
    eventually(lambda: gateway.operator(f'/api/operations/{operation}').json()['state'] == state, 60)


def test_a_key_replays_and_cannot_be_reused(sdk, start, upstream):
    gateway = start()
    for _ in range(2):
        assert_created(sdk, sdk.write(gateway, 'key'))
    assert_rejected(sdk.write(gateway, 'key', 'changed'), 'key-reused')
    assert upstream.effects() == 1


@pytest.mark.parametrize('code, key, settings', [
    ('key-missing', 'key', {'tokens': {'header': 'Another-Header'}}),
    ('key-malformed', 'k' * 300, {}),
    ('body-too-large', 'key', {'limits': {'max_body': '1KiB'}}),
    ('undeclared', 'key', {'undeclared': 'deny'}),
    ('unauthenticated', 'key', {'accounts': {'from': 'key'}}),
], ids=['key-missing', 'key-malformed', 'body-too-large', 'undeclared', 'unauthenticated'])
def test_a_rejected_request(sdk, start, upstream, code, key, settings):
    assert_rejected(sdk.write(start(**settings), key, 'x' * 2000), code)
    assert upstream.effects() == 0


@pytest.mark.parametrize('code', ['command-invalid', 'reference-mutable', 'version-mismatch', 'budget-unknown'])
def test_a_request_that_breaks_a_rule(sdk, start, upstream, code):
    text, number = sdk.field, sdk.integer_field
    rules = {
        'command-invalid': {'fields': {text: needed(max_length=1)}},
        'reference-mutable': {'fields': {text: {'type': 'reference'}}},
        'version-mismatch': {'fields': {text: needed(), number: {'type': 'integer'}},
                             'lock': {'on': [text], 'version': number}},
        'budget-unknown': {'fields': {text: needed(),
                                      number: {'type': 'money', 'currency': 'USD', 'unit': 'minor', 'required': True}},
                           'budget': {'of': text, 'amount': number}},
    }
    assert_rejected(sdk.write(start(rules[code]), 'key'), code)
    assert upstream.effects() == 0


def test_a_business_key_of_another_account(sdk, start, upstream):
    gateway = start({'unique': {'by': [sdk.field], 'scope': 'global'}})
    assert_created(sdk, sdk.write(gateway, 'key'))
    assert_rejected(sdk.write(gateway, 'other', credential=sdk.other_credential), 'other-caller')
    assert upstream.effects() == 1


def test_approval_pending_granted_denied_and_cancelled(sdk, start, upstream):
    gateway = start({'approval': {'when': 'always'}})
    calls = [sdk.write(gateway, key) for key in ('granted', 'denied', 'cancelled')]
    granted, denied, cancelled = (assert_rejected(call, 'approval-pending') for call in calls)
    assert Person(gateway).deny(denied).status == 200
    assert_rejected(sdk.write(gateway, 'denied'), 'approval-denied')
    assert gateway.operator(f'/api/operations/{cancelled}/cancel', 'POST', {'why': 'test'}).status == 200
    assert_rejected(sdk.write(gateway, 'cancelled'), 'operation-cancelled')
    assert upstream.effects() == 0

    assert Person(gateway).approve(granted).status == 200
    wait_state(gateway, granted, 'completed')
    assert_created(sdk, sdk.write(gateway, 'granted'))
    assert upstream.effects() == 1


def test_approval_expired(sdk, start, upstream):
    gateway = start({'approval': {'when': 'always', 'expires': '1s'}})
    eventually(lambda: sdk.write(gateway, 'key').error()['code'] != 'approval-pending', 60)
    assert_rejected(sdk.write(gateway, 'key'), 'approval-expired')
    assert upstream.effects() == 0


def test_upstream_down(sdk, start, offline):
    gateway = start(target=offline)
    assert_rejected(sdk.write(gateway, 'key'), 'not-sent')
    offline.listen()
    assert_created(sdk, sdk.write(gateway, 'key'))
    assert offline.effects() == 1


def test_queued_in_the_outbox(sdk, start, offline):
    gateway = start({'dispatch': 'outbox'}, offline)
    error = sdk.write(gateway, 'key').error()
    assert error['code'] in ('operation-queued', 'operation-running'), error
    offline.listen()
    wait_state(gateway, error['headers']['operation-id'], 'completed')
    assert_created(sdk, sdk.write(gateway, 'key'))
    assert offline.effects() == 1


@pytest.mark.parametrize('when_held, code', [('refuse', 'lock-held'), ('queue', 'operation-queued')])
def test_while_the_first_request_runs(sdk, start, upstream, when_held, code):
    gateway, hold = start({'lock': {'on': [sdk.field], 'held': when_held}}), Hold()
    upstream.plan(sdk.path, held(hold, sdk.success()))
    first = sdk.write(gateway, 'key')
    hold.wait_entered(60)
    duplicate, other = sdk.write(gateway, 'key'), sdk.write(gateway, 'other')
    assert_rejected(duplicate, 'operation-running')
    assert_rejected(other, code)
    assert upstream.effects() == 1
    hold.release()
    assert_created(sdk, first)


def test_concurrent_duplicates_wait_for_the_result(sdk, start, upstream):
    gateway, hold = start(tokens={}), Hold()
    upstream.plan(sdk.path, held(hold, sdk.success()))
    calls = [sdk.write(gateway, 'key') for _ in range(5)]
    eventually(lambda: b'\ncounterfoil_requests_open 5\n' in gateway.operator('/metrics').body, 60)
    hold.release()
    for call in calls:
        assert_created(sdk, call)
    assert upstream.effects() == 1


@pytest.mark.parametrize('resolution, code', [(['did-not', '--no-retry'], 'operation-failed'),
                                              (['happened'], 'response-not-retained')])
def test_a_lost_response(sdk, start, upstream, resolution, code):
    gateway = start()
    upstream.plan(sdk.path, drop())
    for _ in range(2):
        operation = assert_rejected(sdk.write(gateway, 'key'), 'outcome-unknown')
    resolve(gateway, operation, *resolution)
    assert_rejected(sdk.write(gateway, 'key'), code)
    assert upstream.effects() == 1


@pytest.mark.parametrize('status', [401, 429])
def test_a_retryable_upstream_error_is_relayed_and_keeps_the_key(sdk, start, upstream, status):
    gateway = start()
    upstream.plan(sdk.path, sdk.failure(status, 'Not now', [('X-RateLimit-Remaining', '0')]))
    error = sdk.write(gateway, 'key').error()
    assert error['status'] == status and 'Not now' in error['message'], error
    assert error['headers']['x-ratelimit-remaining'] == '0'
    assert_created(sdk, sdk.write(gateway, 'key'))
    assert upstream.effects() == 1


@pytest.mark.parametrize('status, state', [(400, 'failed'), (500, 'unknown'), (503, 'unknown')])
def test_any_other_upstream_error_is_relayed_and_not_resent(sdk, start, upstream, status, state):
    gateway = start()
    upstream.plan(sdk.path, sdk.failure(status, 'It broke'))
    error = sdk.write(gateway, 'key').error()
    assert error['status'] == status and 'It broke' in error['message'], error
    assert sdk.write(gateway, 'key').error()['headers']['operation-state'] == state
    assert len(upstream.seen()) == 1


@pytest.mark.parametrize('status', [429, 503])
def test_an_error_from_a_proxy_in_front_of_the_upstream(sdk, start, upstream, status):
    # Stripe's SDK treats any JSON body without `error` as a success, whatever the status.
    upstream.plan(sdk.path, said({'message': 'Try later'}, status, works=False))
    assert sdk.write(start(), 'key').error()['status'] >= 400
    assert upstream.effects() == 0
