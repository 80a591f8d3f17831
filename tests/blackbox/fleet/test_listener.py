"""Who may use the proxy listener, for which hosts and for how long."""
import contextlib
import resource
import subprocess
import time

import pytest

from harness.client import Connection, build
from harness.fleet import HOST, Agent
from harness.gate import command, yaml
from harness.ports import reserve
from harness.upstream import Hold, held
from harness.waiting import WAIT_SECONDS, eventually

from .files import PER_TASK, proxy_file


def address(server):
    return f'127.0.0.1:{server.port}'


@pytest.mark.every_case
@pytest.mark.parametrize('options', [[f'https://{HOST}/bill'], [f'http://{HOST}/bill'],
                                     ['--proxytunnel', f'http://{HOST}/bill'],
                                     ['--proxy-anyauth', f'https://{HOST}/bill']], ids=' '.join)
def test_curl_needs_only_the_proxy_variables(start, api, tmp_path, options):
    proxy = start()
    agent = proxy.agent()
    (tmp_path / 'ca.pem').write_text(proxy.ca())
    for url in agent.url, agent.restart().url:
        done = subprocess.run(['curl', '-fsS', '-d', 'invoice=A', *options], capture_output=True, text=True,
                              env={'HTTPS_PROXY': url, 'http_proxy': url, 'SSL_CERT_FILE': tmp_path / 'ca.pem'})
        assert 'obj_1' in done.stdout, done
    [seen] = api.seen()
    assert not [name for name, _ in seen.headers if name.lower().startswith(('proxy', 'counterfoil'))]


def test_only_an_agents_key_is_admitted(start, api):
    proxy = start()
    agent = proxy.agent()
    anonymous = agent.restart()
    anonymous.lines = []
    token = (proxy.gate.data / 'admin-token').read_text().strip()
    for wrong in [anonymous, proxy.agent(role='operator'), Agent(proxy, {'key': 'cfk_' + 'A' * 43}),
                  Agent(proxy, {'key': token}), Agent(proxy, {'key': ''}), Agent(proxy, agent.key, attempt=''),
                  Agent(proxy, agent.key, attempt='a\nb'), Agent(proxy, agent.key, attempt='x-' + agent.key['key'])]:
        for response in wrong.refusal(), proxy.get(f'http://{HOST}/', [('Host', HOST), *wrong.lines]):
            assert response.status == 407 and response.get('Proxy-Authenticate').startswith('Basic ')
    assert not api.seen()


def test_wrong_keys_are_limited_but_lock_nobody_out(start):
    proxy = start()
    responses = [Agent(proxy, {'key': 'wrong'}).refusal() for _ in range(40)]
    assert responses[0].status == 407
    assert [each for each in responses if each.status == 429 and each.get('Retry-After')]
    assert proxy.get(f'http://{HOST}/').status == 407  # the challenge that some clients wait for
    assert proxy.agent().send() == 'obj_1'


def test_other_hosts_are_refused_by_name(start, api, other):
    proxy = start()
    agent, admin = proxy.agent(), f'127.0.0.1:{proxy.gate.admin_port}'
    proxy.settings['proxy']['tunnel'] = [admin, 'localhost']
    proxy.gate.reload(proxy.settings)
    proxy.gate.wait_log('reloaded')
    for authority in address(other), f'localhost:{other.port}', admin, HOST + ':8443':
        for response in agent.refusal(authority), proxy.get(f'http://{authority}/healthz', agent.lines):
            assert response.status == 403 and authority in response.body.decode()
    assert [proxy.get(path, agent.lines).status for path in ('/api/keys', '/.counterfoil/../metrics')] == [400, 404]
    assert not api.seen() and not other.seen()


def test_client_chooses_neither_address_nor_host(start, api, other):
    agent = start(default={'hosts': [address(api)]}, tunnel=[address(other)]).agent()
    for server in api, other:
        with agent.tunnel(address(server), [('Counterfoil-Address', '127.0.0.2')]) as connection:
            assert connection.request('GET', '/', [('X-Forwarded-For', '10.0.0.1')]).status < 300
    with agent.connect('127.0.0.1', api.port) as connection:
        assert connection.request('GET', '/', [('Host', address(other))]).status == 421
    assert len(api.seen()) == len(other.seen()) == 1 and not api.seen()[0].get('X-Forwarded-For')


