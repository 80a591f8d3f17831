"""What vendor SDKs see: client_mode, problem formats and relayed upstream errors."""
import random
import string
from xml.etree import ElementTree

import pytest

from harness.client import assert_problem
from harness.gate import config, head_lines
from harness.people import Person
from harness.upstream import Hold, Upstream, answer, drop, half, held

SDK = {'User-Agent': 'OpenAI/JS 6.49.0'}
STRIPE = {'User-Agent': 'Stripe/v1 NodeBindings/23.4.0'}
JSON = ('Content-Type', 'application/json')
ERROR = b'{"error": {"code": "from_upstream"}}'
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


@pytest.mark.parametrize('action, headers, status', [
    ('approved', SDK, 409),
    ('approved', STRIPE, 409),
    ('approved', {'User-Agent': 'Stripe/v1 PythonBindings/12.0.0'}, 409),
    ('approved', {'User-Agent': 'my-app octokit-rest.js/22.0.1 octokit-core.js/7.0.6 Node.js/20'}, 409),
    ('approved', {'User-Agent': '@slack:web-api/7.7.0 node/18.15.0 darwin/23.6.0'}, 409),
    ('approved', {'User-Agent': 'PayPal REST API TypeScript SDK, Version: 2.5.0, on OS linux'}, 409),
    ('approved', {'User-Agent': 'my-app', 'X-Stainless-Lang': 'python'}, 409),
    ('approved', {'amz-sdk-request': 'attempt=1; max=3'}, 409),
    ('approved', {'adyen-library-name': 'adyen-php-api-library'}, 409),
    ('approved', {'User-Agent': 'curl/7.88.1', 'Stripe-Version': '2024-06-20'}, 202),
    ('approved', {'User-Agent': 'pinstripe/v1'}, 202),
    ('native', SDK, 202),
    ('transparent', {}, 409),
])
def test_pending_approval_is_an_error_in_transparent_mode(gate, upstream, number, token, action, headers, status):
    path = f'/{action}/{number}'
    response = gate.post(path, token, headers=headers)
    assert (response.status, response.outcome, upstream.effects(path)) == (status, 'awaiting_approval', 0)
    if status == 409:
        assert (response.json()['error']['code'], response.json()['status']) == ('approval-pending', 409)


SDK_AGENTS = [
    'resend-node:6.45.0', 'notionhq-client/5.26.0', 'Plaid Node v47.0.0', 'Postmark.JS - 5.1.0',
    'OpenAPI-Generator/1.0.0/python', 'Swagger-Codegen/1.0.0/java', 'speakeasy-sdk/go 0.3.1 2.1.0',
    '{v}-sdk/1.2', '{V}SDK/3 (Linux)', '{v}-sdk-go/v1.2', '@{v}/client/2.0.1', '{V}Client/4', '{V} API Client 2.0',
    '{v}-python/1.0 python-requests/2.31', 'python-{v}/0.3', 'go-{v}', '{V}/JS 1.0', '{V}/v1 RubyBindings/5',
    '{V} PHP Library 7.1', '{V}.net/4.0', 'my-app/1.0 {v}_java/2.2', '{v}.js/3', '{V}/1.0 (Kotlin SDK)',
    '{V}/1.0 (Python client)', '{v}/1.0 (client library)']
OTHER_AGENTS = [
    'curl/8.5.0', 'Wget/1.21', 'HTTPie/3.2', 'python-requests/2.31.0', 'python-httpx/0.27', 'Python-urllib/3.11',
    'python-urllib3/2.2', 'Python/3.11 aiohttp/3.9', 'Go-http-client/1.1', 'Java-http-client/17', 'Java/17.0.2',
    'Apache-HttpClient/4.5.14 (Java/17)', 'okhttp/4.12', 'axios/1.7', 'node', 'undici', 'Node.js/20', 'Deno/1.4',
    'node-fetch/1.0 (+https://github.com/bitinn/node-fetch)', 'got (https://github.com/sindresorhus/got)', 'Ruby',
    'rest-client/2.1.0 (linux x86_64) ruby/3.1.2p20', 'Faraday v2.9', 'GuzzleHttp/7', 'Symfony HttpClient/Curl',
    'Dart/3.3 (dart:io)', 'libwww-perl/6.6', 'PostmanRuntime/7.39', 'RestSharp/110', 'ktor-client', 'http.rb/5.1',
    'Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/126.0 Safari/537.36',
    'counterfoil/0.3.0', '{v}/1.0', '{v}-agent/2 python/3.11', '{V}/1.0 (python 3.11; Linux)', '{v}-python-worker',
    'AsyncHttpClient/2.12', 'go-retryablehttp/0.7', 'acme/1.0 (Java-http-client/17)']


@pytest.mark.parametrize('agents, status', [(SDK_AGENTS, 409), (OTHER_AGENTS, 202)], ids=['sdk', 'other'])
def test_user_agents_with_invented_vendors(gate, upstream, number, token, agents, status):
    # Shows that no SDK takes a pending approval for a success, and that other programs still get 202.
    rng, path = random.Random(202), f'/approved/{number}'
    for shape in agents * 3:
        vendor = ''.join(rng.choices(string.ascii_lowercase, k=rng.randint(5, 9)))
        agent = shape.format(v=vendor, V=vendor.title())
        response = gate.post(path, token, headers={'User-Agent': agent})
        assert (response.status, response.outcome) == (status, 'awaiting_approval'), agent
    assert upstream.effects(path) == 0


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
    assert_problem(gate.post(path, token), 409, 'outcome-unknown')
    assert upstream.effects(path) == 1


@pytest.mark.parametrize('behaviour', [answer(302, [('Location', '/login')]), half(201), half(500)])
def test_redirect_or_partial_response_is_not_relayed(gate, upstream, number, token, behaviour):
    path = f'/locked/{number}'
    upstream.plan(path, behaviour)
    for status in (504, 409):
        assert_problem(gate.post(path, token, headers=SDK), status, 'outcome-unknown')
    assert upstream.effects(path) == 1


def test_failed_write_is_not_a_redirect_that_sdks_follow(gate, upstream, path, token):
    upstream.plan(path, answer(301, [('Location', '/moved')], works=False))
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
        assert problem['message'].startswith(problem['title'])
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
