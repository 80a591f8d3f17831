"""A gateway that stops or restarts fails no request that is already on its way."""
import contextlib
import json
import select
import signal
import socket

import pytest

from harness.activation import Activated
from harness.certs import Certificates
from harness.client import Connection
from harness.fleet import HOST, Proxy
from harness.remote_mcp import RemoteServer, message, tool
from harness.upstream import Hold, Upstream, held, raw
from harness.waiting import WAIT_SECONDS

from .files import proxy_file

FILE = {'actions': {'bill': {'route': 'POST /bill', 'unique': {'by': ['invoice']}}}}


def bill(connection, invoice, headers=(), target='/bill'):
    response = connection.request('POST', target, [('Content-Type', 'application/json'), *headers],
                                  b'{"invoice": %d}' % invoice)
    return response.status, response.get('Connection')


def bearer(agent):
    return [('Authorization', 'Bearer ' + agent.key['key'])]


def begin_drain(gate):
    gate.terminate()
    gate.wait_log('draining')


def in_two_parts(hold):
    def respond(exchange):
        exchange.send(b'HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\na')
        held(hold, raw(b'b', close=False))(exchange)
    return respond


@pytest.fixture
def keep():
    with contextlib.ExitStack() as stack:
        yield stack.enter_context


@pytest.mark.parametrize('names', ['proxy:data:admin', 'proxy'])
def test_inherited_proxy_socket_queues_clients_during_a_restart(api, shell, clock, tmp_path, keep, request, names):
    # Shows that the socket named "proxy" replaces proxy.listen, and outlives the gateway.
    gate = Activated(tmp_path, config=proxy_file(api, **FILE), env={'LISTEN_FDNAMES': names})
    gate.sockets = [keep(socket.create_server(('127.0.0.1', 0))) for _ in names.split(':')]
    request.addfinalizer(gate.stop)
    agent = Proxy(gate.start(), {'proxy': {'listen': f':{gate.sockets[0].getsockname()[1]}'}}).agent()
    assert agent.send('/bill') == 'obj_1'
    gate.stop()
    run = shell.start(('--gateway', agent.proxy.url), ('curl', '--json', '{"invoice": 2}', f'https://{HOST}/bill'),
                      {'COUNTERFOIL_KEY': agent.key['key'], **clock.env})
    assert select.select(gate.sockets, [], [], WAIT_SECONDS)[0]
    with Connection(agent.proxy.port) as queued:
        clock.advance(20)  # as if a slow write had delayed the restart
        gate.restart()
        assert bill(queued, 1, [*agent.lines, ('Host', HOST)], f'http://{HOST}/bill')[0] == 201
    assert 'obj_' in shell.finish(run).stdout and api.effects() == 3


def test_responses_ask_clients_to_move_while_the_balancer_is_awaited(start, clock, keep):
    # Shows that connections persist until SIGTERM, and not after it, on both listeners.
    proxy = start(clock.env, **FILE)
    agent = proxy.agent()
    direct, intercepted = keep(proxy.gate.connect()), keep(agent.connect())
    assert bill(direct, 1, bearer(agent)) == bill(intercepted, 2) == (201, None)
    with clock.paused():
        proxy.gate.wait_ready()
        clock.advance(1)
        proxy.gate.wait_ready()
        proxy.gate.terminate()
        proxy.gate.wait_log('awaiting-balancer')
        assert bill(direct, 3, bearer(agent)) == bill(intercepted, 4) == (201, 'close')


