"""Named HTTP writes: `run --only`, and a file's actions under `undeclared: record`. Each run has a new token."""
import base64
import concurrent.futures
import gzip
import http.client
import json

import pytest

from harness.upstream import Hold, answer, behaviour, drop, held
from harness.waiting import WAIT_SECONDS, eventually

from .test_task import JSON, Attempt, json_answer

BY_INVOICE = ('--only', 'POST /pay by invoice')
FORM = {'Content-Type': 'application/x-www-form-urlencoded'}
PAY = {'route': 'POST /pay', 'unique': {'by': ['invoice']}}
INVOICE = {'fields': {'invoice': {'type': 'string', 'required': True}}, 'unknown_fields': 'keep'}


class Agent(Attempt):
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
    """file(action, **settings): the options for a file with `undeclared: record`."""
    def write(action=PAY, base='', **settings):
        return shell.configure(**{'undeclared': 'record', 'upstreams': {'default': {'url': plain.url + base}},
                                  'actions': {'pay': action}, **settings})
    return write


def basic(user, password):
    return 'Basic ' + base64.b64encode(f'{user}:{password}'.encode()).decode()


def test_each_invoice_is_paid_once(start, plain):
    """Whatever the wording, the format or the other patterns."""
    agent = start(*BY_INVOICE, '--read', 'POST /pay', '--idempotent', 'POST /pay')
    assert [agent.pay('7'), agent.pay('7'), agent.pay(7, memo='again'), agent.pay('8')] == ['obj_1'] * 3 + ['obj_2']
    assert agent.result('/pay', b'a=1&invoice=%37', headers=FORM) == 'obj_1'
    assert agent.result('/pay', b'{"invoice": 7}', headers=FORM) == 'obj_1'
    assert agent.result('/pay?invoice=7&timestamp=1') == agent.result('//p%61y/?invoice=7') == 'obj_1'
    assert agent.result('/pay', gzip.compress(b'{"invoice": 7}'), headers={'Content-Encoding': 'gzip'}) == 'obj_1'
    assert plain.effects() == 2


def test_parallel_rewordings_with_different_tokens_share_one_write(start, plain):
    hold, agent = Hold(), start(*BY_INVOICE)
    plain.plan('/pay', held(hold))
    with concurrent.futures.ThreadPoolExecutor(6) as pool:
        calls = [pool.submit(agent.send, '/pay', {'invoice': 'A', 'n': n}, Authorization=f'Bearer {n}')
                 for n in range(6)]
        hold.wait_entered()
        hold.release()
    assert {call.result()[1]['id'] for call in calls} == {'obj_1'} and plain.effects() == 1


@pytest.mark.parametrize('declared', [False, True])
def test_write_that_cannot_be_keyed_is_refused_with_the_remedy(start, file, plain, declared):
    agent = start(*(file() if declared else BY_INVOICE))
    for body in ({}, {'invoice': None}, {'invoice': ''}, {'order': {'invoice': 1}}):
        assert agent.result('/pay', body) == 'business-key-missing' and 'field invoice' in agent.last['detail']
    assert agent.result('/pay', b'<a/>', headers={'Content-Type': 'text/xml'}) == 'business-key-missing'
    assert 'cannot be read' in agent.last['detail']
    assert agent.result('/pay', b'{"invoice": 1, "invoice": 2}') in ('business-key-missing', 'body-malformed')
    assert agent.pay(memo='x' * (1 << 20)) == 'body-too-large' and 'limits.max_body' in agent.last['detail']
    assert plain.effects() == 0


def test_request_that_could_evade_the_route_is_rejected(start, plain):
    agent = start(*BY_INVOICE, '--read', 'POST /pay.list')
    for path in ('/PAY', '/pay;a=1', '/pay.json', '/x/../pay', '/pay?_method=DELETE'):
        assert agent.result(path, {'invoice': 'A'}) == 'request-malformed', path
    assert agent.result('/pay', {}, 'PUT', {'X-HTTP-Method-Override': 'POST'}) == 'request-malformed'
    assert plain.effects() == 0
    assert [agent.result(path, {}) for path in ('/pay.list', '/payments', '/pay/7')] == ['obj_1', 'obj_2', 'obj_3']


@pytest.mark.parametrize('has_key', [False, True])
def test_definite_failure_takes_no_key(start, plain, has_key):
    agent, key = start(*BY_INVOICE), {'Idempotency-Key': 'order-1'} if has_key else {}
    plain.plan('/pay', answer(402), answer(429), json_answer(200, {'ok': False}), json_answer(201, {'id': 'paid'}))
    assert [agent.pay('A', key) for _ in range(5)] == [402, 429, 200, 'paid', 'paid']
    assert len(plain.seen('/pay')) == 4


