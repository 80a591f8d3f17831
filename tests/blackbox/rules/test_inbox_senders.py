"""Each sender's signature and event id, and what a redelivery receives."""
import pytest

from harness.fault import Machine, needs_machine
from harness.gate import command
from harness.rules import at_once, ruled
from harness.upstream import answer
from harness.webhooks import SCHEMES, SECRET, deliver, payload, post, private_file, sign


@pytest.fixture(scope='module')
def config_of_file(upstream, tmp_path_factory):
    secret = private_file(tmp_path_factory.mktemp('secrets') / 'events', SECRET.encode())

    def inbox(name, scheme='standard', **more):
        return {'route': f'POST /{name}/{{n}}', 'inbox': {'scheme': scheme, 'secrets': [secret]}, **more}

    return ruled(upstream, {
        **{sender: inbox(sender, scheme) for sender, scheme in SCHEMES.items()},
        'declared': inbox('declared', statuses={'not_sent': [500], 'failed': [422], 'completed': [302]}),
        'queued': inbox('queued', dispatch='outbox'),
        'checked': inbox('checked', fields={'id': {'type': 'string'}}, unknown_fields='keep'),
    }, limits={'max_response': '1KiB'}, outbox={'first_pause': '50ms'})


@pytest.mark.every_case
@pytest.mark.parametrize('sender', SCHEMES)
def test_event_is_verified_and_forwarded_once(gate, upstream, number, token, sender):
    path, body = f'/{sender}/{number}', payload(token)
    assert post(gate, path, body + b' ', sign(sender, token, body)).status == 401
    unsigned = post(gate, path, body, {})
    assert unsigned.status == 401 and b'inbox.scheme' in unsigned.body
    responses = [deliver(gate, path, token, attempt, sender) for attempt in range(2)]
    assert [(r.status, r.outcome) for r in responses] == [(201, 'created'), (201, 'replayed')]
    assert deliver(gate, path, token + '-2', 0, sender).outcome == 'created'
    assert upstream.effects(path) == 2


@pytest.mark.parametrize('sender', ['github', 'stripe'])
@pytest.mark.parametrize('defect', [b'"a": "cut \\ud83d"', b'"a": 1, "a": 2', b'"a": "\xe9"', b'"a": 1e400'])
def test_imperfect_event_is_forwarded_once(gate, upstream, number, token, sender, defect):
    path, body = f'/{sender}/{number}', b'{"id": "%s", %s}' % (token.encode(), defect)
    assert [post(gate, path, body, sign(sender, token, body)).outcome for _ in range(2)] == ['created', 'replayed']
    assert deliver(gate, path, token, 1, sender).outcome == 'replayed'
    assert (upstream.last(path).body, upstream.effects(path)) == (body, 1)


@pytest.mark.parametrize('body', [b'{"id": "a", "id": "b"}', b'{"id": '])
@pytest.mark.parametrize('inbox, sender, status, effects', [
    ('github', 'github', 201, 1), ('stripe', 'stripe', 400, 0), ('checked', 'webhook', 400, 0)])
def test_ambiguous_event_is_rejected_only_if_it_is_read(gate, upstream, number, token, body, inbox, sender, status,
                                                        effects):
    path = f'/{inbox}/{number}'
    assert (post(gate, path, body, sign(sender, token, body)).status, upstream.effects(path)) == (status, effects)


@pytest.mark.parametrize('sender', ['svix', 'stripe', 'slack'])
def test_old_signature_is_rejected(gate, number, token, sender):
    response = post(gate, f'/{sender}/{number}', payload(token), sign(sender, token, payload(token), age=3600))
    assert response.status == 401 and b'inbox.tolerance' in response.body


def test_unsigned_id_header_does_not_make_a_new_event(gate, upstream, number, token):
    path = f'/svix/{number}'
    for other in 'ab':
        assert post(gate, path, b'{}', {**sign('svix', token, b'{}'), 'webhook-id': other}).status == 201
    assert upstream.effects(path) == 1


def test_shopify_topics_are_separate_and_the_webhook_id_is_a_fallback(gate, number, token):
    first = sign('shopify', token, b'{}')
    without_id = {name: value for name, value in first.items() if name != 'X-Shopify-Event-Id'}
    for headers in (first, {**first, 'X-Shopify-Topic': 'orders/paid'}, without_id):
        assert [post(gate, f'/shopify/{number}', b'{}', headers).outcome for _ in range(2)] == ['created', 'replayed']


DELIVERY_HEADERS = [('shopify', 'X-Shopify-Webhook-Id'), ('github', 'X-GitHub-Hook-ID')]


@pytest.mark.parametrize('sender, header', DELIVERY_HEADERS)
def test_each_delivery_of_one_event_arrives_once(gate, upstream, number, token, sender, header):
    # Shows that deliveries that share an event id are separate, and that their redeliveries are not.
    path = f'/{sender}/{number}'
    outcomes = [post(gate, path, b'{}', {**sign(sender, token, b'{}'), header: hook}).outcome for hook in '1212']
    assert (outcomes, upstream.effects(path)) == (['created', 'created', 'replayed', 'replayed'], 2)


