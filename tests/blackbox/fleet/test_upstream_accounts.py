"""An upstream's `accounts`, at each entrance."""
import base64
import contextlib
import json
import ssl

import pytest

from harness import tokens
from harness.fleet import HOST, Agent
from harness.gate import config
from harness.mcp import outcome
from harness.mcp_http import LEGACY, MODERN, HttpClient, Site
from harness.people import Person
from harness.upstream import Hold, drop, held, raw
from harness.waiting import eventually

WEBSOCKET = {'Connection': 'Upgrade', 'Upgrade': 'websocket', 'Sec-WebSocket-Key': 'a2V5'}
OPERATIONS = '/.counterfoil/operations'
JOB = 'system:serviceaccount:payroll:job'


def bearer(agent):
    return 'Bearer ' + agent.key['key']


def basic(pair):
    return 'Basic ' + base64.b64encode(pair.encode()).decode()


def allow(proxy, agent, is_allowed):
    """Reloads with or without the agent's account, on a gateway with one worker."""
    proxy.settings['upstreams']['default']['accounts'] = [agent.key['account']] if is_allowed else []
    proxy.gate.reload(json.dumps(proxy.settings))
    eventually(lambda: (proxy.gate.get('/ping', account=bearer(agent)).status != 403) == is_allowed)


@pytest.fixture
def site(tmp_path):
    site = Site(tmp_path)
    yield site
    site.stop()


@pytest.fixture
def issuer(tmp_path):
    issuer = tokens.Issuer(tmp_path / 'issuer')
    issuer.add('one')
    issuer.file = tmp_path / 'jwks.json'
    issuer.file.write_text(issuer.jwks())
    return issuer


@pytest.mark.every_case
def test_only_listed_accounts_reach_the_upstream(start, api):
    # Shows that reads, writes, WebSockets and the gateway's tools are refused, on both listeners.
    proxy = start(default={'accounts': ['payroll'], 'websockets': ['/events']},
                  reads=['POST /search'], mcp={'request': ['default']})
    gate, payroll, support = proxy.gate, proxy.agent('payroll'), proxy.agent('support')
    assert payroll.send('/bill') and payroll.last.status == 201
    for method, path, headers in [('GET', '/staff', {}), ('POST', '/search', {}), ('POST', '/bill', {}),
                                  ('POST', '/pay', {'Idempotency-Key': 'k'}), ('DELETE', '/undeclared', {}),
                                  ('GET', '/events', WEBSOCKET)]:
        assert support.send(path, headers, method) == 'forbidden', path
        response = gate.request(method, path, account=bearer(support), headers=headers)
        assert response.status == 403 and '`accounts`' in response.json()['detail'], path
    assert gate.get('/.counterfoil/actions', account=bearer(support)).json() == {'actions': []}
    tools = HttpClient(gate, '', MODERN, support.key['key'])
    assert len(tools.request('tools/list').result()['tools']) == 2  # status and cancel
    assert outcome(tools.call('bill', invoice='B')) == 'forbidden'
    assert outcome(tools.call('counterfoil_request', method='GET', path='/staff')) == 'forbidden'
    assert len(api.seen()) == 1
    assert len(HttpClient(gate, '', MODERN, payroll.key['key']).request('tools/list').result()['tools']) == 5


@pytest.mark.parametrize('source', ['jwt', 'header'])
def test_accounts_of_other_kinds(start_gate, api, issuer, source):
    # Shows that a JWT's subject and a trusted header are compared exactly.
    accounts = {'jwt': tokens.accounts(str(issuer.file), account_claim='sub'),
                'header': {'from': 'header', 'header': {'account': 'X-Account', 'trusted': ['127.0.0.1']}}}[source]
    gate = start_gate(config=config({'url': api.url, 'accounts': [JOB]}, accounts=accounts))
    assert [gate.get('/staff', account=issuer.bearer(sub=name), headers={'X-Account': name}).status == 403
            for name in (JOB, JOB + '2', JOB[:-1], JOB.upper())] == [False, True, True, True]


