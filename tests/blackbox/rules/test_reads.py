"""`reads` and `graphql`: reads pass without a key, and nothing that could write does."""
import gzip
import json
from urllib.parse import quote

import pytest

from harness.client import assert_problem
from harness.rules import ruled
from harness.upstream import drop

JSON = 'application/json'
FORM = 'application/x-www-form-urlencoded'
QUERY = {'query': '{ me }'}
MUTATION = {'query': 'mutation { pay }'}
BY_GET = '?query=' + quote(MUTATION['query'])
LISTS = {'reads': ['POST /search', 'POST /rpc/{name}'], 'graphql': ['/graphql', '/plain', '/guarded']}
ACTIONS = {
    'rpc.wipe': {'route': 'POST /rpc/wipe'},
    'plain.mutate': {'route': 'POST /plain', 'failed_when': [{'at': '/errors'}]},
    'guarded.mutate': {'route': 'POST /guarded', 'approval': {'when': 'always'}},
}


@pytest.fixture(scope='module')
def config_of_file(upstream):
    return ruled(upstream, ACTIONS, **LISTS, undeclared='keyed')


@pytest.fixture
def sent(upstream):
    mark = upstream.mark()
    return lambda: upstream.seen(since=mark)


def post(body, media=JSON, target='/graphql', **headers):
    data = body if isinstance(body, bytes) else json.dumps(body).encode()
    return {'method': 'POST', 'target': target, 'body': data, 'headers': {'Content-Type': media, **headers}}


def get(target):
    return {'method': 'GET', 'target': target}


@pytest.mark.parametrize('read', [
    post({'payment_method': 'card'}, target='/search'),
    post(b'{}\n{}\n', target='/search'), post(b'{}\n{"q": "caf\\u00e9"}\n', target='/search'),
    post(b'a=1&a=2', FORM, '/rpc/list'),
    post(b'0000', 'application/x-git-upload-pack-request', '/search'),
    post(QUERY), post([QUERY, QUERY]), post(QUERY, target='/plain'),
    post(QUERY, target='/graphql?operationName=Me&locale=en'),
    post({'query': '# mutation\nquery A($f: F = {a: "} mutation {\\""}) { mutation ...B } fragment B on Q { b }',
          'variables': {'query': 'mutation'}, 'operationName': 'A', 'extensions': {'clientLibrary': {}}}),
    post({'query': '{ a(text: """one "two" \\""" }""") }'}),
    post({'query': '{ a(text: """\nmutation { b }""") }'}),
    post(b'{ me }', 'application/graphql'), post(b'query=%7B+me+%7D', FORM),
    post(gzip.compress(b'{"query": "{ me }"}'), **{'Content-Encoding': 'gzip'}),
    get('/graphql'), get('/graphql?query=%7Bme%7D&variables=%7B%7D'),
])
def test_a_read_needs_no_key_and_is_never_replayed(gate, sent, token, read):
    for key in (None, token, token):
        assert gate.request(**read, token=key).status < 300
    assert [seen.body for seen in sent()] == [read.get('body', b'')] * 3


@pytest.mark.parametrize('write', [
    post(MUTATION), post([QUERY, MUTATION]), post([]), post(MUTATION, target='/plain'),
    post({'query': 'query A { a } mutation B { b }', 'operationName': 'A'}),
    post({'query': '{ a } #\rmutation { b }'}), post({'query': '{ a } #\u2028mutation { b }'}),
    post({'query': '{ a(text: [""" "]) } mutation { b(text: [" """]) }'}),
    post({'query': 'subscription { a }'}), post({'query': '{ a'}), post({'query': '{a' * 300 + '}' * 300}),
    post({**QUERY, 'extensions': {'persistedQuery': {'sha256Hash': 'ab'}}}),
    post({**QUERY, 'documentId': 'ab'}), post({**QUERY, 'Query': 'mutation { b }'}),
    post(QUERY, target='/graphql' + BY_GET), post(QUERY, target='/graphql?doc_id=1'),
    post(MUTATION, 'application/graphql'), post(QUERY, 'text/plain'), post(MUTATION, target='/graphql/'),
    get('/graphql' + BY_GET), get('/GraphQL/' + BY_GET), get('/graphql' + BY_GET + '&query=%7Ba%7D'),
    get('/graphql?id=7'), {**post(MUTATION), 'method': 'GET'},
    post({}, target='/rpc/wipe'), {**post({}, target='/search'), 'method': 'PATCH'},
])
def test_a_possible_write_runs_once_for_its_key(gate, sent, token, write):
    first, second = (gate.request(**write, token=token) for _ in range(2))
    assert first.status < 300 and second.body == first.body
    assert [seen.body for seen in sent()] == [write.get('body', b'')]


