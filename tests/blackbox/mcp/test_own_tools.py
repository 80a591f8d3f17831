"""The gateway's own tools over stdio, counted at the upstream."""
import json

import pytest

from harness.mcp import PER_CONTENT, operation, outcome, text
from harness.people import Person
from harness.upstream import Hold, answer, behaviour, drop, held

from .approvals import APPROVED, NO_WAIT

KEY = 'io.counterfoil/token'
VERSION = 'io.modelcontextprotocol/protocolVersion'
MODERN = {VERSION: '2026-07-28', 'io.modelcontextprotocol/clientCapabilities': {}}
SECRET = 'sk_live/0123456789'
TITLE = {'title': {'type': 'string', 'required': True}}


@pytest.fixture(scope='module')
def config_of_file(upstream):
    return json.dumps({
        'version': 2, 'undeclared': 'keyed',
        'upstreams': {'default': {'url': upstream.url, 'credential': 'api', 'accounts': 'all', 'pause': False},
                      'other': {'url': upstream.url + '/other'}, 'private': {'url': upstream.url + '/private'}},
        'accounts': {'tenant_headers': ['Stripe-Account']},
        'mcp': {'request': ['default', 'other']}, 'limits': {'max_response': '8KiB'},
        'actions': {
            'tickets.create': {'route': 'POST /{project}/tickets', 'fields': {**TITLE, 'note': {'type': 'string'}},
                               **PER_CONTENT},
            'tickets.close': {'route': 'DELETE /{project}/tickets/{id}.json', **PER_CONTENT},
            'things.create': {'route': 'POST /v1/{thing}', **PER_CONTENT},
            'orders.create': {'route': 'POST /{project}/orders', 'token': {'from': 'body', 'pointer': '/key'},
                              'fields': {**TITLE, 'key': {'type': 'string', 'required': True}}},
            'vip.create': {'route': 'POST /vip/tickets', 'fields': TITLE, **APPROVED}}})


@pytest.fixture
def project(number):
    return f'p{number}'


@pytest.fixture
def attach(host, gate):
    def attach(account, **key):
        host.key = gate.key(account, 'bot', **key)
        host.env['COUNTERFOIL_KEY'] = host.key['key']
        return host.attach('--data', gate.data)
    gate.operator('/api/secrets/api', 'PUT', {'value': SECRET})
    return attach


@pytest.fixture
def client(attach, project):
    return attach(project)


def tools(client):
    return {tool['name']: tool['inputSchema'] for tool in client.request('tools/list')['tools']}


def request(client, path, method='POST', **more):
    return client.call('counterfoil_request', method=method, path=path, **more)


def status(client, **arguments):
    return client.call('counterfoil_status', **arguments)['structuredContent']


def test_revisions(client):
    def error(method, **meta):
        return client.receive(client.send(id='e', method=method, params={'_meta': meta}))['error']['code']

    assert len(client.request('server/discover', _meta=MODERN)['supportedVersions']) == 3
    listed = client.request('tools/list', _meta=MODERN)
    assert (listed['resultType'], listed['cacheScope'], listed['ttlMs']) == ('complete', 'private', 0)
    for asked, given in (('2025-06-18', '2025-06-18'), ('2025-11-25', '2025-11-25'), ('2020-01-01', '2025-11-25')):
        assert client.request('initialize', protocolVersion=asked)['protocolVersion'] == given
    assert error('server/discover') == error('tools/list', **{VERSION: '2026-07-28'}) == -32602
    assert error('tools/list', **{**MODERN, VERSION: '2020-01-01'}) == -32022
    assert error('prompts/list') == -32601 and client.request('ping') == {} and client.close() == 0


def test_key_limits_the_tools(host, gate, attach, upstream, path):
    client = attach('acme', actions=['tickets.*'])
    offered = tools(client)
    assert [name for name in offered if 'counterfoil' not in name] == ['tickets_create', 'tickets_close']
    assert offered['tickets_create']['required'] == ['title', 'project']
    assert client.receive(client.begin('vip_create', title='a'))['error']['code'] == -32602
    assert outcome(request(client, path)) == 'action-forbidden'
    gate.revoke(host.key['id'])
    assert outcome(request(client, path, 'GET')) == 'unauthenticated' and not upstream.seen(path)