@pytest.mark.parametrize('sender, header', DELIVERY_HEADERS)
@pytest.mark.parametrize('status, outcomes', [(201, ['replayed', 'replayed']), (400, ['created', 'replayed'])])
def test_event_stored_under_its_event_id_is_recognised(gate, upstream, number, token, sender, header, status,
                                                       outcomes):
    # Shows that a redelivery finds what earlier releases stored. Without the header, this release stores the same.
    path, signed = f'/{sender}/{number}', sign(sender, token, b'{}')
    signed.pop(header, None)
    upstream.plan(path, answer(status, works=status == 201))
    first = post(gate, path, b'{}', signed)
    again = [post(gate, path, payload(token), {**sign(sender, token, payload(token)), header: '7'}) for _ in outcomes]
    assert [(r.outcome, r.operation) for r in again] == [(outcome, first.operation) for outcome in outcomes]
    assert upstream.effects(path) == 1


def test_secret_as_supabase_shows_it(start_gate, upstream, tmp_path, path, token):
    secret = private_file(tmp_path / 'secret', f'v1,{SECRET}'.encode())
    gate = start_gate(upstream, ruled(upstream, {'events': {'route': f'POST {path}', 'inbox': {'secrets': [secret]}}}))
    assert (deliver(gate, path, token).status, upstream.effects(path)) == (201, 1)


def test_slack_form_with_a_repeated_parameter_is_forwarded_once(gate, upstream, number):
    path, body = f'/slack/{number}', b'text=a&text=b'
    headers = {**sign('slack', '', body), 'Content-Type': 'application/x-www-form-urlencoded'}
    assert [post(gate, path, body, headers).outcome for _ in range(2)] == ['created', 'replayed']
    assert upstream.effects(path) == 1


def test_slack_url_verification_reaches_the_handler(gate, upstream, number):
    path = f'/slack/{number}'
    for challenge in (b'one', b'two'):
        body = b'{"type": "url_verification", "challenge": "%s"}' % challenge
        upstream.plan(path, answer(200, body=challenge))
        assert post(gate, path, body, sign('slack', '', body)).body == challenge


@pytest.mark.parametrize('inbox, status, relayed', [
    ('webhook', 400, 400), ('webhook', 404, 404), ('webhook', 410, 503), ('webhook', 429, 503), ('webhook', 308, 503),
    ('declared', 500, 503)])
def test_rejected_event_is_forwarded_again(gate, upstream, number, token, inbox, status, relayed):
    path = f'/{inbox}/{number}'
    upstream.plan(path, answer(status, works=False))
    assert [deliver(gate, path, token, attempt).status for attempt in range(3)] == [relayed, 201, 201]
    assert [request.json()['attempt'] for request in upstream.seen(path)] == [0, 1]


def test_concurrent_redeliveries_execute_once(gate, upstream, number, token):
    path = f'/webhook/{number}'
    upstream.plan(path, answer(404, works=False))
    deliver(gate, path, token)
    assert {r.status for r in at_once(10, lambda n: deliver(gate, path, token, n))} <= {201, 409}
    assert upstream.effects(path) == 1


def test_outbox_retries_a_rejected_event(gate, upstream, number, token):
    path = f'/queued/{number}'
    upstream.plan(path, answer(404, works=False))
    assert deliver(gate, path, token).status == 202
    upstream.wait_seen(path, 2)
    assert upstream.effects(path) == 1


@pytest.mark.parametrize('status, expected', [(422, 422), (302, 200)])
def test_declared_status_is_final(gate, upstream, number, token, status, expected):
    path = f'/declared/{number}'
    upstream.plan(path, answer(status))
    assert [deliver(gate, path, token, attempt).status for attempt in range(2)] == [expected] * 2
    assert len(upstream.seen(path)) == 1


@pytest.mark.parametrize('status', [500, 503, 507])
def test_server_error_is_unknown_until_resolved(gate, upstream, number, token, status):
    path = f'/webhook/{number}'
    upstream.plan(path, answer(status))
    first = deliver(gate, path, token)
    assert (first.state, deliver(gate, path, token, 1).slug) == ('unknown', 'outcome-unknown')
    result = command('op', 'resolve', first.operation, '--happened', '--why', 'seen', '--data', gate.data)
    assert result.returncode == 0, result
    assert deliver(gate, path, token, 2).status == 200
    assert len(upstream.seen(path)) == 1


@needs_machine
def test_expired_event_is_acknowledged(start_gate, config_of_file, upstream, tmp_path, number, token):
    machine, path = Machine(tmp_path, tmp_path / 'data'), f'/github/{number}'
    gate = start_gate(config=config_of_file, data=tmp_path / 'data', env=machine.env)
    assert deliver(gate, path, token, 0, 'github').status == 201
    gate.kill9()
    machine.clock_ms = 8 * 24 * 3600 * 1000
    gate.restart()
    gate.stop()
    machine.clock_ms += 3600 * 1000  # keys last for an hour after such a gap
    gate.restart()
    late = deliver(gate, path, token, 1, 'github')
    assert (late.status, late.outcome, upstream.effects(path)) == (200, 'expired', 1)


def test_event_whose_response_was_too_large_is_acknowledged(gate, upstream, number, token):
    path = f'/webhook/{number}'
    upstream.plan(path, answer(200, body=b'x' * 4096))
    assert [deliver(gate, path, token, attempt).status for attempt in range(2)] == [200, 200]
    assert upstream.effects(path) == 1
