"""What vendor SDKs see: client_mode, problem formats and relayed upstream errors."""
from xml.etree import ElementTree

import pytest

from harness.client import assert_problem
from harness.gate import config, head_lines
from harness.people import Person
from harness.upstream import Hold, Upstream, answer, drop, half, held

pytestmark = pytest.mark.idempotency_keys

SDK = {'User-Agent': 'OpenAI/JS 6.49.0'}
STRIPE = {'User-Agent': 'Stripe/v1 NodeBindings/23.4.0'}
JSON = ('Content-Type', 'application/json')
ERROR = b'{"error": {"code": "from_upstream"}}'
LOGIN = answer(302, [('Location', '/login')])
APPROVAL = {'approval': {'when': 'always'}}
ACTIONS = {name: {'route': f'POST /{name}/{{id}}', **rules} for name, rules in {
    'approved': APPROVAL,
    'native': {**APPROVAL, 'client_mode': 'native'},
    'transparent': {**APPROVAL, 'client_mode': 'transparent'},
    'outbox': {'dispatch': 'outbox'},
    'locked': {'lock': {'on': ['id'], 'held': 'queue'}},
}.items()}


@pytest.fixture(scope='module')
def config_of_file(upstream):
    return config(upstream, actions=ACTIONS)


@pytest.mark.every_case
@pytest.mark.parametrize('action, headers, status', [
    ('approved', SDK, 409),
    ('approved', {'User-Agent': 'curl/7.88.1', 'Stripe-Version': '2024-06-20'}, 202),
    ('native', SDK, 202),
    ('transparent', {}, 409),
])
def test_pending_approval_is_an_error_in_transparent_mode(gate, upstream, number, token, action, headers, status):
    # tests/vectors/word-lists.json has more cases.
    path = f'/{action}/{number}'
    response = gate.post(path, token, headers=headers)
    assert (response.status, response.outcome, upstream.effects(path)) == (status, 'awaiting_approval', 0)
    if status == 409:
        assert (response.json()['error']['code'], response.json()['status']) == ('approval-pending', 409)


def test_retry_after_approval_returns_the_result(gate, upstream, number, token):
    path = f'/approved/{number}'
    assert Person(gate).approve(gate.post(path, token, headers=SDK).operation).status == 200
    assert (gate.post(path, token, headers=SDK).status, upstream.effects(path)) == (201, 1)


def test_denial_tells_the_sdk_not_to_retry(gate, upstream, number, token):
    path = f'/approved/{number}'
    Person(gate).deny(gate.post(path, token, headers=SDK).operation, why='wrong <invoice> & amount')
    denied = gate.post(path, token, headers={**SDK, 'Accept': 'application/xml'})
    assert (denied.status, denied.one('Stripe-Should-Retry'), denied.one('X-Should-Retry')) == (403, 'false', 'false')
    assert 'wrong <invoice> & amount' in ElementTree.fromstring(denied.body).findtext('Message')
    assert upstream.effects(path) == 0


def test_duplicate_waits_for_the_first_result(gate, upstream, path, token):
    hold = Hold()
    upstream.plan(path, held(hold))
    with gate.connect() as first, gate.connect() as second:
        first.send_request('POST', path, head_lines(token, headers=SDK), b'x')
        hold.wait_entered()
        second.send_request('POST', path, head_lines(token, headers=SDK), b'x')
        impatient = gate.post(path, token, body=b'x', headers={**SDK, 'Prefer': 'wait=0'})
        assert (impatient.status, impatient.one('X-Should-Retry')) == (409, 'true')
        assert not second.has_bytes_within(0.1)
        hold.release()
        assert second.read_response().body == first.read_response().body
    assert upstream.effects(path) == 1


def test_outbox_returns_the_upstream_result(gate, upstream, number, token):
    path = f'/outbox/{number}'
    assert (gate.post(path, token, headers=SDK).status, upstream.effects(path)) == (201, 1)