def test_client_stays_below_the_base_path(start, api):
    agent = start(default={'url': api.url + '/v1', 'hosts': [address(api)]}).agent()
    with agent.tunnel(address(api)) as connection:
        statuses = [connection.request('GET', path).status for path in ('/private', '/v1/%2e%2e/private', '/v1/a')]
    assert statuses[:2] == [403, 400] and [seen.path for seen in api.seen()] == ['/v1/a']


def test_tunnel_never_passes_the_key_on(start, other):
    closed = f'127.0.0.1:{reserve()}'
    proxy = start(tunnel=[address(other), closed])
    agent = proxy.agent()
    with Connection(proxy.port) as connection:
        connection.send(2 * build('POST', other.url + '/chat', agent.lines, b'hello'))
        assert connection.read_response().status == 201
    assert [(seen.body, seen.get('Proxy-Authorization')) for seen in other.seen()] == [(b'hello', None)]
    assert agent.refusal(closed).status == 502


@pytest.mark.every_case
@pytest.mark.parametrize('ending', ['revoked', 'expired'])
def test_connections_end_with_their_key_but_the_write_is_kept(start, api, other, ending):
    proxy, hold = start(actions=PER_TASK, tunnel=[address(other)]), Hold()
    bystander = proxy.agent().connect()
    agent = proxy.agent(task='t', **({'expires_in': '3s'} if ending == 'expired' else {}))
    api.plan('/pay', held(hold))
    connections = [agent.begin(), agent.connect(), agent.tunnel(HOST + ':443'), agent.tunnel(address(other))]
    hold.wait_entered()
    if ending == 'revoked':
        proxy.gate.revoke(agent.key['id'])
    assert all(each.is_closed_within(WAIT_SECONDS) for each in connections)
    assert agent.refusal().status == 407
    hold.release()
    assert proxy.agent(task='t').send() == 'obj_1' and api.effects() == 1
    assert bystander.request('GET', '/').status < 300


def test_host_of_the_url_is_intercepted_in_every_spelling(start, api):
    agent = start().agent()
    for name in '127.0.0.1', 'localhost', '[::1]':
        response = agent.tunnel(f'{name}:{api.port}').request('POST', '/bill?invoice=1')
        assert response.json()['id'] == 'obj_1'
    assert api.effects() == 1


def test_reload_reaches_open_connections(start, api, other):
    proxy = start(default={'hosts': ['old.test']}, tunnel=[address(other)])
    agent = proxy.agent()
    intercepted, relayed = agent.tunnel('old.test:80'), agent.tunnel(address(other))
    del proxy.settings['proxy']['tunnel']
    proxy.settings['upstreams']['default']['hosts'] = [HOST]
    proxy.gate.reload(proxy.settings)
    assert relayed.is_closed_within(WAIT_SECONDS)
    assert agent.send() == 'obj_1'
    assert intercepted.request('GET', '/').slug == 'upstream-unreachable' and len(api.seen()) == 1


def test_silent_connections_are_closed(start, other):
    proxy = start(tunnel=[address(other)],
                  limits={'head_timeout': '1s', 'idle_timeout': '1s', 'websocket_idle_timeout': '1s'})
    agent, partial = proxy.agent(), Connection(proxy.port)
    partial.send(b'CONNECT ')
    handshake = agent.tunnel(HOST + ':443')
    handshake.send(b'\x16\x03')
    assert all(each.is_closed_within(WAIT_SECONDS) for each in (
        Connection(proxy.port), partial, handshake, agent.tunnel(HOST + ':443'), agent.connect(),
        agent.tunnel(address(other))))


