"""Declared HTTP writes under `run`. Each run has a new token."""
import base64
import concurrent.futures
import gzip
import http.client
import itertools
import json

import pytest

from harness.upstream import Hold, answer, behaviour, drop, held
from harness.waiting import WAIT_SECONDS, eventually

from .files import declare

JSON = [('Content-Type', 'application/json')]
NUMBERS = itertools.count()
FORM = {'Content-Type': 'application/x-www-form-urlencoded'}
PAY = {'route': 'POST /pay', 'unique': {'by': ['invoice']}}
REWORDABLE = {**PAY, 'may_differ': ['memo']}
SAME_USER = {'same_user': True}
INVOICE = {'fields': {'invoice': {'type': 'string', 'required': True}}, 'unknown_fields': 'keep'}


class Agent:
    """A run, and a client in it with an access token of its own."""

    def __init__(self, shell, server, task, *options):
        self.server, self.token = server, f'Bearer token-{next(NUMBERS)}'
        self.run = shell.open(*options, *(('--task', task) if task else ()), '--host', f'127.0.0.1:{server.port}')

    def begin(self, path, body=None, method='POST', **headers):
        connection = http.client.HTTPConnection('127.0.0.1', self.run.port, timeout=WAIT_SECONDS)
        connection.request(method, self.server.url + path, None if method == 'DELETE' else json.dumps(body or {}), {
            'Proxy-Authorization': self.run.authorization, **dict(JSON),
            **({'Authorization': self.token} if self.token else {}),
            **{name.replace('_', '-'): value for name, value in headers.items()}})
        return connection

    def send(self, *arguments, **headers):
        connection = self.begin(*arguments, **headers)
        response = connection.getresponse()
        content = response.read()
        connection.close()
        return response.status, json.loads(content) if content.startswith(b'{') else content

    def result(self, path, body=b'', method='POST', headers=()):
        """The ID that was created, or the gateway's problem type, or else the status. Keeps the body in `last`."""
        connection = http.client.HTTPConnection('127.0.0.1', self.run.port, timeout=WAIT_SECONDS)
        connection.request(method, self.server.url + path, body if isinstance(body, bytes) else json.dumps(body), {
            'Proxy-Authorization': self.run.authorization, 'Authorization': self.token, **dict(JSON), **dict(headers)})
        response = connection.getresponse()
        self.last = json.loads(response.read() or '{}')
        connection.close()
        if 'type' in self.last:
            return self.last['type'].rpartition(':')[2]
        return self.last.get('id', response.status) if response.status < 300 else response.status

    def pay(self, invoice='A', headers=(), **fields):
        return self.result('/pay', {'invoice': invoice, **fields}, headers=headers)


@pytest.fixture
def start(shell, plain):
    def open_run(*options, task=None, token=None):
        agent = Agent(shell, plain, task, *options)
        agent.token = token or agent.token
        return agent
    return open_run


@pytest.fixture
def file(shell, plain):
    """file(action, settings of the upstream, **settings): the options for a file with that action, as `pay`."""
    return lambda action=REWORDABLE, upstream=(), **settings: declare(
        shell, plain, settings.pop('actions', {'pay': action}), upstream, **settings)


def json_answer(status, body, *headers):
    return answer(status, [*JSON, *headers], json.dumps(body).encode())


def operation(name, unique=('order',), route='POST /', kind='operation', **more):
    return {'route': route, kind: name, 'unique': {'by': list(unique)}, **more}


def basic(user, password):
    return 'Basic ' + base64.b64encode(f'{user}:{password}'.encode()).decode()


def test_each_invoice_is_paid_once(start, file, plain):
    """Whatever the wording or the route's spelling. Another format is refused."""
    agent = start(*file())
    assert [agent.pay('7'), agent.pay('7'), agent.pay(7, memo='again'), agent.pay('8')] == ['obj_1'] * 3 + ['obj_2']
    assert agent.result('/pay', b'a=1&invoice=%37', headers=FORM) == 'request-differs'
    assert agent.result('/pay?invoice=7&timestamp=1') == 'request-differs'
    assert agent.result('/p%61y/', {'invoice': 7}) == 'obj_1'
    assert agent.result('/pay', gzip.compress(b'{"invoice": 7}'), headers={'Content-Encoding': 'gzip'}) == 'obj_1'
    assert plain.effects() == 2