def test_same_key_is_one_operation_over_mcp_and_http(host, gate, client, upstream, project):
    path = f'/{project}/tickets'
    first = client.call('tickets_create', project=project, title='a', note=None)
    assert outcome(first) == 'created' and operation(first)['id'] in text(first) and not first['isError']
    assert json.loads(first['content'][0]['text']) == first['structuredContent']
    replay = gate.post(path, operation(first)['token'], account='Bearer ' + host.key['key'], json={'title': 'a'})
    assert (replay.status, replay.json()) == (201, first['structuredContent']['body'])
    assert outcome(request(client, path, body={'title': 'a'})) == 'possible-repeat'
    [seen] = upstream.seen(path)
    assert seen.json() == {'title': 'a'} and seen.get('Authorization') == 'Bearer ' + SECRET
    gate.post(path, 'k', account='Bearer ' + host.key['key'], json={'title': 'b'})
    results = [client.call('tickets_create', {KEY: 'k'}, project=project, title=title) for title in 'bc']
    assert [outcome(result) for result in results] == ['replayed', 'conflict'] and len(upstream.seen(path)) == 2


def test_route_parameters_stay_in_their_segment(client, upstream, project):
    mark = upstream.mark()
    for wrong in ('..', '', None, ['a'], 'vip', '.counterfoil'):
        assert outcome(client.call('tickets_create', project=wrong, title='a')) == 'request-malformed'
    assert '/title' in text(client.call('tickets_create', project=project))
    client.call('tickets_close', project='a b?c', id=7)
    assert [(seen.target, seen.length) for seen in upstream.seen(since=mark)] == [('/a%20b%3Fc/tickets/7.json', 0)]


def test_key_in_the_body_is_supplied(client, upstream, project):
    assert '"key"' not in json.dumps(tools(client)['orders_create'])
    upstream.plan(f'/{project}/orders', answer(429, body=b'slow down', works=False))
    first, second = (client.call('orders_create', {KEY: 'k'}, project=project, title='a') for _ in range(2))
    assert (outcome(first), outcome(second)) == ('not_sent', 'created')
    assert first['isError'] and 'structuredContent' not in first and 'slow down' in text(first)
    assert [seen.json()['key'] for seen in upstream.seen(f'/{project}/orders')] == ['k'] * 2


def test_invalid_requests_are_never_sent(client, upstream, path):
    mark = upstream.mark()
    headers = ['Host', 'cookie', 'Authorization', 'X-Api-Key', 'Idempotency-Key', 'Content-Length',
               'Transfer-Encoding', 'Connection', 'X-Forwarded-Host', 'Counterfoil-Key', 'a b']
    for wrong in (*({'path': each} for each in ('', 'a', '//a', upstream.url, '/a b', '/a\r\nA: b', '/a/../b', 5)),
                  *({'headers': {name: '1'}} for name in headers), {'headers': {'A': 'b\r\nC: d'}}, {'headers': []},
                  {'path': '/' + 'a' * 50000}, {'path': '/.counterfoil/operations'}, {'method': 'trace'},
                  {'method': 'GET', 'headers': {'X-HTTP-Method-Override': 'POST'}}, {'query': 'a=b'},
                  {'upstream': 'private'}, {'upstream': 'other', 'path': '/vip/tickets'}):
        assert outcome(request(client, **{'path': path, **wrong})) == 'request-malformed', wrong
    assert not upstream.seen(since=mark)


@pytest.mark.parametrize('response', [
    b'{"errors": [{}]}', b'{"errors": [{}], "data": null}', b'{"errors": [{"type": "RATE_LIMITED"}]}'])
def test_graphql_error_is_a_tool_error(client, upstream, path, response):
    upstream.plan(path, answer(200, [('Content-Type', 'application/graphql-response+json')], response))
    assert request(client, path, body='{}')['isError'] and len(upstream.seen(path)) == 1


