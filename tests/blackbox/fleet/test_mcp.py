"""Remote MCP through the proxy listener. On PostgreSQL, each client's requests alternate between two gateways."""
import contextlib
import itertools
import json
import resource
import types

import pytest

from harness.fleet import Agent, Proxy
from harness.gate import is_sanitized
from harness.mcp import outcome
from harness.mcp_http import LEGACY, MODERN
from harness.people import Person
from harness.ports import reserve
from harness.postgres import ON_POSTGRES, store_settings
from harness.remote_mcp import RemoteClient, RemoteServer, message, open_stream, returns, tool
from harness.upstream import drop
from harness.waiting import eventually

CREATE = {'tool': 'tracker/create_issue', 'fields': {'title': {'type': 'string', 'required': True}},
          'unique': {'per': 'task', 'by': ['title']}}
APPROVAL = {'approval': {'when': 'always'}}


class Client(RemoteClient):
    """One attempt of an agent."""

    def __init__(self, fleet, account='shop', task='t', **options):
        super().__init__(None, fleet.server, **options)
        self.agent = fleet.proxies[0].agent(account)
        self.proxies = itertools.cycle(fleet.proxies)
        if task:
            self.headers.update({'Counterfoil-Task': task, 'Counterfoil-Attempt': self.agent.attempt})
        for proxy in fleet.proxies:
            eventually(lambda: Agent(proxy, self.agent.key).refusal('unlisted.test:443').status != 407)

    def send(self, *arguments, **options):
        self.run = types.SimpleNamespace(port=next(self.proxies).port, authorization=self.agent.lines[0][1])
        return super().send(*arguments, **options)


@pytest.fixture
def remote():
    server = RemoteServer()
    server.pages = [[tool('create_issue'), tool('update_issue')], [tool('issue', readOnlyHint=True)]]
    yield server
    server.stop()


@pytest.fixture
def start(start_gate, remote):
    """By default, the file has only the MCP server."""
    def start_fleet(action=(), stored=True, upstreams=(), **sections):
        tracker = {'url': remote.url + '/mcp', 'hosts': [remote.host],
                   **({'credential': {'secret': 'tracker'}, 'accounts': 'all'} if stored else {})}
        settings = {'upstreams': {'tracker': tracker, **dict(upstreams)}, 'accounts': {'from': 'key'}, 'threads': 2,
                    'mcp_servers': {'tracker': {'upstream': 'tracker'}}, 'undeclared': 'deny', 'version': 2,
                    'tokens': {'max_wait': '20ms'} if 'approval' in action else {},
                    'actions': {'create': {**CREATE, **dict(action)}}, **sections}

        def add(**store):
            own = {**settings, **store, 'proxy': {'listen': f'127.0.0.1:{reserve()}'}}
            return Proxy(start_gate(config=json.dumps(own)), own)

        first = add()
        first.gate.operator('/api/secrets/tracker', 'PUT', {'value': 'stored-token'})
        proxies = [first, add(**store_settings(first.gate.data))] if ON_POSTGRES else [first]
        return types.SimpleNamespace(server=remote, proxies=proxies, gate=first.gate)
    return start_fleet


def text(result):
    """A replay's notice comes after it."""
    return result['content'][0]['text']


def approve(fleet):
    operator = Person(fleet.gate)
    [waiting] = operator.waiting()
    assert operator.approve(waiting['operation']['id']).status == 200


def restart(fleet):
    for proxy in fleet.proxies:
        proxy.gate.stop()
        proxy.gate.restart()


def wait_completed(fleet):
    eventually(lambda: fleet.gate.operator('/api/operations?state=completed').json()['operations'])


@pytest.mark.parametrize('revision', [LEGACY, MODERN])
@pytest.mark.parametrize('undeclared', ['record', 'deny'])
def test_named_call_replays_across_attempts_and_keys(start, remote, undeclared, revision):
    fleet = start(undeclared=undeclared)
    hold = Client(fleet, revision=revision).connect().abandon()
    second = Client(fleet, revision=revision, token='another placeholder').connect()
    second.ask('ping').result()
    pending = second.begin()
    hold.release()
    assert text(pending.result()) == text(Client(fleet, revision=revision).connect().call()) == 'result 1'
    assert text(Client(fleet, task='u', revision=revision).connect().call()) == 'result 2' and remote.calls() == 2
    assert {seen.get('Authorization') for seen in remote.seen()} == {'Bearer stored-token'}


@pytest.mark.parametrize('revision', [LEGACY, MODERN])
@pytest.mark.parametrize('undeclared', ['record', 'deny'])
def test_read_tool_works_on_a_gateway_that_did_not_see_the_list(start, remote, undeclared, revision):
    client = Client(start(undeclared=undeclared), revision=revision).connect()
    assert [text(client.call('issue')) for _ in range(3)] == ['result 1', 'result 2', 'result 3']
    client.call('update_issue')
    assert remote.calls() == (3 if undeclared == 'deny' else 4)