def test_parallel_rewordings_with_different_tokens_share_one_write(start, file, plain):
    hold, agent = Hold(), start(*file(upstream=SAME_USER))
    plain.plan('/pay', held(hold))
    with concurrent.futures.ThreadPoolExecutor(6) as pool:
        calls = [pool.submit(agent.send, '/pay', {'invoice': 'A', 'memo': n}, Authorization=f'Bearer {n}')
                 for n in range(6)]
        hold.wait_entered()
        hold.release()
    assert {call.result()[1]['id'] for call in calls} == {'obj_1'} and plain.effects() == 1


def test_write_that_cannot_be_keyed_is_refused_with_the_remedy(start, file, plain):
    agent = start(*file())
    for body in ({}, {'invoice': None}, {'invoice': ''}, {'order': {'invoice': 1}}):
        assert agent.result('/pay', body) == 'business-key-missing' and 'invoice' in agent.last['detail']
    assert agent.result('/pay', b'<a/>', headers={'Content-Type': 'text/xml'}) == 'business-key-missing'
    assert 'read only from JSON, forms and the query' in agent.last['detail']
    assert agent.result('/pay', b'{"invoice": 1, "invoice": 2}') in ('business-key-missing', 'body-malformed')
    assert agent.pay(memo='x' * (1 << 20)) == 'body-too-large' and 'limits.max_body' in agent.last['detail']
    assert plain.effects() == 0


def test_request_that_could_evade_the_route_is_rejected(start, file, plain):
    agent = start(*file(upstream={'reads': ['POST /pay.list']}))
    for path in ('/PAY', '/pay;a=1', '/pay.json', '/pay.list', '/x/../pay'):
        assert agent.result(path, {'invoice': 'A'}) == 'request-malformed', path
    assert agent.result('/pay?_method=DELETE', {'invoice': 'A'}) == 'method-override'
    assert agent.result('/pay', {}, 'PUT', {'X-HTTP-Method-Override': 'POST'}) == 'method-override'
    assert plain.effects() == 0
    assert [agent.result(path, {}) for path in ('/payments', '/pay/7')] == ['obj_1', 'obj_2']


@pytest.mark.parametrize('has_key', [False, True])
def test_definite_failure_takes_no_key(start, file, plain, has_key):
    agent, key = start(*file()), {'Idempotency-Key': 'order-1'} if has_key else {}
    plain.plan('/pay', answer(402), answer(429), json_answer(400, {'ok': False}), json_answer(201, {'id': 'paid'}))
    assert [agent.pay('A', key) for _ in range(5)] == [402, 429, 400, 'paid', 'paid']
    assert len(plain.seen('/pay')) == 4


def test_report_blames_neither_a_fetched_result_nor_a_token_request(start, file, plain):
    hold, agent = Hold(), start(*file(upstream={'reads': ['POST /oauth/token']}))
    plain.plan('/pay', held(hold))
    impatient = agent.begin('/pay', {'invoice': 'A'})
    hold.wait_entered()
    impatient.close()
    hold.release()
    assert agent.pay(memo='again') == 'obj_1'
    assert [agent.result('/oauth/token', {'grant_type': 'client_credentials'}) for _ in 'ab'] == ['obj_2', 'obj_3']
    agent.run.end()
    [line] = agent.run.report
    assert '/pay: replayed' in line and 'It differs in memo' in line


def test_key_of_a_replaced_write_gets_the_result_of_its_replacement(start, file, plain):
    agent = start(*file())
    plain.plan('/pay', answer(429, works=False), json_answer(201, {'id': 'paid'}))
    assert [agent.pay('A', {'Idempotency-Key': memo}, memo=memo) for memo in 'aba'] == [429, 'paid', 'paid']
    assert plain.effects() == 1


@pytest.mark.parametrize('method, path', [('PUT', '/pay'), ('POST', '/login'), ('POST', '/getPaid')])
def test_unknown_write_is_never_taken_for_harmless(start, file, plain, method, path):
    agent = start(*file({'route': f'{method} {path}', 'unique': {'by': ['n']}}))
    plain.plan(path, answer(503))
    assert [agent.result(path + '?n=1', method=method) for _ in 'ab'] == [503, 'outcome-unknown']
    assert len(plain.seen(path)) == 1