def test_relayed_refusal_is_a_tool_error(client, upstream, path):
    upstream.plan(path, answer(401, works=False))
    assert request(client, path, body='{}')['isError'] and len(upstream.seen(path)) == 1


def test_reads_pass_and_each_upstream_has_its_own_writes(client, upstream, path):
    upstream.plan(path, answer(302, [('Location', path)], b'\xff'))
    moved = request(client, path + '?a=1', 'GET')['structuredContent']
    assert (moved['status'], moved['headers']['location'], moved['body']) == (302, path, '/w==')
    assert not request(client, path, 'get')['isError'] and status(client) == {'operations': []}
    results = [request(client, path, 'PUT', meta={KEY: key}, body='a=1', upstream=name)
               for name, key in ((None, 'a'), ('other', 'b'), ('default', 'a'), ('other', 'a'))]
    assert [outcome(result) for result in results] == ['created', 'created', 'replayed', 'other-caller']
    assert [seen.body for seen in upstream.seen(path)] == [b'', b'', b'a=1']
    assert [seen.body for seen in upstream.seen('/other' + path)] == [b'a=1']


def test_failed_unknown_and_oversized_responses(client, upstream, path):
    upstream.plan(path, answer(400), drop(), *[answer(200, body=b'x' * 100000)] * 2)
    failed, lost, retry, other, large = (request(client, path, body=n) for n in (1, 2, 2, 3, 3))
    assert outcome(other) == 'possible-repeat'  # it may be the lost write in other words
    assert failed['isError'] and failed['structuredContent']['status'] == 400
    assert outcome(lost) == outcome(retry) == 'unknown' and 'op resolve' in text(retry)
    assert (operation(large)['state'], operation(large)['problem']) == ('completed', 'response-not-retained')
    assert 'max_response' in text(request(client, path, 'GET')) and len(upstream.seen(path)) == 4


@pytest.mark.parametrize('code', [200, 401, 500])
def test_echoed_credential_is_masked(client, upstream, path, code):
    body = json.dumps({'sent': SECRET}, indent=1).replace('/', '\\/').encode()
    upstream.always(path, answer(code, [('X-Sent', SECRET), ('Set-Cookie', 'session=0123456789')], body))
    results = [request(client, path, method) for method in ('GET', 'POST', 'POST')]
    assert all('[redacted]' in json.dumps(result) for result in results)
    assert '0123456789' not in json.dumps([results, status(client, operation=operation(results[1])['id'])])


@pytest.mark.parametrize('scheme', ['Basic', 'Bearer'])
def test_derived_credential_is_masked(host, start_gate, upstream, path, scheme):
    how = {'as': 'basic'} if scheme == 'Basic' else {'oauth2': {'token_url': upstream.url + '/token', 'client_id': 'a'}}
    gate = start_gate(config={'upstreams': {'default': {'url': upstream.url, 'credential': {'secret': 'api', **how}}},
                              'mcp': {'request': ['default']}})
    gate.operator('/api/secrets/api', 'PUT', {'value': 'user:' + SECRET})
    upstream.always('/token', answer(200, body=b'{"access_token": "at-0123456789", "token_type": "Bearer"}'))
    upstream.plan(path, behaviour(lambda ex: ex.answer(401, body=ex.request.get('Authorization').encode())))
    result = request(host.attach('--data', gate.data), path, 'GET')
    assert result['structuredContent']['body'].rstrip('*') == scheme + ' [redacted]'


def test_status_waits_for_the_result(client, upstream, path):
    hold = Hold()
    upstream.plan(path, held(hold))
    running = operation(request(client, path, meta=NO_WAIT))
    assert running['outcome'] == 'running'
    abandoned, waiting = (client.begin('counterfoil_status', token=running['token'], wait=30) for _ in range(2))
    assert outcome(client.call('counterfoil_cancel', operation=running['id'])) == 'not-cancellable'
    client.send(method='notifications/cancelled', params={'requestId': abandoned})
    assert [each['id'] for each in status(client)['operations']] == [running['id']]
    hold.release()
    assert client.result(waiting)['structuredContent']['result']['status'] == 201
    assert outcome(request(client, path)) == 'possible-repeat' and not client.unclaimed


