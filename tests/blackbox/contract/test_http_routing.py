"""Only declarations route a request, at every entrance."""
import base64
import contextlib
import json
import uuid

import pytest

from harness.client import Closed, Connection
from harness.gate import command
from harness.ports import reserve
from harness.run import Shell
from harness.upstream import answer, drop
from run.conftest import one_system_root  # noqa: F401

ENTRANCES = ('run', 'data', 'proxy', 'gateway')
ACTIONS = {
    'pay': {'route': 'POST /pay', 'unique': {'by': ['invoice']}},
    'report': {'route': 'POST /report/', 'unique': {'per': 'task'}},
    'keyed': {'route': 'POST /keyed'},
    'state': {'route': 'PUT /state', 'natural': True},
}
INVOICE = {'invoice': 'INV-1'}
ISSUES = '/api/v1/repos/acme/shop/issues'
at_every_entrance = pytest.mark.parametrize('entrance', ENTRANCES)


class Client:
    def __init__(self, upstream, data, port, origin, headers):
        self.upstream, self.data, self.port, self.origin, self.headers = upstream, data, port, origin, headers

    def __call__(self, path, body=INVOICE, key=None, method='POST', **headers):
        """'sent', 'replayed' or the gateway's status. An underscore in a header's name is a hyphen."""
        headers = {'Content-Type': 'application/json', **self.headers, **({'Idempotency-Key': key} if key else {}),
                   **{name.replace('_', '-'): value for name, value in headers.items()}}
        before = len(self.upstream.seen())
        with Connection(self.port) as connection:
            self.response = connection.request(method, self.origin + path, headers, body and json.dumps(body).encode())
        if len(self.upstream.seen()) > before:
            return 'sent'
        return 'replayed' if self.response.outcome == 'replayed' else self.response.status

    def twice(self, *arguments, **options):
        return [self(*arguments, **options) for _ in range(2)]

    def operate(self, *arguments, **options):
        ran = command(*arguments, '--data', self.data, '--json', **options)
        assert ran.returncode == 0, ran.stderr
        return json.loads(ran.stdout)

    def stored_paths(self):
        return sorted(each['path'] for each in self.operate('op', 'list')['operations'])


@pytest.fixture
def enter(tmp_path, start_gate, upstream):
    """enter(entrance, **settings) returns a Client. `server` has the upstream's settings."""
    host = f'127.0.0.1:{upstream.port}'

    def start(entrance, server=(), options=(), **settings):
        file = {'version': 2, 'upstreams': {'default': {'url': upstream.url, **dict(server)}}, 'actions': ACTIONS,
                **settings}
        if entrance == 'run':
            data, run = shell.data, shell.open(*shell.configure(**file), *options)
        else:
            port = reserve()
            gate = start_gate(config=json.dumps(file), options=('--proxy', f'127.0.0.1:{port}') * (entrance != 'data'))
            running.callback(gate.stop)
            data, key = gate.data, gate.key('shop', 'bot')['key']
        if entrance == 'data':
            return Client(upstream, data, gate.port, '', {'Counterfoil-Key': key})
        if entrance == 'gateway':
            run = shell.open('--gateway', f'http://127.0.0.1:{port}', env={'COUNTERFOIL_KEY': key})
        if entrance == 'proxy':
            login = 'Basic ' + base64.b64encode(f'attempt:{key}'.encode()).decode()
        else:
            port, login = run.port, run.authorization
            running.callback(run.end)
        return Client(upstream, data, port, upstream.url, {'Host': host, 'Proxy-Authorization': login})

    upstream.forget()
    with contextlib.ExitStack() as running:
        shell = Shell(tmp_path)
        running.callback(shell.stop)
        yield start


@at_every_entrance
@pytest.mark.parametrize('undeclared', ['record', 'pass', 'deny'])
def test_undeclared_changes_no_action(enter, entrance, undeclared):
    send = enter(entrance, undeclared=undeclared)
    other = [403] * 2 if undeclared == 'deny' else ['sent'] * 2
    assert send.twice('/pay') == send.twice('/keyed', key='k') == ['sent', 'replayed']
    assert send('/keyed') == 400
    assert send.twice('/other') == send.twice('/other', key='o') == send.twice('/other', None, method='DELETE') == other
    assert send.twice('/state', method='PUT') == ['sent', 'sent']
    assert send.twice('/state', method='PUT', key='s') == ['sent', 'replayed']
    assert send.stored_paths().count('/other') == (6 if undeclared == 'record' else 0)