def test_strangers_cannot_fill_the_listener(start):
    resource.setrlimit(resource.RLIMIT_NOFILE, resource.getrlimit(resource.RLIMIT_NOFILE)[1:] * 2)
    proxy = start(limits={'head_timeout': '1h'})
    with contextlib.ExitStack() as stack:
        silent = [stack.enter_context(Connection(proxy.port)) for _ in range(1100)]
        assert proxy.agent().send() == 'obj_1' and silent[0].is_closed_within(WAIT_SECONDS)
        for _ in range(1100):
            stack.enter_context(Connection(proxy.port)).send_request('GET', '/.counterfoil/none')
        assert 'CERTIFICATE' in proxy.ca()


def test_key_that_is_used_as_a_placeholder_is_not_sent(start, api):
    agent = start().agent()
    assert agent.send('/pay', {'Authorization': 'token ' + agent.key['key'], 'X-Api-Key': agent.key['key']}) == 'obj_1'
    assert agent.key['key'] not in str(api.last('/pay').headers)


def test_connection_limit_is_the_whole_gateways(start):
    agent = start(threads=4, limits={'max_connections': 4}).agent()
    connections = [agent.connect() for _ in range(4)]  # all on one worker
    assert b'limits.max_connections' in agent.refusal().body
    assert all(each.request('GET', '/').status < 300 for each in connections)
    connections[0].close()
    eventually(lambda: agent.ask(HOST + ':443').read_response('HEAD').status == 200)


def test_head_may_arrive_in_pieces_or_with_the_first_request(start, api):
    proxy = start()
    head = build('CONNECT', HOST + ':80', proxy.agent().lines)
    with Connection(proxy.port) as connection:
        for piece in head[:3], head[3:-1], head[-1:] + build('POST', '/pay', body=b'x', host=HOST):
            connection.send(piece)
            time.sleep(0.02)
        assert [connection.read_response('HEAD').status, connection.read_response().status] == [200, 201]
    for bad in b'\x16\x03\x01', b'CONNECT x HTTP/1.1\r\n\r\n', head[:-2] + b'a: b\r\n' * 12000:
        with Connection(proxy.port) as connection:
            connection.send(bad)
            assert connection.read_response().status in (400, 431)


def test_stopping_finishes_the_write_in_flight(start, api, other):
    proxy, hold = start(tunnel=[address(other)]), Hold()
    agent = proxy.agent()
    api.plan('/pay', held(hold))
    with agent.begin() as write, agent.connect(), agent.tunnel(address(other)), Connection(proxy.port):
        hold.wait_entered()
        proxy.gate.terminate()
        proxy.gate.wait_log('draining')
        hold.release()
        assert write.read_response().status == 201 and proxy.gate.wait_exit() == 0


def test_address_is_announced(start):
    proxy = start()
    eventually(lambda: f'counterfoil: proxy on {proxy.url}' in proxy.gate.stdout)


@pytest.mark.every_case
@pytest.mark.parametrize(('options', 'message'), [
    ({'accounts': {'from': 'credential'}}, 'accounts: {from: key}'),
    ({'default': {'hosts': [], 'credential': 'a', 'accounts': 'all'}}, 'no upstream has hosts'),
    ({'tunnel': ['a.*.test']}, 'is not a host'),
    ({'tunnel': [HOST.upper() + '.']}, 'would bypass the rules'),
    ({'tunnel': ['real.example.test'], 'default': {'url': 'https://real.example.test'}}, 'would bypass the rules'),
    ({'proxy': {'listen': '127.0.0.1:8081'}}, 'collides'),
    ({'default': {'url': 'http://localhost:8081'}}, "gateway's own listeners"),
    ({'default': {'credential': {'secret': 'proxy-ca'}, 'accounts': 'all'}}, "holds the proxy's CA"),
])
def test_unsafe_file_is_rejected(api, tmp_path, options, message):
    (tmp_path / 'gate.yaml').write_text(yaml(proxy_file(api, **options)))
    done = command('config', 'check', str(tmp_path / 'gate.yaml'))
    assert done.returncode != 0 and message in done.stderr
