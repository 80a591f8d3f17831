"""A built-in profile leaves it to the API to judge a request, and keeps a client's own key working."""
import gzip
import json
import re

import pytest

from harness.client import chunked
from harness.gate import ROOT, Gate, config
from harness.rules import said
from harness.upstream import behaviour, drop
from harness.waiting import eventually

JSON, FORM = 'application/json', 'application/x-www-form-urlencoded'
FIELDS = ('title', 'body', 'amount', 'currency', 'channel', 'ticket', 'fields', 'subject', 'idempotency_key')
MULTIPART = b'--b\r\nContent-Disposition: form-data; name="title"\r\n\r\nx\r\n--b--\r\n'

# A suffix for the path, headers and a body.
BODIES = [
    ('', {'Content-Type': JSON}, b'{"new_field": [1, {"a": null}]}'),
    *(('', {'Content-Type': JSON}, json.dumps(dict.fromkeys(FIELDS, value)).encode())
      for value in (None, 1.5, [], 'é é')),
    ('', {'Content-Type': JSON}, b'{"Title": "x", "BODY": "y", "Amount": 1, "Channel": "z"}'),
    ('', {'Content-Type': JSON}, b'{"title": "a", "title": "b"}'),
    ('', {'Content-Type': JSON}, b'[{"title": "x"}]'),
    ('', {'Content-Type': JSON}, b''),
    ('', {}, b''),
    ('', {}, b'{"title": "x"}'),
    ('', {'Content-Type': 'text/plain'}, b'{"title": "x"}'),
    ('', {'Content-Type': FORM}, b'{"title": "x; y"}'),
    ('', {'Content-Type': FORM}, b'title=a&title=b&amount=1;2&labels[]=x&labels[0]=y'),
    ('', {'Content-Type': 'multipart/form-data; boundary=b'}, MULTIPART),
    ('', {'Content-Type': JSON, 'Content-Encoding': 'gzip'}, gzip.compress(b'{"title": "x"}')),
    ('?' + '&'.join(f'{name}=x' for name in FIELDS), {}, b''),
    ('?title=x&amount=1&channel=y', {'Content-Type': JSON}, b'{}'),
    ('/', {'Content-Type': JSON}, b'{}'),
    ('.json', {'Content-Type': JSON}, b'{}'),
    ('', {'Content-Type': JSON, 'X-HTTP-Method-Override': 'PUT'}, b'{}'),
    ('', {'Content-Type': JSON}, json.dumps({'attachment': 'x' * (1 << 20)}).encode()),
]
CREATE = 'issueCreate(input: {title: "x", teamId: "y"}) { success }'
DOCUMENTS = [
    {'query': f'mutation {{ {CREATE} }}'},
    {'query': f'mutation {{ a: {CREATE} b: {CREATE} }}'},
    [{'query': f'mutation {{ {CREATE} }}'}],
    {'query': 'mutation($input: IssueCreateInput!) { issueCreate(input: $input) { success } }', 'variables': '{}'},
    {'query': 'mutation { createIssue(input: {}) { issue { id } } addComment(input: {}) { clientMutationId } }'},
    {'extensions': {'persistedQuery': {'version': 1, 'sha256Hash': '0' * 64}}},
]


def routes_of(name):
    routes = re.findall(r'^ +route: POST (\S+)', (ROOT / 'profiles' / f'{name}.yaml').read_text(), re.MULTILINE)
    return [re.sub(r'{\w+}', 'a%2Fb', route) for route in routes]


@pytest.fixture
def serve(tmp_path, upstream, file_version):
    gates = []

    def start(name, **sections):
        settings = config({'url': upstream.url, 'profile': name}, **sections)
        gates.append(Gate(tmp_path, config=settings, version=file_version).start())
        return gates[-1]
    upstream.forget()
    yield start
    for gate in gates:
        gate.stop()


@pytest.mark.parametrize('name', sorted(file.stem for file in (ROOT / 'profiles').glob('*.yaml')))
@pytest.mark.idempotency_keys
def test_every_request_reaches_the_api(serve, upstream, name):
    gate, rejected = serve(name), []
    for path in routes_of(name)[:4]:
        variants = BODIES if 'graphql' not in path else [
            ('', {'Content-Type': JSON}, json.dumps(document).encode()) for document in DOCUMENTS]
        for number, (suffix, headers, body) in enumerate(variants):
            mark = upstream.mark()
            key = f'key-{mark}'  # without one, it would be undeclared
            response = gate.post(path + suffix, key, account=f'Bearer {number}', headers=headers, body=body)
            if (response.status, upstream.effects(since=mark)) != (201, 1):
                rejected.append((path + suffix, headers, body[:60], response.status, response.body[:200]))
    assert rejected == []