@pytest.mark.parametrize('rejected', [
    post({}, target='/rpc/WIPE'), post({}, target='/search?_method=DELETE'),
    post({}, target='/search', **{'X-HTTP-Method-Override': 'DELETE'}),
    post(b'a=1&%5Fmethod=delete', FORM, '/search'), post({'_method': 'DELETE'}, target='/search'),
    post(b'_method%00=DELETE', FORM, '/search'),
    get('/guarded' + BY_GET), get('/x/../guarded' + BY_GET), {**post(MUTATION, target='/guarded'), 'method': 'PUT'},
])
def test_a_disguised_write_is_never_sent(gate, sent, token, rejected):
    for key in (None, token):
        assert gate.request(**rejected, token=key).status == 400
    assert not sent()


def test_a_query_skips_no_approval(gate, sent, token):
    assert gate.post('/guarded', token, json=QUERY).status == 202
    assert not sent()


def test_a_mutation_by_get_is_not_resent_after_a_lost_response(gate, upstream, sent, token):
    with gate.connect() as connection:
        gate.get('/graphql', connection=connection)  # leaves a pooled upstream connection
        upstream.plan('/graphql', drop())
        assert gate.get('/graphql' + BY_GET, token=token, connection=connection).status >= 500
    assert gate.get('/graphql' + BY_GET, token=token).status == 503
    assert len(sent()) == 2


def test_an_oversized_body_is_rejected(start_gate, upstream, sent, token):
    gate = start_gate(config=ruled(upstream, ACTIONS, **LISTS, undeclared='keyed', limits={'max_body': '1KiB'}))
    assert gate.post('/graphql', token, json={'query': '{ a }' + ' ' * 2000}).status == 413
    assert not sent()


@pytest.mark.every_case
@pytest.mark.parametrize('restriction', ['deny', 'api-key'])
def test_restrictions_on_writes_cover_mutations(start_gate, upstream, sent, token, restriction):
    gate = start_gate(config=ruled(upstream, ACTIONS, **LISTS, accounts={'from': 'key'},
                                   undeclared='deny' if restriction == 'deny' else 'keyed'))
    account = 'Bearer ' + gate.key('acme', 'bot', actions=['rpc.*'] if restriction == 'api-key' else None)['key']
    assert gate.request(**post(QUERY)).status == 401
    for write in (post(MUTATION), get('/graphql' + BY_GET)):
        assert gate.request(**write, account=account, token=token).status == 403
    assert not sent()
    for read in (post(QUERY), post({}, target='/search')):
        assert gate.request(**read, account=account).status < 300
    assert len(sent()) == 2


@pytest.mark.parametrize('protocol', ['websocket', 'h2c, WebSocket', 'SPDY/3.1'])
def test_an_upgrade_that_needs_a_tunnel_is_rejected(gate, sent, protocol):
    response = gate.get('/live', headers={'Connection': 'keep-alive, Upgrade', 'Upgrade': protocol})
    assert assert_problem(response, 501, operation=False)['type'].endswith(':upgrade-unsupported')
    assert not sent()


@pytest.mark.parametrize('protocol', ['h2c', 'TLS/1.2'])
def test_an_optional_upgrade_falls_back(gate, sent, token, protocol):
    headers = {'Connection': 'Upgrade, HTTP2-Settings', 'Upgrade': protocol, 'HTTP2-Settings': 'AAMAAABk'}
    assert gate.post('/orders', token, headers=headers).status == 201
    assert [seen.get('Upgrade') for seen in sent()] == [None]


def test_a_repeated_query_field_is_no_read(gate, sent, token):
    assert gate.request(**post(b'{"query": "{ a }", "query": "mutation { b }"}'), token=token).status == 400
    assert not sent()
