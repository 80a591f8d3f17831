"""One account cannot use up another's connections or API keys."""
import concurrent.futures
import contextlib
import json
import resource
import socket

import pytest

from harness.client import Connection
from harness.fleet import HOST, Agent
from harness.mcp_http import LEGACY, HttpClient, Site
from harness.people import cli, person
from harness.upstream import raw
from harness.waiting import eventually

from .files import PER_TASK

LIMIT = 4
KEYS = TUNNELS = 4096


def test_busy_account_leaves_a_share_of_the_proxy(start):
    proxy = start(limits={'max_connections': LIMIT})
    busy, quiet = proxy.agent('busy'), proxy.agent('quiet')
    with contextlib.ExitStack() as stack:
        for agent, count in (busy, LIMIT), (quiet, LIMIT // 2):
            for _ in range(count):
                assert stack.enter_context(agent.connect()).request('GET', '/').status < 300
            assert agent.refusal().status == 503
    eventually(lambda: busy.ask('api.example.test:443').read_response('HEAD').status == 200)


def test_busy_account_leaves_a_share_of_the_data_listener(start):
    gate = start(threads=1, limits={'max_connections': LIMIT, 'head_timeout': '10m'}).gate
    with contextlib.ExitStack() as stack:
        for account, count in ('busy', LIMIT), ('quiet', LIMIT // 2):
            headers = [('Counterfoil-Key', gate.key(account, 'bot')['key'])]
            slugs = [stack.enter_context(gate.connect()).request('GET', '/', headers).slug for _ in range(count + 1)]
            assert slugs == [None] * count + ['overloaded']
            silent = [stack.enter_context(gate.connect()) for _ in range(300)]
            eventually(lambda: silent[0].is_closed_within(1))


def test_websockets_are_shared_for_each_upstream(start, api, other):
    # Shows that those of another upstream do not count, and that many accounts together leave room for requests.
    proxy = start(threads=1, upstreams={
        name: {'url': server.url, 'hosts': [host], 'websockets': ['/events'], 'max_connections': limit}
        for name, server, host, limit in [('default', api, HOST, 8), ('large', other, 'large.test', 16)]})
    for server in api, other:
        server.always('/events', raw(b'HTTP/1.1 101 OK\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n', False))
    with contextlib.ExitStack() as stack:
        for account, host, count in [('a', 'large.test', 8), ('a', HOST, 4), ('b', HOST, 1), ('c', HOST, 1),
                                     ('d', HOST, 0)]:
            agent = proxy.agent(account)
            for status in [b'101'] * count + [b'503']:
                connection = stack.enter_context(agent.connect(host))
                connection.send_request('GET', '/events', [('Connection', 'Upgrade'), ('Upgrade', 'websocket')])
                assert connection.sock.recv(4096).split()[1] == status
        assert agent.send().startswith('obj_')


@pytest.mark.long
def test_busy_account_leaves_a_share_of_the_tunnels(start):
    resource.setrlimit(resource.RLIMIT_NOFILE, [resource.getrlimit(resource.RLIMIT_NOFILE)[1]] * 2)
    with socket.create_server(('127.0.0.1', 0)) as server, contextlib.ExitStack() as stack:
        host = f'127.0.0.1:{server.getsockname()[1]}'
        proxy = start(tunnel=[host])
        busy = proxy.agent('busy')
        for _ in range(min(TUNNELS, resource.getrlimit(resource.RLIMIT_NOFILE)[0] // 16)):
            stack.enter_context(busy.tunnel(host))
            stack.enter_context(server.accept()[0])
        assert busy.refusal(host).status == 503
        stack.enter_context(proxy.agent('quiet').tunnel(host))


def test_busy_account_leaves_a_share_of_the_mcp_sessions(request, tmp_path):
    site = Site(tmp_path)
    request.addfinalizer(site.stop)
    gate = site.start(accounts={'from': 'key'}, mcp={'max_sessions': 2}).gate
    with contextlib.ExitStack() as stack:
        for account, count in ('busy', 2), ('quiet', 1):
            key = gate.key(account, 'bot')['key']
            for _ in range(count):
                stream = stack.enter_context(contextlib.closing(site.client('child', LEGACY, key).send('GET')))
                assert stream.status == 200
            assert HttpClient(gate, 'child', LEGACY, key).initialize().status == 503


def create_keys(gate, count, **fields):
    headers = [('Authorization', 'Bearer ' + (gate.data / 'admin-token').read_text().strip()),
               ('Content-Type', 'application/json')]
    body, clients = json.dumps({'account': 'busy', 'agent': 'bot', **fields}).encode(), 100

    def create(first):
        with Connection(gate.admin_port) as connection:
            return [connection.request('POST', '/api/keys', headers, body).json() for _ in range(first, count, clients)]
    with concurrent.futures.ThreadPoolExecutor(clients) as pool:
        return [key for keys in pool.map(create, range(clients)) for key in keys]


@pytest.mark.slow
def test_key_limit_is_per_account_and_spares_task_keys(start):
    gate = start().gate
    assert all('key' in each for each in create_keys(gate, KEYS))
    assert 'limit is reached' in create_keys(gate, 1)[0]['detail']
    assert gate.key('quiet', 'bot') and gate.key('busy', 'bot', task='t')


def check_task_keys(proxy, count):
    keys = create_keys(proxy.gate, count, task='t', expires_in='12h')
    approver = proxy.gate.key('busy', 'ann', 'approver')
    proxy.gate.stop()
    proxy.gate.restart()
    assert {Agent(proxy, key).send() for key in keys[::count // 5]} == {'obj_1'}
    ids = sorted(key['id'] for key in [*keys, approver])
    assert sorted(key['id'] for key in json.loads(cli(proxy.gate, 'key', 'list', '--json').stdout)['keys']) == ids
    assert sorted(line.split()[0] for line in cli(proxy.gate, 'key', 'list').stdout.splitlines()[1:]) == ids
    assert proxy.gate.operator('/api/keys?cursor=x').status == 400


def test_task_keys_do_not_count_against_the_others(start):
    check_task_keys(start(actions=PER_TASK), KEYS + 100)


@pytest.mark.long
def test_100_000_task_keys(start):
    check_task_keys(start(actions=PER_TASK), 100_000)


def test_creator_of_task_keys_cannot_approve(start, api):
    # Shows the rule of docs/guide/callers.md, also against an approver's key that the launcher makes for itself.
    bill = {'route': 'POST /bill', 'unique': {'by': ['invoice']},
            'approval': {'when': 'always', 'by': {'accounts': ['reviewers']}}}
    proxy = start(actions={'bill': bill}, undeclared='deny')
    launcher = person(proxy.gate, 'launcher', 'operator', account='acme')
    reviewer = person(proxy.gate, 'ann', account='reviewers', all_accounts=True)
    agent = Agent(proxy, launcher.ask('/api/keys', 'POST', {'agent': 'bot', 'task': 't'}).json())
    assert agent.send('/bill', {'Prefer': 'wait=0'}) == 'approval-pending'
    for beyond in {'account': 'reviewers'}, {'all_accounts': True}:
        assert launcher.ask('/api/keys', 'POST', {'agent': 'x', 'role': 'approver', **beyond}).status == 403
    for own in launcher, person(proxy.gate, 'x', account='acme'):
        assert own.approve(agent.last.operation).status == 403
    assert not api.seen() and reviewer.approve(agent.last.operation).status == 200
    api.wait_seen('/bill')


def test_serve_can_withhold_the_sign_in_link(start_gate, api):
    gate = start_gate(api, options=['--no-sign-in-link'])
    assert gate.stdout[0].strip().endswith(f'admin on http://127.0.0.1:{gate.admin_port}')