@at_every_entrance
@pytest.mark.every_case
def test_no_name_makes_a_read(enter, entrance, upstream):
    send = enter(entrance, reads=['POST /lookup'], limits={'max_body': '4KiB'})
    upstream.plan('/lost', drop())
    for path, body in [('/lookup', INVOICE), ('/graphql', {'query': '{ me }'}), ('/search', INVOICE),
                       ('/graphql', {'query': 'mutation { pay }'}), ('/upload', {'text': 'x' * 9000}),
                       ('/v1/chat/completions', {'model': 'm', 'messages': []})]:
        assert send(path, body, Counterfoil_Task='job') == 'sent'
        assert upstream.last(path).json() == body
    assert send('/pay', None, method='GET') == 'sent'
    assert send('/.counterfoil/help', None, method='GET') == 200
    with pytest.raises(Closed):
        send('/lost')
    assert send.stored_paths() == ['/graphql', '/lost', '/search', '/upload', '/v1/chat/completions']


@at_every_entrance
def test_no_spelling_gets_around_an_action(enter, entrance):
    send = enter(entrance, limits={'max_body': '4KiB'}, actions={
        **ACTIONS, 'close': {'route': 'DELETE /account', 'unique': {'per': 'task'}},
        'refund': {'route': 'POST /rpc', 'operation': 'refund', 'unique': {'by': ['invoice']}}})
    large = {'jsonrpc': '2.0', 'id': 1, 'params': {'pad': 'x' * 9000, **INVOICE}, 'method': 'refund'}
    assert [send('/pay/'), send('/pay')] == ['sent', 'replayed']
    assert [send('/PAY'), send('//pay'), send('/pay//')] == [400] * 3
    assert send('/pay', method='PUT', X_HTTP_Method_Override='POST') == send('/account', {'_method': 'DELETE'}) == 400
    assert send('/pay', large) == send('/rpc/', large) == 413


@at_every_entrance
def test_a_redirect_to_the_final_slash_can_be_followed(enter, entrance, upstream):
    send = enter(entrance)
    for path in ('/pay', '/keyed'):
        upstream.plan(path, answer(307, [('Location', path + '/')], b'', works=False))
        assert [send(path, key=path), *send.twice(path + '/', key=path)] == ['sent', 'sent', 'replayed']


@at_every_entrance
def test_each_task_header_counts_alone(enter, entrance, upstream):
    send = enter(entrance)
    assert [send('/report', Counterfoil_Task=task) for task in ('a', 'a', 'b', '')] == ['sent', 'replayed', 'sent', 400]
    assert send('/report', Counterfoil_Attempt='1') == 422
    assert send('/pay', Counterfoil_Attempt='1') == 'sent'
    assert not any(seen.get('Counterfoil-Task') or seen.get('Counterfoil-Attempt') for seen in upstream.seen())


@at_every_entrance
def test_only_a_forwarded_declared_header_selects_a_tenant(enter, entrance, upstream):
    send = enter(entrance, accounts={'tenant_headers': ['X-Shop']})
    assert [send('/pay'), send('/pay', X_Shop='a'), send('/pay', Stripe_Account='b')] == ['sent', 'sent', 422]
    assert send('/pay', X_Shop='c', Connection='X-Shop') == 'replayed' or upstream.last('/pay').get('X-Shop') == 'c'


@at_every_entrance
def test_a_keyed_action_has_the_data_listeners_rules(enter, entrance, upstream):
    send = enter(entrance)
    upstream.plan('/keyed', answer(400), drop())
    assert [send('/keyed', key='refused', Counterfoil_Task='job') for _ in range(3)] == ['sent', 'replayed', 'replayed']
    assert send('/keyed', key='lost') == 'sent' and send.response.status == 504
    assert send('/keyed', key='lost') == 503
    for name in ('Stripe-Account', 'X-Amz-Target', 'X-Api-Key', 'Authorization'):
        assert send('/keyed', key=name, **{name: 'first'}) == 'sent'
        assert send('/keyed', key=name, **{name: 'second'}) in (403, 409, 422), name