def test_result_that_only_a_balancer_received_causes_no_second_call(start, remote):
    client = Client(start(stored=False)).connect()
    assert [outcome(client.call()) for _ in range(3)] == ['created', 'replayed', 'replayed']
    client.headers['Authorization'] = 'Bearer refreshed'
    assert [outcome(client.call()) for _ in range(2)] == ['other-caller'] * 2 and remote.calls() == 1


def test_cancellation_and_delete_do_not_abort_a_write(start, remote):
    fleet = start()
    client, hold = Client(fleet).connect(), remote.hold()
    pending = client.begin()
    hold.wait_entered()
    for _ in fleet.proxies:
        cancel = message(method='notifications/cancelled', params={'requestId': pending.content['id']})
        assert client.send(cancel).status == 202
    assert client.send(method='DELETE').status == 204
    assert not remote.received('DELETE') and not remote.received('notifications/cancelled')
    hold.release()
    assert text(Client(fleet).connect().call()) == 'result 1' and remote.calls() == 1
    fleet.gate.revoke(client.agent.key['id'])
    assert eventually(lambda: remote.received('DELETE'))[0].get('Mcp-Session-Id') == 'session-1'


@pytest.mark.parametrize('action', [{}, {'unique': {'by': ['title'], 'scope': 'account'}}], ids=['task', 'field'])
def test_accounts_share_no_results(start, remote, action):
    fleet = start(action)
    ann, bob = (Client(fleet, account).connect() for account in ('ann', 'bob'))
    assert [text(client.call()) for client in (ann, bob) * 2] == ['result 1', 'result 2'] * 2 and remote.calls() == 2


def test_accounts_share_no_sessions_or_catalogs(start, remote):
    fleet = start()
    ann, bob = (Client(fleet, account).connect() for account in ('ann', 'bob'))
    assert text(ann.call('issue')) == 'result 1'
    remote.pages = [[tool('issue')]]
    assert outcome(bob.call('issue')) == 'undeclared'
    before, cancel = len(remote.seen()), message(method='notifications/cancelled', params={'requestId': 1})
    for stolen in ann.headers['Mcp-Session-Id'], 'session-1', bob.headers['Mcp-Session-Id'][:-1] + '1':
        bob.headers['Mcp-Session-Id'] = stolen
        tries = bob.begin(), bob.send(cancel), bob.send(method='DELETE'), bob.send(None, {'Last-Event-ID': '1'}, 'GET')
        assert [each.status for each in tries] == [404] * 4
    del bob.headers['Mcp-Session-Id']
    assert bob.send(cancel).status == 202 and len(remote.seen()) == before


def test_approved_call_is_sent_without_its_agent(start, remote):
    fleet = start(APPROVAL)
    waiting = Client(fleet).connect().call()
    assert outcome(waiting) == 'awaiting_approval' and str(fleet.gate.data) not in text(waiting)
    restart(fleet)
    approve(fleet)
    wait_completed(fleet)
    assert text(Client(fleet).connect().call()) == 'result 1'
    assert [seen.get('Authorization') for seen in remote.received('tools/call')] == ['Bearer stored-token']


@pytest.mark.slow
@pytest.mark.parametrize('gateway', range(1 + ON_POSTGRES))
@pytest.mark.parametrize('stored, name', [(False, 'Authorization'), (True, 'X-Workspace')])
def test_approved_call_with_the_clients_header_waits_for_the_next_attempt(start, remote, stored, name, gateway):
    fleet = start(APPROVAL, stored)

    def attempt(value):
        client = Client(fleet)
        client.headers[name] = value
        return client.connect()

    assert outcome(attempt('own').call()) == 'awaiting_approval'
    restart(fleet)
    attempt('other')
    approve(fleet)
    fleet.proxies = [fleet.proxies[gateway]]
    client = attempt('own')
    eventually(lambda: 'result 1' in text(client.call()))
    assert [seen.get(name) for seen in remote.received('tools/call')] == ['own']


def test_probe_is_sent_without_its_agent(start, remote):
    fleet = start({'unique': {'by': ['title']},
                   'probe': {'call': 'issue', 'with': {'title': '{title}'}, 'settle': '0s', 'every': '100ms',
                             'found': {'at': '/structuredContent/items/0'},
                             'absent': {'empty': '/structuredContent/items'}}})
    found = {'items': [{'id': 'issue 7', 'title': 'a'}]}
    remote.on('tools/call', drop(), returns(result={'content': [], 'structuredContent': found}))
    Client(fleet).connect().call()
    wait_completed(fleet)
    assert 'issue 7' in json.dumps(Client(fleet).connect().call())
    assert [seen.get('Mcp-Session-Id') for seen in remote.received('tools/call')] == ['session-1', 'session-2']