def test_drain_serves_one_more_request_on_each_connection(start, api, clock, keep):
    # Shows this for idle connections, for each stage of a new one, and after a response that began earlier.
    proxy, hold = start(clock.env, **FILE), Hold()
    agent, context = proxy.agent(), proxy.context()
    direct, idle, reading = keep(proxy.gate.connect()), keep(agent.connect()), keep(agent.connect())
    admitted = keep(agent.tunnel(HOST + ':443'))
    assert bill(direct, 1, bearer(agent)) == bill(idle, 2) == (201, None)
    assert reading.request('GET', '/').status == 200  # also reads the TLS session tickets
    api.plan('/read', in_two_parts(hold))
    reading.send_request('GET', '/read')
    assert reading.has_bytes_within(WAIT_SECONDS)
    with clock.paused():
        proxy.gate.process.send_signal(signal.SIGSTOP)  # so that these wait in the backlog
        new, plain, connecting = (keep(Connection(port)) for port in (proxy.gate.port, proxy.port, proxy.port))
        proxy.gate.terminate()
        proxy.gate.process.send_signal(signal.SIGCONT)
        proxy.gate.wait_log('draining')
        hold.release()
        assert reading.read_response().body == b'ab'
        results = [bill(direct, 3, bearer(agent)), bill(new, 4, bearer(agent)), bill(idle, 5), bill(reading, 6),
                   bill(plain, 7, [*agent.lines, ('Host', HOST)], f'http://{HOST}/bill')]
        connecting.send_request('CONNECT', HOST + ':443', agent.lines)
        assert connecting.read_response('HEAD').status == 200
        for invoice, each in enumerate((admitted, connecting), 8):
            each.host, each.port, each.sock = HOST, 443, context.wrap_socket(each.sock, server_hostname=HOST)
            results.append(bill(each, invoice))
    assert results == [(201, 'close')] * 7 and api.effects('/bill') == 9


def test_drain_serves_a_last_tool_call(start_gate, api, clock, keep, request):
    # Shows that the call gets a session, although the gateway is closing its others.
    remote = RemoteServer()
    request.addfinalizer(remote.stop)
    remote.pages = [[tool('create_issue')]]
    settings = proxy_file(api, mcp_servers={'tracker': {'upstream': 'tracker'}},
                          actions={'create': {'tool': 'tracker/create_issue', 'unique': {'by': ['title']}}})
    settings['upstreams']['tracker'] = {'url': remote.url + '/mcp'}
    proxy = Proxy(start_gate(config=settings, env=clock.env), settings)
    connection = keep(proxy.agent().tunnel(remote.host))
    call = message(id=1, method='tools/call', params={'name': 'create_issue', 'arguments': {'title': 'a'}})
    with clock.paused():
        begin_drain(proxy.gate)
        response = connection.request('POST', '/mcp', [('Content-Type', 'application/json')], json.dumps(call).encode())
    assert response.status == 200 and b'"created"' in response.body and remote.calls() == 1, response.body
    assert proxy.gate.wait_exit() == 0  # a second SIGTERM, at teardown, would leave the session open


@pytest.fixture
def tunnels(start, clock, tmp_path, keep):
    """A gateway that drains for ten minutes, a TLS server, and a function that opens a tunnel to it."""
    certificates = Certificates(tmp_path)
    model = Upstream(certificates.server())
    proxy = start(clock.env, tunnel=[f'localhost:{model.port}'], limits={'drain_timeout': '10m'}, **FILE)
    agent = proxy.agent()
    yield proxy.gate, model, lambda: keep(agent.connect('localhost', model.port, certificates.client()))
    model.stop()


def test_drain_closes_idle_tunnels_and_finishes_busy_ones(tunnels, clock):
    # Shows that a response may pause for long, before or between its bytes.
    gate, model, connect = tunnels
    idle, waiting, hold = connect(), connect(), Hold()
    assert idle.request('GET', '/').status == waiting.request('GET', '/').status == 200
    model.plan('/late', held(hold))
    waiting.send_request('GET', '/late')
    hold.wait_entered()
    clock.advance(500)
    unused, streaming = connect(), connect()
    model.plan('/stream', in_two_parts(hold))
    streaming.send_request('GET', '/stream')
    model.wait_seen('/stream')
    begin_drain(gate)
    clock.advance(300)
    assert idle.is_closed_within(WAIT_SECONDS) and unused.is_closed_within(WAIT_SECONDS)
    hold.release()
    assert waiting.read_response().status == 200 and streaming.read_response().body == b'ab'
    model.hang_up_all()  # the clients do not notice
    assert gate.wait_exit() == 0


def test_drain_timeout_ends_a_busy_tunnel(tunnels, clock):
    # Shows that a response which never comes does not keep the gateway running.
    gate, model, connect = tunnels
    model.plan('/never', held(hold := Hold()))
    connect().send_request('GET', '/never')
    hold.wait_entered()
    begin_drain(gate)
    assert gate.admin('/readyz').status == 503
    clock.advance(601)
    assert gate.wait_exit() == 0