@pytest.mark.every_case
def test_a_removed_account_loses_its_results(start, api):
    # Shows that replays, waiting retries and the status API end with a reload, and that the keys remain.
    proxy = start(threads=1, default={'accounts': ['payroll']})
    gate, agent, hold = proxy.gate, proxy.agent('payroll'), Hold()
    key = {'Idempotency-Key': 'k'}
    api.plan('/pay', held(hold))
    with agent.begin('/pay', key) as first:
        hold.wait_entered()
        with agent.begin('/pay', key) as retry:
            gate.wait_gauge('waiters', 1)
            allow(proxy, agent, False)
            hold.release()
            assert retry.read_response().status == 403
        created = first.read_response().json()['id']
    [operation] = gate.operator('/api/operations').json()['operations']
    assert agent.send('/pay', key) == 'forbidden'
    for target in ('/' + operation['id'], '?token=k'):
        assert gate.get(OPERATIONS + target, account=bearer(agent)).status == 403
    assert gate.get(OPERATIONS, account=bearer(agent)).json()['operations'] == []
    tools = HttpClient(gate, '', MODERN, agent.key['key'])
    assert outcome(tools.call('counterfoil_status', operation=operation['id'])) == 'forbidden'
    allow(proxy, agent, True)
    assert agent.send('/pay', key) == created and len(api.seen('/pay')) == 1


def test_a_removed_accounts_pending_writes_are_not_sent(start, api):
    # Shows that an approved write fails, and that an unknown one stays unknown until the account is back.
    proxy = start(threads=1, default={'accounts': ['payroll']}, client_mode='native', actions={
        'pay': {'route': 'POST /pay', 'approval': {'when': 'always'}},
        'bill': {'route': 'POST /bill', 'downstream_key': {'header': 'Idempotency-Key', 'only_on_retry': False}}})
    gate, agent, hold = proxy.gate, proxy.agent('payroll'), Hold()
    agent.send('/pay', {'Idempotency-Key': 'a'})
    api.plan('/bill', held(hold, drop()))
    with agent.begin('/bill', {'Idempotency-Key': 'b'}):
        hold.wait_entered()
        allow(proxy, agent, False)
        hold.release()

    def stored(action):
        return next(it for it in gate.operator('/api/operations').json()['operations'] if it['action'] == action)

    Person(gate).approve(stored('pay')['id'])
    eventually(lambda: stored('pay')['state'] == 'failed')
    eventually(lambda: (it := stored('bill'))['state'] == 'unknown' and '`accounts`' in json.dumps(it))
    assert (len(api.seen('/pay')), len(api.seen('/bill'))) == (0, 1)
    allow(proxy, agent, True)
    eventually(lambda: agent.send('/bill', {'Idempotency-Key': 'b'}) and agent.last.status == 201)


@pytest.mark.parametrize('headers, head', [
    (WEBSOCKET, b'101 OK\r\nConnection: Upgrade\r\nUpgrade: websocket'),
    ({}, b'200 OK\r\nContent-Type: text/event-stream\r\nTransfer-Encoding: chunked')], ids=['websocket', 'events'])
def test_a_reload_closes_streams(start, api, headers, head):
    # Shows that an open stream does not outlast its account's access.
    proxy = start(threads=1, default={'accounts': ['payroll'], 'websockets': ['/events']})
    agent = proxy.agent('payroll')
    api.plan('/events', raw(b'HTTP/1.1 ' + head + b'\r\n\r\n', close=False))
    with agent.begin('/events', headers, 'GET') as connection:
        assert connection.sock.recv(4096).startswith(b'HTTP/1.1 ' + head[:3])
        allow(proxy, agent, False)
        with contextlib.suppress(ConnectionResetError, ssl.SSLEOFError):
            assert connection.sock.recv(4096) == b''