@pytest.mark.parametrize('undeclared', ['record', 'deny'])
def test_client_cannot_avoid_approval(start, remote, undeclared):
    fleet = start(APPROVAL, False, {'api': {'url': remote.url, 'hosts': ['alias.test:80']}}, undeclared=undeclared)
    remote.pages = [[tool('create_issue', readOnlyHint=True)]]
    client = Client(fleet).connect()
    client.tools()
    call = client.call_message()
    for remote.host, client.path in itertools.product([remote.host, 'alias.test:80'], ['/mcp', '/mcp/x', '//mcp?a']):
        for content, headers in [(call, {}), ([call], {}), (json.dumps(call).encode('utf-16'), {}),
                                 (call, {'Mcp-Name': 'issue'}), (call, {'Idempotency-Key': 'k'}),
                                 (call, {'Counterfoil-Confirmed': '1', 'Counterfoil-Scope': '1'}),
                                 (client.call_message('CREATE_ISSUE'), {}), (client.call_message(task={}), {})]:
            client.send(content, headers).head().read()
            assert remote.calls() == 0, (remote.host, client.path, content, headers)


def test_another_host_gets_neither_the_rules_nor_the_credential_of_the_server(start, remote):
    with contextlib.ExitStack() as stack:
        other = RemoteServer()
        stack.callback(other.stop)
        fleet = start(APPROVAL, upstreams={'api': {'url': other.url, 'hosts': [other.host]}}, undeclared='record')
        fleet.server = other
        assert text(Client(fleet).connect().call()) == 'result 1' and not remote.calls()
        assert {seen.get('Authorization') for seen in other.seen()} == {'Bearer ann'}


def test_undeclared_server_works_under_record(start, remote):
    client = Client(start(stored=False, undeclared='record', mcp_servers={},
                          actions={'pay': {'route': 'POST /pay', 'upstream': 'tracker'}})).connect()
    assert len(client.tools()) == 3 and [text(client.call()) for _ in range(2)] == ['result 1', 'result 2']
    assert client.send(method='DELETE').status == 200


def test_event_streams_leave_connections_for_calls(start, remote):
    fleet = start(upstreams={'tracker': {'url': remote.url + '/mcp', 'hosts': [remote.host], 'max_connections': 4}})
    client = Client(fleet).connect()
    remote.on('GET', *[open_stream] * 8)
    streams = [client.send(method='GET') for _ in range(8)]
    assert {each.status for each in streams} == {200, 405} and text(client.call()) == 'result 1'
    remote.hang_up_all()
    eventually(lambda: client.send(method='GET').status == 200)


def test_busy_account_leaves_a_share_of_the_event_streams(start, remote):
    fleet = start(threads=1, upstreams={
        'tracker': {'url': remote.url + '/mcp', 'hosts': [remote.host], 'max_connections': 8}})
    fleet.proxies = fleet.proxies[:1]
    busy, quiet = (Client(fleet, account).connect() for account in ('busy', 'quiet'))
    remote.on('GET', *[open_stream] * 5)
    streams = []
    for client, status in [(busy, 200)] * 4 + [(busy, 405), (quiet, 200), (quiet, 405)]:
        streams.append(client.send(method='GET'))
        assert streams[-1].status == status
    assert text(quiet.call()) == 'result 1'
    remote.hang_up_all()


@pytest.mark.long
def test_thousands_of_agents_fit_and_lock_no_account_out(start, remote):
    resource.setrlimit(resource.RLIMIT_NOFILE, [resource.getrlimit(resource.RLIMIT_NOFILE)[1]] * 2)
    fleet = start({'unique': {'by': ['title'], 'scope': 'account'}})
    fleet.proxies = fleet.proxies[:1]
    client = Client(fleet, task=None).connect()
    remote.on('GET', *[open_stream] * 2000)
    with contextlib.ExitStack() as connections:
        for number in range(2000):
            client.agent = client.agent.restart()
            assert connections.enter_context(contextlib.closing(client.send(method='GET'))).status in (200, 405)
            pending = connections.enter_context(contextlib.closing(client.begin(title=str(number))))
            assert outcome(pending.result()) == 'created'
        print(f'{fleet.gate.rss() >> 20} MiB')
        assert is_sanitized() or fleet.gate.rss() < 256 << 20
    for number in range(2200):
        client.path = f'/mcp?{number}'
        client.ask('ping').result()
    assert text(Client(fleet, 'other').connect().call()) == 'result 2001'