@pytest.mark.parametrize('accounts', [{}, {'from': 'credential'},
                                      {'from': 'header', 'header': {'account': 'X-Team', 'trusted': ['127.0.0.1']}}])
def test_a_run_is_one_account_unless_it_has_an_api_key(enter, accounts, upstream):
    send = enter('run', {'same_user': True}, accounts=accounts, actions={'keyed': ACTIONS['keyed']})
    key = str(uuid.uuid4())
    assert [send('/keyed', key=key, Authorization=f'Bearer {token}') for token in 'ab'] == ['sent', 'replayed']
    status = f'/.counterfoil/operations/{send.response.operation}'
    assert send(status, None, method='GET', Authorization='Bearer b') == 200
    assert [each['account'] for each in send.operate('op', 'list')['operations']] == ['local']
    api_key = send.operate('key', 'create', '--account', 'shop', '--agent', 'bot')['key']
    assert [send('/keyed', key=key, Counterfoil_Key=shown) for shown in (api_key, 'wrong')] == ['sent', 401]
    assert not upstream.last('/keyed').get('Counterfoil-Key')


def test_a_local_task_needs_no_api_key_on_either_store(enter):
    assert [enter('run', options=('--task', task))('/report') for task in 'aab'] == ['sent', 'replayed', 'sent']


def test_a_listener_needs_an_api_key(enter):
    send = enter('data')
    send.headers = {}
    assert send('/pay') == send('/other') == send('/.counterfoil/operations?token=k', None, method='GET') == 401


def test_a_new_credential_does_not_repeat_a_keyed_write_in_a_new_account(enter):
    send, key = enter('data', accounts={'from': 'credential'}), str(uuid.uuid4())
    assert [send('/keyed', key=key, Authorization=f'Bearer {token}') for token in 'aab'] == ['sent', 'replayed', 409]


@at_every_entrance
def test_a_stored_credential_is_masked_in_responses(enter, entrance, upstream):
    send = enter(entrance, {'credential': {'secret': 'bank'}, 'accounts': 'all'}, undeclared='pass')
    send.operate('secret', 'set', 'bank', stdin='the-stored-credential')
    upstream.plan('/echo', answer(200, body=b'the-stored-credential'))
    assert send('/echo', key='order-1') == 'sent' and b'stored-credential' not in send.response.body
    assert upstream.last('/echo').get('Idempotency-Key') != 'order-1'


@at_every_entrance
@pytest.mark.parametrize('added, undeclared, expected', [
    ({}, 'record', ['sent', 'sent']), ({}, 'deny', [403, 403]), ({'timeout': '9s'}, 'pass', ['sent', 'sent']),
    ({'lock': {'on': ['repo']}}, 'record', [400, 400]), ({'unique': {'by': ['title']}}, 'deny', ['sent', 'replayed'])])
def test_a_profiles_action_without_a_key_or_rule_is_undeclared(enter, entrance, added, undeclared, expected):
    send = enter(entrance, {'profile': 'gitea'}, undeclared=undeclared, actions=added and {'issues.create': added})
    assert send.twice(ISSUES, {'title': 'first'}) == expected
    assert send.twice(ISSUES, {'title': 'second'}, key='k') == ['sent', 'replayed']


@pytest.mark.every_case
@pytest.mark.parametrize('profile, path, keyed', [
    ('square', '/v2/payments', {'body': {'idempotency_key': 'k'}}),
    ('paypal', '/v2/checkout/orders', {'PayPal_Request_Id': 'k'})])
def test_a_profiles_own_key_is_an_idempotency_key(enter, profile, path, keyed):
    send = enter('data', {'profile': profile}, actions={})
    assert send.twice(path) == ['sent', 'sent']
    assert send.twice(path, **keyed) == ['sent', 'replayed']