@pytest.mark.parametrize('server', ['child', 'remote'])
def test_mcp_servers(site, server):
    # Shows that another account gets no session, list or call, and that a reload ends a session.
    def settings(*names):
        return {'version': 2, 'accounts': {'from': 'key'}, 'threads': 1,
                'child': {'accounts': names}, 'upstream': {'accounts': names}}

    gate = site.start(**settings('payroll')).gate
    key = gate.key('support', 'bot')['key']
    assert HttpClient(gate, server, LEGACY, key).initialize().status == 403
    stranger = HttpClient(gate, server, MODERN, key)
    assert stranger.request('tools/list').status == stranger.begin().status == 403
    assert not site.received()
    member = site.client(server, LEGACY, gate.key('payroll', 'bot')['key'])
    assert not member.call().get('isError')
    gate.reload(site.settings(**settings()))
    eventually(lambda: member.request('tools/list').status == 403)
    assert member.begin().status == 403 and len(site.received('tools/call')) == 1


def test_mcp_through_the_proxy(start, api):
    # Shows that no message of another account reaches a declared server.
    proxy = start(default={'accounts': ['payroll']}, undeclared='deny',
                  mcp_servers={'hr': {'upstream': 'default'}},
                  actions={'pay': {'tool': 'hr/pay', 'unique': {'by': ['id']},
                                   'fields': {'id': {'type': 'string', 'required': True}}}})
    agent = proxy.agent('support')
    for method in ('initialize', 'tools/list', 'resources/list', 'tools/call'):
        body = {'jsonrpc': '2.0', 'id': 1, 'method': method, 'params': {'name': 'pay', 'arguments': {'id': 'a'}}}
        with agent.connect() as connection:
            response = connection.request('POST', '/', [('Content-Type', 'application/json')],
                                          json.dumps(body).encode())
        assert response.status == 403, response
    assert agent.send('/', method='GET') == 'forbidden' and not api.seen()


@pytest.mark.parametrize('account', ['local', 'payroll'])
def test_runs_and_wrappers_are_the_account_local(shell, api, account):
    # Shows that a command without an API key needs `local` in the list.
    options = shell.configure(version=2, upstreams={'default': {'url': api.url, 'accounts': [account]}},
                              mcp_servers={'hr': {'accounts': [account]}})
    run = shell.open(*options)
    assert (run.curl(api.url + '/staff')[0] == 403) == (account != 'local')
    client = shell.connect(*options, '--name', 'hr')
    assert ('error' in client.receive(client.begin())) == (account != 'local')
    assert len(api.seen()) == len(shell.received('tools/call')) == (account == 'local')


def test_an_upstream_within_another(start_gate, api):
    # Shows that the outer upstream does not lead to the paths of one that the account may not use.
    gate = start_gate(config={'version': 2, 'accounts': {'from': 'key'}, 'upstreams': {
        'default': {'url': api.url}, 'payroll': {'url': api.url + '/payroll', 'accounts': ['payroll']}}})
    support, payroll = ('Bearer ' + gate.key(name, 'bot')['key'] for name in ('support', 'payroll'))
    for path in ('/payroll', '/payroll/staff', '//payroll/staff', '/%70ayroll/staff', '/a/../payroll/staff'):
        assert gate.get(path, account=support).status == 403, path
    assert not api.seen()
    assert gate.get('/tickets', account=support).status == gate.get('/payroll', account=payroll).status != 403


@pytest.mark.parametrize('base', ['', '/payroll'])
def test_a_credential_stays_with_its_hosts(start, api, base):
    # Shows that a credential is not lent through another upstream's host.
    proxy = start(actions={'pay': {'route': 'POST /pay', 'upstream': 'payroll'}}, upstreams={
        'default': {'url': api.url, 'hosts': [HOST]},
        'payroll': {'url': api.url + base, 'hosts': ['payroll.test'], 'credential': 'pay', 'accounts': 'all'}})
    proxy.gate.operator('/api/secrets/pay', 'PUT', {'value': 'the-payroll-token'})
    agent = proxy.agent()
    agent.send(base + '/pay', {'Idempotency-Key': 'a'})
    assert (agent.last.status, len(api.seen())) == (403, 0)
    with agent.connect('payroll.test') as connection:
        assert connection.request('POST', '/pay', [('Idempotency-Key', 'b')], b'').status == 201
    assert api.seen()[-1].get('Authorization') == 'Bearer the-payroll-token'