@pytest.mark.parametrize('works', [False, True])
def test_probe_settles_a_reworded_retry_with_a_new_token(start, file, plain, works):
    """The first token has expired, so the probe needs the second."""
    def search(exchange):
        items = [{'id': 'found', 'invoice': 'A'}] * works
        exchange.answer(200 if exchange.request.get('Authorization') == 'Bearer new' else 401, JSON,
                        json.dumps({'data': items}).encode())
    probe = {'get': '/search?invoice={invoice}', 'settle': '0s', 'found': {'status': 200, 'at': '/data/0'},
             'absent': {'status': 200, 'empty': '/data'}}
    options = file({**REWORDABLE, **INVOICE, 'probe': probe}, SAME_USER)
    plain.always('/search', behaviour(search, works=False))
    plain.plan('/pay', answer(503, works=works), json_answer(201, {'id': 'sent'}))
    assert start(*options).pay() == 503
    agent = start(*options, token='Bearer new')
    eventually(lambda: agent.pay(memo='again') == ('found' if works else 'sent'), WAIT_SECONDS, lambda: agent.last)
    assert plain.effects('/pay') == 1
    agent.run.end()
    assert sum('its probe found nothing' in line for line in agent.run.report) == (not works)


def test_action_with_a_wrong_route_is_reported(start, file):
    agent = start(*file({**PAY, 'route': 'POST /v1/pay'}))
    agent.pay()
    agent.run.end()
    assert agent.run.report[0].startswith('action pay: matched nothing')


def test_resolved_write_without_a_response_is_reported(start, file, shell, plain):
    agent = start(*file())
    plain.plan('/pay', answer(503))
    agent.pay()
    resolve = ('op', 'resolve', shell.ask('op', 'list')['operations'][0]['id'], '--happened', '--why', 'seen')
    shell.ask(*resolve)
    assert agent.pay() == 'response-not-retained'
    (shell.home / 'response').write_text('{"id": "paid"}')
    shell.ask(*resolve, '--response', shell.home / 'response')
    assert agent.pay() == 'paid' and agent.run.end() and '--response FILE' in str(agent.run.report)


def test_api_key_as_user_name_is_no_user(start, file):
    agent = start(*file(upstream=SAME_USER))
    assert [agent.pay('A', {'Authorization': basic(key, '')}) for key in ('key-1', 'key-2')] == ['obj_1'] * 2


def test_profile_action_keeps_its_marker_and_probe(start, file, plain):
    path, items = '/api/v1/repos/o/r/issues', []

    def serve(exchange):
        if exchange.request.method == 'GET':
            return exchange.answer(200, JSON, json.dumps(items).encode())
        items.append({'id': 41, **exchange.request.json()})
        drop()(exchange)
    plain.always(path, behaviour(serve))
    agent = start(*file(upstream={'profile': 'gitea', **SAME_USER},
                        actions={'issues.create': {'unique': {'by': ['title']}, 'may_differ': ['body']}}))
    agent.run.curl('--json', '{"title": "Leak", "body": "a"}', '-H', 'Authorization: token old', plain.url + path)
    assert agent.result(path, {'title': 'Leak', 'body': 'b'}) == 41 and len(items) == 1


# Operations on a shared endpoint

def aws_json(name, order, n):
    return '/', {'order': order, 'n': n}, 'POST', {'X-Amz-Target': 'Service_2012.' + name}


def aws_query(name, order, n):
    return '/', f'Action={name}&Version=2012&order={order}&n={n}'.encode(), 'POST', FORM


def json_rpc(name, order, n):
    return '/', {'jsonrpc': '2.0', 'id': n, 'method': name, 'params': {'order': order}}


def graphql(name, order, n):
    return '/graphql', {'query': f'mutation($o: ID) {{ {name}(order: $o, n: {n}) {{ id }} }}',
                        'variables': {'o': order}}


@pytest.mark.every_case
@pytest.mark.parametrize('call', [aws_json, aws_query, json_rpc, graphql])
def test_action_names_one_operation(start, file, plain, call):
    plain.default = json_answer(200, {'data': {'done': {'id': 1}}})
    agent = start(*file(operation('Send', route='POST ' + call('', '', 0)[0], may_differ=['n'],
                                  kind='mutation' if call is graphql else 'operation')))
    for n, (name, order) in enumerate([('Send', 'a'), ('Send', 'b'), ('SendMore', 'a'), ('Lock', 'a')] * 2):
        assert agent.result(*call(name, order, n)) == 200
    assert plain.effects() == 6