@pytest.mark.idempotency_keys
def test_a_paypal_request_id_identifies_retries_of_one_kind_of_call(serve, upstream):
    gate = serve('paypal')

    def post(path, key):
        return gate.post(f'/v2/checkout/orders{path}', headers={'PayPal-Request-Id': key})

    upstream.plan('/v2/checkout/orders', drop())
    assert post('', 'order 1').state == 'unknown'
    eventually(lambda: post('', 'order 1').state == 'completed')
    assert [post(*call).outcome for call in (('', 'order 1'), ('/1/capture', 'order 1'), ('', 'order-2'))] == [
        'replayed', 'created', 'created']
    assert [request.get('PayPal-Request-Id') for request in upstream.seen()] == ['order 1'] * 3 + ['order-2']


@pytest.mark.idempotency_keys
def test_a_square_key_identifies_retries_of_one_kind_of_call(serve, upstream):
    gate = serve('square')
    body = {'idempotency_key': 'sale-1'}
    assert [gate.post(path, json=body).outcome for path in ('/v2/orders', '/v2/payments', '/v2/payments')] == [
        'created', 'created', 'replayed']
    assert [request.json() for request in upstream.seen()] == [body] * 2


@pytest.mark.idempotency_keys
def test_a_key_in_the_header_serves_where_the_body_has_none(serve, upstream, token):
    gate = serve('square')
    assert [gate.post('/v2/orders', token).outcome for _ in range(2)] == ['created', 'replayed']


@pytest.mark.parametrize('path', ['/v1/refunds', '/v1/customers'])
@pytest.mark.idempotency_keys
def test_any_key_that_the_api_accepts_identifies_retries(serve, upstream, path):
    gate = serve('stripe', undeclared='keyed')
    keys = ['order 1, café', 'order 1, café', 'order 2, café', 'k' * 256]
    assert [gate.post(path, key).outcome for key in keys] == ['created', 'replayed', 'created', 'created']
    assert upstream.effects() == 3


@pytest.mark.idempotency_keys
def test_a_forwarded_request_is_still_deduplicated(serve, upstream, token):
    gate = serve('stripe')
    upstream.plan('/v1/payment_intents', drop())
    request = {'body': b'amount=1&currency=usdc', 'headers': {'Content-Type': FORM}}
    assert gate.post('/v1/payment_intents', token, **request).state == 'unknown'
    eventually(lambda: gate.post('/v1/payment_intents', token, **request).outcome == 'replayed')
    assert len({request.get('Idempotency-Key') for request in upstream.seen()}) == 1


@pytest.mark.parametrize('error, state', [('channel_not_found', 'failed'), ('fatal_error', 'unknown')])
@pytest.mark.business_keys
def test_slack_errors_under_status_200(serve, upstream, error, state):
    upstream.plan('/api/chat.postMessage', said({'ok': False, 'error': error}))
    assert serve('slack').post('/api/chat.postMessage', json={'channel': 'C1', 'text': 'x'}).state == state


@pytest.mark.business_keys
def test_a_linear_validation_error_reaches_the_client(serve, upstream):
    refusal = {'data': None, 'errors': [{'message': 'Invalid argument', 'extensions': {'type': 'invalid input'}}]}
    upstream.plan('/graphql', said(refusal))
    response = serve('linear').post('/graphql', json=DOCUMENTS[0])
    assert (response.state, response.json()) == ('failed', refusal)


@pytest.mark.idempotency_keys
def test_a_rule_on_one_zendesk_path_closes_the_other(start_gate, upstream, token):
    gate = start_gate(config=json.dumps({'upstreams': {'default': {'url': upstream.url, 'profile': 'zendesk'}},
                                         'actions': {'tickets.create': {'approval': {'when': 'always'}}}}))
    assert gate.post('/api/v2/tickets.json', token).status == 400


@pytest.mark.parametrize('is_chunked', [False, True])
@pytest.mark.parametrize('name, path', [
    ('github', '/repos/o/r/issues'), ('github', '/graphql'), ('github', '/markdown'), ('linear', '/graphql')])