def test_approval_and_cancellation_stay_in_the_account(gate, client, attach, upstream):
    kept, dropped = (operation(request(client, '/vip/tickets', meta=NO_WAIT, body={'title': title}))
                     for title in 'ab')
    stranger = attach('stranger')
    for tool in ('counterfoil_status', 'counterfoil_cancel'):
        assert outcome(stranger.call(tool, operation=kept['id'])) == 'not-found'
    assert outcome(stranger.call('counterfoil_status', token=kept['token'])) == 'not-found'
    assert client.call('counterfoil_cancel', operation=dropped['id'])['structuredContent']['state'] == 'cancelled'
    Person(gate).approve(kept['id'])
    assert client.call('vip_create', title='a')['structuredContent']['status'] == 201
    assert [seen.json() for seen in upstream.seen('/vip/tickets')] == [{'title': 'a'}]


def test_tenants_do_not_block_each_other(client, upstream, path):
    results = [request(client, path, headers={'Stripe-Account': tenant}) for tenant in ('a', 'b', 'a', 'b')]
    assert [outcome(result) for result in results] == ['created'] * 2 + ['possible-repeat'] * 2
    assert [seen.get('Stripe-Account') for seen in upstream.seen(path)] == ['a', 'b']


def test_undeclared_deny_holds(host, upstream, path):
    client = host.attach('--upstream', upstream.url, *host.configure(version=2, undeclared='deny'))
    assert outcome(request(client, path)) == 'undeclared' and not request(client, path, 'GET')['isError']
    assert [seen.method for seen in upstream.seen(path)] == ['GET']


def test_escaped_credential_is_masked(client, upstream, path):
    slashes = [r'\u002f', r'\u002F', r'\\u002f', r'\\/', r'\\\/', '%2F']
    body = '["' + '","'.join(SECRET.replace('/', slash) for slash in slashes) + '"]'
    upstream.always(path, answer(200, body=body.encode()))
    masked = request(client, path, 'GET')['structuredContent']['body']
    assert [each.rstrip('*') for each in masked] == ['[redacted]'] * len(slashes)


def test_another_upstream_needs_another_directory(host, upstream, path):
    """Otherwise a call to the second API would get the first one's stored result."""
    options = (*host.configure(version=2, undeclared='keyed', mcp={'request': ['default']},
                               upstreams={'default': {'url': upstream.url}},
                               actions={'write': {'route': f'POST {path}', **PER_CONTENT}}), '--upstream')
    assert outcome(request(host.attach(*options, upstream.url + '/staging'), path)) == 'created'
    host.stop_gateway()
    refused = host.run('mcp', *options, upstream.url + '/live')
    assert refused.returncode == 2 and 'another --upstream' in refused.stderr
    assert outcome(request(host.attach(*options, upstream.url + '/staging/'), path)) == 'possible-repeat'
    assert [len(upstream.seen(prefix + path)) for prefix in ('/staging', '/live')] == [1, 0]


def test_failed_read_is_safe_to_retry(client, upstream, path):
    upstream.always(path, drop())
    failed = request(client, path, 'GET')
    assert failed['isError'] and 'the read failed, and is safe to retry' in failed['content'][0]['text']
    assert len(failed['content']) == 2 and status(client) == {'operations': []}


def test_a_session_without_the_option_leaves_the_upstream_remembered(host, upstream):
    options = host.configure(version=2, undeclared='deny', upstreams={'default': {'url': upstream.url}})
    host.attach(*options, '--upstream', upstream.url + '/staging')
    assert 'tools' in host.attach(*options).request('tools/list')
    host.stop_gateway()
    refused = host.run('mcp', *options, '--upstream', upstream.url + '/live')
    assert refused.returncode == 2 and 'another --upstream' in refused.stderr