def test_undelivered_outbox_request_is_an_error(start_gate, token):
    down = Upstream(listening=False)
    try:
        gate = start_gate(config=config(down, actions=ACTIONS, client_mode='transparent', tokens={'max_wait': '1s'}))
        assert_problem(gate.post('/outbox/1', token), 409, advice='wait')
    finally:
        down.stop()


def test_request_queued_for_a_lock_is_an_error(gate, upstream, number, token):
    path = f'/locked/{number}'
    upstream.plan(path, drop())
    assert gate.post(path, token + '-holder', headers=SDK).state == 'unknown'
    assert_problem(gate.post(path, token, headers={**SDK, 'Prefer': 'wait=0'}), 409, 'operation-queued')
    assert upstream.effects(path) == 1


def test_rate_limit_is_relayed_in_transparent_mode_only(gate, upstream, path, token):
    limited = answer(429, [JSON, ('Retry-After', '7'), ('X-RateLimit-Remaining', '0')], ERROR, works=False)
    upstream.plan(path, limited, limited)
    response = gate.post(path, token, headers=SDK)
    assert (response.status, response.body, response.outcome) == (429, ERROR, 'not_sent')
    assert (response.one('Retry-After'), response.one('X-RateLimit-Remaining')) == ('7', '0')
    assert_problem(gate.post(path, token), 503, 'not-sent')
    assert (gate.post(path, token, headers=SDK).status, upstream.effects(path)) == (201, 1)


@pytest.mark.parametrize('status', [408, 500, 503])
def test_server_error_is_relayed_to_every_retry(gate, upstream, path, token, status):
    upstream.plan(path, answer(status, [JSON], ERROR))
    for _ in range(2):
        response = gate.post(path, token, headers=SDK)
        assert (response.status, response.body, response.state) == (status, ERROR, 'unknown')
    assert_problem(gate.post(path, token, headers=SDK, json={'n': 2}), 422, 'key-reused')
    assert_problem(gate.post(path, token), 503, 'outcome-unknown')
    assert upstream.effects(path) == 1


@pytest.mark.parametrize('behaviour', [LOGIN, half(201), half(500)])
def test_only_a_whole_response_is_relayed(gate, upstream, number, token, behaviour):
    path = f'/locked/{number}'
    upstream.plan(path, behaviour)
    first, retry = (gate.post(path, token, headers=SDK) for _ in range(2))
    if behaviour is LOGIN:
        assert (first.status, first.state) == (retry.status, retry.state) == (302, 'unknown')
    else:
        assert_problem(first, 504, 'outcome-unknown')
        assert_problem(retry, 503, 'outcome-unknown')
    assert upstream.effects(path) == 1


def test_failed_write_is_not_a_redirect_that_sdks_follow(gate, upstream, path, token):
    upstream.plan(path, answer(301, [('Location', '/moved')], works=False))
    # The request that was sent gets the upstream's response.
    assert gate.post(path, token, headers=SDK).status == 301
    for _ in range(2):
        assert '/moved' in assert_problem(gate.post(path, token, headers=SDK), 409, 'operation-failed')['message']
    assert (gate.post(path, token).status, len(upstream.seen(path))) == (301, 1)


@pytest.mark.parametrize('headers', [{}, SDK])
def test_retryable_refusal_is_relayed_in_every_mode(gate, upstream, path, token, headers):
    upstream.plan(path, answer(401, [JSON, ('WWW-Authenticate', 'Bearer')], ERROR, works=False))
    refused = gate.post(path, token, headers=headers)
    assert (refused.status, refused.body, refused.one('WWW-Authenticate')) == (401, ERROR, 'Bearer')
    assert (gate.post(path, token, headers=headers).status, upstream.effects(path)) == (201, 1)