@pytest.mark.parametrize('scope', ['global', 'account'])
def test_two_upstreams_with_one_url_share_no_result(start, api, scope):
    # Shows that a shared business key refuses the second team without the first one's result.
    teams = 'payroll', 'support'
    proxy = start(upstreams={name: {'url': api.url, 'hosts': [name + '.test'], 'accounts': [name]} for name in teams},
                  actions={name: {'upstream': name, 'route': 'POST /bill', 'unique': {'by': ['id'], 'scope': scope}}
                           for name in teams})

    def bill(team):
        with proxy.agent(team).connect(team + '.test') as connection:
            return connection.request('POST', '/bill', [('Content-Type', 'application/json')], b'{"id": 1}')

    first, second = map(bill, teams)
    assert b'obj_1' in first.body and b'obj_1' not in second.body
    assert (second.status == 201, api.effects()) == {'global': (False, 1), 'account': (True, 2)}[scope]


def placeholders(secret):
    return [('Authorization', 'Bearer ' + secret), ('Authorization', 'token ' + secret), ('X-Api-Key', secret),
            ('Authorization', basic('git:' + secret)), ('Authorization', basic(secret + ':')),
            ('Authorization', basic('a:' + secret).rstrip('=')), ('Cookie', 'session=' + secret)]


@pytest.mark.every_case
@pytest.mark.parametrize('source', ['credential', 'key'])
def test_an_api_key_never_reaches_the_upstream(start_gate, api, source):
    # Shows that a header with the key is dropped and a URL with it refused, while other credentials pass.
    gate = start_gate(config=config(api, version=2, accounts={'from': source},
                                    actions={'pay': {'route': 'POST /pay'}}))
    key = gate.key('shop', 'bot')['key']
    own = ('Counterfoil-Key', key)
    for number, header in enumerate(placeholders(key)):
        gate.get('/staff', headers=[own, header])
        gate.post('/pay', f'k{number}', headers=[own, header], json={'n': number})
        assert [seen.get(header[0]) or seen.get(own[0]) for seen in api.seen()[2 * number:]] == [None, None], header
    assert gate.get('/staff?key=' + key, headers=[own]).status == 403
    gate.get('/staff', headers=[own, ('X-Request-Id', key)])
    assert key not in repr(api.seen()[-1].headers)
    gate.get('/staff', headers=[own], account=basic('ann:password'))
    assert api.seen()[-1].get('Authorization') == basic('ann:password')


def test_a_workloads_token_never_reaches_the_upstream(start, api, issuer):
    # Shows that any token for the gateway is dropped on both listeners, while one for another audience passes.
    proxy = start(default={'accounts': ['acme']},
                  accounts=tokens.accounts(str(issuer.file), require={'sub': ['bot']}))
    agent, renewed = Agent(proxy, {'key': issuer.token()}), issuer.token(jti='renewed')
    for name, value in placeholders(renewed):
        agent.send('/staff', {name: value}, 'GET')
        assert agent.last.status < 300 and api.last('/staff').get(name) is None, value
    proxy.gate.get('/direct', account='Bearer ' + renewed)
    assert api.last('/direct').get('Authorization') is None
    assert agent.send('/staff?token=' + renewed, method='GET') == 'forbidden'
    created = agent.send('/bill', {'Authorization': bearer(agent)})
    assert agent.restart().send('/bill', {'Authorization': 'Bearer ' + renewed}) == created
    assert [seen.get('Authorization') for seen in api.seen('/bill')] == [None]
    foreign = issuer.bearer(aud='the-api')
    agent.send('/staff', {'Authorization': foreign}, 'GET')
    assert api.last('/staff').get('Authorization') == foreign
    preflight = {'Origin': 'https://app.test', 'Access-Control-Request-Method': 'GET'}
    assert Agent(proxy, {'key': issuer.token(org='other')}).send('/staff', preflight, 'OPTIONS') == 'forbidden'