def test_report_blames_neither_a_fetched_result_nor_a_token_request(start, plain):
    hold, agent = Hold(), start(*BY_INVOICE)
    plain.plan('/pay', held(hold))
    impatient = agent.begin('/pay', {'invoice': 'A'})
    hold.wait_entered()
    impatient.close()
    hold.release()
    assert agent.pay(memo='again') == 'obj_1'
    assert [agent.result('/oauth/token', {'grant_type': 'client_credentials'}) for _ in 'ab'] == ['obj_2', 'obj_3']
    agent.run.end()
    replay, line = agent.run.report
    assert 'replayed from' in replay and 'other fields differed' in line


def test_key_of_a_replaced_write_gets_the_result_of_its_replacement(start, plain):
    agent = start(*BY_INVOICE)
    plain.plan('/pay', answer(429, works=False), json_answer(201, {'id': 'paid'}))
    assert [agent.pay('A', {'Idempotency-Key': memo}, memo=memo) for memo in 'aba'] == [429, 'paid', 'paid']
    assert plain.effects() == 1


@pytest.mark.parametrize('method, path', [('PUT', '/pay'), ('POST', '/login'), ('POST', '/getPaid'), ('GET', '/send')])
def test_unknown_write_is_never_taken_for_harmless(start, plain, method, path):
    agent = start('--only', f'{method} /keyed{path} by n', '--only', f'{method} {path}')
    for target in (path, '/keyed' + path):
        plain.plan(target, answer(503))
        assert [agent.result(target + '?n=1', method=method) for _ in 'ab'] == [503, 'outcome-unknown']
        assert len(plain.seen(target)) == 1


@pytest.mark.parametrize('works', [False, True])
def test_probe_settles_a_reworded_retry_with_a_new_token(start, file, plain, works):
    """The first token has expired, so the probe needs the second."""
    def search(exchange):
        items = [{'id': 'found', 'invoice': 'A'}] * works
        exchange.answer(200 if exchange.request.get('Authorization') == 'Bearer new' else 401, JSON,
                        json.dumps({'data': items}).encode())
    probe = {'get': '/search?invoice={invoice}', 'settle': '0s', 'found': {'status': 200, 'at': '/data/0'},
             'absent': {'status': 200, 'empty': '/data'}}
    options = file({**PAY, **INVOICE, 'probe': probe}, accounts={'from': 'project'})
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


def test_resolved_write_without_a_response_is_reported(start, shell, plain):
    agent = start(*BY_INVOICE)
    plain.plan('/pay', answer(503))
    agent.pay()
    resolve = ('op', 'resolve', shell.ask('op', 'list')['operations'][0]['id'], '--happened', '--why', 'seen')
    shell.ask(*resolve)
    assert agent.pay() == 'response-not-retained'
    (shell.home / 'response').write_text('{"id": "paid"}')
    shell.ask(*resolve, '--response', shell.home / 'response')
    assert agent.pay() == 'paid' and agent.run.end() and '--response FILE' in str(agent.run.report)


def test_api_key_as_user_name_is_no_user(start):
    agent = start(*BY_INVOICE)
    assert [agent.pay('A', {'Authorization': basic(key, '')}) for key in ('key-1', 'key-2')] == ['obj_1'] * 2


def test_profile_action_keeps_its_marker_and_probe(start, plain):
    path, items = '/api/v1/repos/o/r/issues', []

    def serve(exchange):
        if exchange.request.method == 'GET':
            return exchange.answer(200, JSON, json.dumps(items).encode())
        items.append({'id': 41, **exchange.request.json()})
        drop()(exchange)
    plain.always(path, behaviour(serve))
    agent = start('--profile', f'gitea=127.0.0.1:{plain.port}', '--only', 'POST /api/v1/repos/*/issues by title')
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
def test_operation_is_named_by_a_pattern_or_an_action(start, file, plain, call):
    plain.default = json_answer(200, {'data': {'done': {'id': 1}}})
    agent = start('--only', 'op:Send* by order', '--guard', 'op:Stop', token='Bearer ann')
    for n, (name, order) in enumerate([('Send', 'a'), ('Send', 'b'), ('SendMore', 'a'), ('Lock', 'a')] * 2):
        assert agent.result(*call(name, order, n)) == 200
    assert plain.effects() == 5
    assert [agent.result(*call('Stop', 'a', 0)) for _ in 'ab'] == [200, 'possible-repeat']

    action = {'route': 'POST ' + call('', '', 0)[0], 'mutation' if call is graphql else 'operation': 'Send'}
    agent = start(*file({**action, 'unique': {'by': ['order']}}), token='Bearer ann')
    for n, (name, order) in enumerate([('Send', 'a'), ('Send', 'c'), ('Lock', 'a')] * 2, 10):
        assert agent.result(*call(name, order, n)) == 200
    assert plain.effects() == 9