@pytest.mark.parametrize('code, requests', [(-32602, 2), (-32603, 1), (-32000, 1)])
def test_only_an_rpc_call_that_was_invalid_takes_no_key(start, file, plain, code, requests):
    plain.plan('/', json_answer(200, {'jsonrpc': '2.0', 'id': 0, 'error': {'code': code}}))
    agent = start(*file(operation('pay')))
    for n in range(2):
        agent.result(*json_rpc('pay', 'a', n))
    assert len(plain.seen('/')) == requests


def test_replayed_rpc_response_has_the_id_of_its_request(start, file, plain):
    plain.plan('/', answer(200, [*JSON, ('Content-Encoding', 'gzip')],
                           gzip.compress(b'{"result": {"id": 1}, "id": 1}')))
    agent = start(*file(operation('pay')))
    agent.send(*json_rpc('pay', 'a', 1), Accept_Encoding='gzip')
    agent.result(*json_rpc('pay', 'a', 'second'), headers={'Accept-Encoding': 'gzip'})
    assert agent.last == {'id': 'second', 'result': {'id': 1}} and plain.effects() == 1


def test_named_operation_cannot_hide_in_a_batch_or_a_large_body(start, file, plain):
    agent = start(*file(operation('pay')))
    pay, other = (json_rpc(name, 'a', 1)[1] for name in ('pay', 'other'))
    large = {'padding': 'x' * (2 << 20)}
    assert agent.result('/', [other, pay]) == agent.result('/', [pay]) == 'operation-ambiguous'
    assert agent.result('/', b'?', headers={'Content-Encoding': 'br'}) == 'operation-ambiguous'
    assert agent.result('/', b'a=' + b'x' * (2 << 20) + b'&Action=pay&Version=1', headers=FORM) == 'body-too-large'
    assert agent.result('/', {**large, **pay}) == 'body-too-large' and plain.effects() == 0
    assert [agent.result('/', [other, other]), agent.result('/', {**large, **other})] == ['obj_1', 'body-too-large']


def test_graphql_query_passes_a_named_endpoint(start, file, plain):
    agent = start(*file(operation('pay', route='POST /graphql', kind='mutation')))
    assert [agent.result('/graphql', {'query': '{ me }'}) for _ in 'ab'] == ['obj_1', 'obj_2']


def test_repository_named_graphql_is_no_endpoint(start, file, plain):
    agent = start(*file(actions={'pay': operation('pay', ['id'], 'POST /graphql', 'mutation'),
                                 'edit': {'route': 'PATCH /repos/{owner}/{name}', 'unique': {'by': ['title']}}}))
    for route in ('POST /repos/a/graphql-js/issues', 'POST /repos/graphql/graphql.md', 'PATCH /repos/a/graphql') * 2:
        method, path = route.split()
        assert agent.result(path, {'title': 'A mutation fails'}, method).startswith('obj_')
    assert plain.effects() == 5


def test_graphql_request_that_may_hide_a_named_operation_is_refused(start, file, plain):
    agent = start(*file(operation('pay', ['id'], 'POST /graphql', 'mutation')))
    document = b'mutation{pay(id:1)}'
    assert agent.result('/graphql', {'documentId': 'a1', 'variables': {'id': 1}}) == 'mutation-ambiguous'
    assert agent.result('/graphql', b'query=' + document, headers=FORM) == 'mutation-ambiguous'
    assert agent.result('/graphql', document, headers={'Content-Type': 'application/graphql'}) == 'mutation-ambiguous'
    assert plain.effects() == 0


@pytest.mark.every_case
@pytest.mark.parametrize('more, reference', [
    ({}, 'obj_1'), ({'response': {'reference': '/absent'}}, None),
    ({'probe': {'get': '/pay/{invoice}', 'found': {'status': 200}, 'absent': {'status': 404}}}, 'obj_1')])
def test_reference_is_the_id_by_default(start, file, shell, more, reference):
    assert start(*file({**PAY, **INVOICE, **more})).pay() == 'obj_1'
    assert [found['reference'] for found in shell.ask('op', 'list')['operations']] == [reference]