@pytest.mark.idempotency_keys
def test_a_large_body_without_a_key_reaches_the_api(serve, upstream, name, path, is_chunked):
    gate = serve(name)
    for size in 1 << 20, 1:
        body = json.dumps({'query': f'mutation {{ {CREATE} }}', 'text': 'x' * size}).encode()
        headers = {'Content-Type': JSON, **({'Transfer-Encoding': 'chunked'} if is_chunked else {})}
        response = gate.post(path, headers=headers, body=chunked(body[:9], body[9:]) if is_chunked else body)
        assert (response.status, response.outcome) == (201, None)
        assert upstream.last(path).json()['text'] == 'x' * size
    assert upstream.effects() == 2


def test_a_large_body_cannot_avoid_a_rule_on_a_mutation(start_gate, upstream):
    upstream.forget()
    gate = start_gate(config=json.dumps({'upstreams': {'default': {'url': upstream.url, 'profile': 'linear'}},
                                         'actions': {'issues.create': {'approval': {'when': 'always'}}}}))
    assert gate.post('/graphql', json={**DOCUMENTS[0], 'text': 'x' * (1 << 20)}).status == 413
    assert upstream.effects() == 0


@pytest.mark.idempotency_keys
def test_a_rule_on_the_graphql_endpoint_covers_the_mutations_of_a_profile(start_gate, upstream, token):
    upstream.forget()
    gate = start_gate(config=json.dumps({
        'upstreams': {'default': {'url': upstream.url, 'profile': 'github'}}, 'client_mode': 'native',
        'actions': {'any': {'route': 'POST /graphql', 'approval': {'when': 'always'}}}}))
    response = gate.post('/graphql', token, json={'query': 'mutation { createIssue(input: {}) { issue { id } } }'})
    assert (response.state, upstream.effects()) == ('awaiting_approval', 0)


@pytest.mark.parametrize('mutation, is_marked', [('issueDelete', True), ('issueCreate', False)])
@pytest.mark.idempotency_keys
def test_an_action_replaces_only_the_same_mutation_of_a_profile(start_gate, upstream, token, mutation, is_marked):
    upstream.forget()
    gate = start_gate(config=json.dumps({'upstreams': {'default': {'url': upstream.url, 'profile': 'linear'}},
                                         'actions': {'own': {'route': 'POST /graphql', 'mutation': mutation}}}))
    gate.post('/graphql', token, json={**DOCUMENTS[3], 'variables': {'input': {}}})
    assert ('id' in upstream.last('/graphql').json()['variables']['input']) == is_marked


@pytest.mark.parametrize('mutation, parent, steps', [
    ('createIssue', 'repositoryId', ['issue']), ('createPullRequest', 'repositoryId', ['pullRequest']),
    ('addComment', 'subjectId', ['commentEdge', 'node'])])
@pytest.mark.business_keys
def test_a_github_mutation_is_found_on_a_later_page(serve, upstream, mutation, parent, steps):
    """Another writer has made an equal item."""
    made = []

    def github(exchange):
        variables = exchange.request.json()['variables']
        if 'input' in variables:
            made.append({'id': 'I_2', 'url': 'mine', 'body': variables['input']['body']})
            exchange.close()
            return
        assert variables['id'] == 'P_1'
        is_first = not variables.get('after')
        page = {'nodes': [{'id': 'I_1', 'url': 'other', 'body': 'Again.'}] if is_first else made,
                'pageInfo': {'hasNextPage': is_first, 'endCursor': 'next'}}
        said({'data': {'node': {'list': page}}})(exchange)

    upstream.always('/graphql', behaviour(github))
    gate = serve('github')
    selection = ' { '.join([*steps, 'url']) + ' }' * len(steps)
    request = {'query': f'mutation($input: Input!) {{ {mutation}(input: $input) {{ {selection} }} }}',
               'variables': {'input': {parent: 'P_1', 'title': 'Leak', 'body': 'Again.'}}}
    result = eventually(lambda: gate.post('/graphql', json=request).json().get('data'))[mutation]
    for step in steps:
        result = result[step]
    assert result['url'] == 'mine' and len(made) == 1


@pytest.mark.business_keys
def test_a_rejected_github_pull_request_can_be_sent_again(serve, upstream):
    upstream.plan('/graphql', said({'data': {'createPullRequest': None},
                                    'errors': [{'type': 'UNPROCESSABLE', 'path': ['createPullRequest']}]}))
    gate = serve('github')
    request = {'query': 'mutation($input: Input!) { createPullRequest(input: $input) { clientMutationId } }',
               'variables': {'input': {'repositoryId': 'R_1', 'title': 'Fix'}}}
    assert [gate.post('/graphql', json=request).state for _ in range(2)] == ['failed', 'completed']
