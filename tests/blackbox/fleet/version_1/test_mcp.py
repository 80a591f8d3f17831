"""Remote MCP through the proxy listener. On PostgreSQL, each client's requests alternate between two gateways."""
import itertools
import json
import types

import pytest

from harness.fleet import Agent, Proxy
from harness.mcp import operation, outcome
from harness.ports import reserve
from harness.postgres import ON_POSTGRES, store_settings
from harness.remote_mcp import RemoteClient, RemoteServer, tool
from harness.waiting import eventually

CREATE = {'tool': 'tracker/create_issue', 'fields': {'title': {'type': 'string', 'required': True}}}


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
                   **({'credential': {'secret': 'tracker'}} if stored else {})}
        settings = {'upstreams': {'tracker': tracker, **dict(upstreams)}, 'accounts': {'from': 'key'}, 'threads': 2,
                    'mcp_servers': {'tracker': {'upstream': 'tracker'}}, 'undeclared': 'deny',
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


def restart(fleet):
    for proxy in fleet.proxies:
        proxy.gate.stop()
        proxy.gate.restart()


@pytest.mark.parametrize('task', [None, 't'])
def test_result_that_only_a_balancer_received_causes_no_second_call(start, remote, task):
    client = Client(start(stored=False), task=task).connect()
    assert [outcome(client.call()) for _ in range(3)][0] == 'created' and remote.calls() == 1
    client.headers['Authorization'] = 'Bearer refreshed'
    assert [outcome(client.call()) for _ in range(2)] == ['possible-repeat'] * 2 and remote.calls() == 1


def test_confirmation_has_a_way_out_on_a_gateway_that_did_not_hold_the_call(start, remote):
    fleet = start()
    client = Client(fleet).connect()
    client.call()
    held = eventually(lambda: outcome(result := client.call()) == 'possible-repeat' and result)
    restart(fleet)
    assert 'counterfoil_retry' in text(client.confirm(held))
    again = {'title': 'a', 'counterfoil_operation': operation(held)['id'], 'counterfoil_retry': 'again'}
    assert text(client.ask('tools/call', name='create_issue', arguments=again).result()) == 'result 2'
    assert outcome(client.call()) == 'possible-repeat' and remote.calls() == 2


@pytest.mark.parametrize('action', [{}, {'unique': {'by': ['title']}}], ids=['task', 'business key'])
def test_accounts_share_no_results_or_confirmations(start, remote, action):
    fleet = start(action)
    ann, bob = (Client(fleet, account).connect() for account in ('ann', 'bob'))
    made = operation(ann.call())['id']
    confirm = [each['name'] for each in bob.tools()][3:]
    for name, arguments in [('create_issue', {'title': 'a', 'counterfoil_operation': made}),
                            *((name, {'operation': made}) for name in confirm)]:
        assert 'result 1' not in json.dumps(bob.ask('tools/call', name=name, arguments=arguments).reply())
    assert 'result 2' in json.dumps(bob.call()) and remote.calls() == 2