@pytest.mark.parametrize('status', [401, 403])
def test_refusal_of_a_queued_request_is_relayed(gate, upstream, number, token, status):
    path = f'/outbox/{number}'
    upstream.always(path, answer(status, [JSON, ('Retry-After', '600')], ERROR, works=False))
    operation = gate.post(path, token).operation
    upstream.wait_seen(path)
    gate.wait_state(operation, 'queued')
    refused = gate.post(path, token)
    assert (refused.status, refused.body, refused.state, upstream.effects(path)) == (status, ERROR, 'queued', 0)


@pytest.mark.parametrize('status', [403, 429, 502])
def test_stripe_node_always_gets_an_error_field(gate, upstream, path, token, status):
    upstream.plan(path, answer(status, [JSON], b'{"message": "proxy error", "error": null}'),
                  answer(status, [JSON], ERROR))
    response = gate.post(path, token, headers=STRIPE)
    assert (response.status, response.json()['message']) == (status, 'proxy error')
    assert 'proxy error' in response.json()['error']['message']
    assert gate.post(path, token + '-2', headers=STRIPE).body == ERROR


@pytest.mark.parametrize('accept, media_type', [
    ('*/*', 'application/problem+json'),
    ('application/json, text/plain, */*', 'application/json'),
    ('application/vnd.github.v3+json', 'application/json'),
    ('text/event-stream', 'application/json'),
    ('application/problem+json;q=0, application/*', 'application/json'),
    ('application/json;q=0.25, application/xml;q=0.3', 'application/xml'),
    ('text/plain', 'text/plain; charset=utf-8'),
])
def test_problem_media_type(gate, path, accept, media_type):
    response = gate.post(path, headers={**SDK, 'Accept': accept})
    assert (response.status, response.one('Content-Type')) == (400, media_type)
    assert b'Idempotency-Key' in response.body
    assert gate.post(path, headers={'Accept': accept}).one('Content-Type') == 'application/problem+json'


def aws_headers(service, media_type):
    return {'User-Agent': 'aws-sdk-js/3.900.0', 'Content-Type': media_type,
            'Authorization': f'AWS4-HMAC-SHA256 Credential=AKID/20260101/us-east-1/{service}/aws4_request, '
                             'SignedHeaders=host, Signature=00'}


@pytest.mark.every_case
@pytest.mark.parametrize('service, code_at', [('s3', 'Code'), ('sns', 'Error/Code'), ('ec2', 'Errors/Error/Code')])
def test_aws_xml_protocols(gate, path, service, code_at):
    response = gate.post(path, body=b'a=1', headers=aws_headers(service, 'application/x-www-form-urlencoded'))
    assert ElementTree.fromstring(response.body).findtext(code_at) == 'key-missing'


def test_aws_json_protocols(gate, path):
    response = gate.post(path, body=b'{}', headers=aws_headers('sqs', 'application/x-amz-json-1.0'))
    assert response.one('X-Amzn-ErrorType') == response.json()['__type'] == 'key-missing'


def test_every_source_of_problems_adds_message_and_error(gate, path):
    for response in (gate.post(path), gate.request('bad', path), gate.admin('/api/operations')):
        problem = response.json()
        is_for_a_model = response.slug == 'key-missing'
        assert problem['message'].startswith(problem['detail' if is_for_a_model else 'title'])
        assert problem['error']['message'] == problem['message']
        assert problem['type'].endswith(':' + problem['error']['code'])


def test_prior_knowledge_http2_is_told_to_use_http1(gate):
    settings_frame = bytes([0, 0, 0, 4, 0, 0, 0, 0, 0])
    with gate.connect() as connection:
        connection.send(b'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n' + settings_frame)
        reply = connection.read_all()
    frames = {}
    while reply:
        end = 9 + int.from_bytes(reply[:3], 'big')
        frames[reply[3]], reply = reply[9:end], reply[end:]
    assert list(frames) == [4, 1, 0, 7]  # SETTINGS, HEADERS, DATA, GOAWAY
    assert frames[1].endswith(b'505') and b'Use HTTP/1.1' in frames[0]