@pytest.mark.parametrize('code, requests', [(-32602, 2), (-32603, 1), (-32000, 1)])
def test_only_an_rpc_call_that_was_invalid_takes_no_key(start, plain, code, requests):
    plain.plan('/', json_answer(200, {'jsonrpc': '2.0', 'id': 0, 'error': {'code': code}}))
    agent = start('--only', 'op:pay by order')
    for n in range(2):
        agent.result(*json_rpc('pay', 'a', n))
    assert len(plain.seen('/')) == requests


def test_replayed_rpc_response_has_the_id_of_its_request(start, plain):
    plain.plan('/', answer(200, [*JSON, ('Content-Encoding', 'gzip')],
                           gzip.compress(b'{"result": {"id": 1}, "id": 1}')))
    agent = start('--only', 'op:pay by /params/order')
    agent.send(*json_rpc('pay', 'a', 1), Accept_Encoding='gzip')
    agent.result(*json_rpc('pay', 'a', 'second'), headers={'Accept-Encoding': 'gzip'})
    assert agent.last == {'id': 'second', 'result': {'id': 1}} and plain.effects() == 1


@pytest.mark.parametrize('declared', [False, True])
def test_named_operation_cannot_hide_in_a_batch_or_a_large_body(start, file, plain, declared):
    agent = start(*(file({'route': 'POST /', 'operation': 'pay'}) if declared else ('--only', 'op:pay')))
    pay, other = (json_rpc(name, 'a', 1)[1] for name in ('pay', 'other'))
    large = {'padding': 'x' * (2 << 20)}
    assert agent.result('/', [other, pay]) == agent.result('/', [pay]) == 'operation-ambiguous'
    assert agent.result('/', b'?', headers={'Content-Encoding': 'br'}) == 'operation-ambiguous'
    assert agent.result('/', b'a=' + b'x' * (2 << 20) + b'&Action=pay&Version=1', headers=FORM) == 'body-too-large'
    assert agent.result('/', {**large, **pay}) == 'body-too-large' and plain.effects() == 0
    assert [agent.result('/', [other, other]), agent.result('/', {**large, **other})] == ['obj_1', 'obj_2']


def test_graphql_query_passes_a_named_endpoint(start, plain):
    agent = start('--only', 'POST /graphql by order')
    assert [agent.result('/graphql', {'query': '{ me }'}) for _ in 'ab'] == ['obj_1', 'obj_2']


@pytest.mark.parametrize('pattern, effects', [('* /repos/* by title', 3), ('op:pay by id', 6)])
def test_repository_named_graphql_is_no_endpoint(start, plain, pattern, effects):
    agent = start('--only', pattern)
    for route in ('POST /repos/a/graphql-js/issues', 'POST /repos/graphql/graphql.md', 'PATCH /repos/a/graphql') * 2:
        method, path = route.split()
        assert agent.result(path, {'title': 'A mutation fails'}, method).startswith('obj_')
    assert plain.effects() == effects


def test_graphql_request_that_may_hide_a_named_operation_is_refused(start, file, plain):
    agent = start(*file(graphql=['/api']), '--only', 'op:pay by id')
    document = b'mutation{pay(id:1)}'
    for path in ('/graphql', '/v1/GraphQL/', '/admin/graphql.json', '/api'):
        assert agent.result(path, {'documentId': 'a1', 'variables': {'id': 1}}) == 'operation-ambiguous', path
    assert agent.result('/other', b'query=' + document, headers=FORM) == 'operation-ambiguous'
    assert agent.result('/other', document, headers={'Content-Type': 'application/graphql'}) == 'operation-ambiguous'
    assert plain.effects() == 0


@pytest.mark.every_case
@pytest.mark.parametrize('undeclared, more, reference', [
    ('record', {}, 'obj_1'), ('record', {'response': {'reference': '/absent'}}, None), ('protect', {}, None),
    ('record', {'probe': {'get': '/pay/{token}', 'found': {'status': 200}, 'absent': {'status': 404}}}, None)])
def test_only_a_named_action_gets_the_default_reference(start, file, shell, undeclared, more, reference):
    assert start(*file({**PAY, **INVOICE, **more}, undeclared=undeclared)).pay() == 'obj_1'
    assert [found['reference'] for found in shell.ask('op', 'list')['operations']] == [reference]
