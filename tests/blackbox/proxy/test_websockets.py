"""WebSockets are tunnelled as unprotected traffic, but never around a rule."""
import concurrent.futures
import os

import pytest

from harness.client import PROBLEM, assert_problem
from harness.gate import config
from harness.rules import ruled
from harness.upstream import Upstream, answer, behaviour, raw
from harness.waiting import eventually

pytestmark = pytest.mark.idempotency_keys

HANDSHAKE = {'Connection': 'keep-alive, Upgrade', 'Upgrade': 'websocket', 'Sec-WebSocket-Version': '13',
             'Sec-WebSocket-Key': 'dGhlIHNhbXBsZSBub25jZQ=='}
SWITCH = (b'HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n'
          b'Sec-WebSocket-Accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo=\r\n\r\n')
ACTIONS = {'orders.create': {'route': 'POST /orders'}}


@pytest.fixture(scope='module')
def config_of_file(upstream):
    return ruled(upstream, {}, websockets=['/v1/{name}'])


def echo(exchange):
    exchange.send(SWITCH + b'hello')
    while data := exchange.sock.recv(65536):
        exchange.send(data)
    exchange.send(b'bye')
    exchange.close()


ECHO = behaviour(echo)


def read(connection, count):
    data, connection.buffer = bytearray(connection.buffer[:count]), connection.buffer[count:]
    while len(data) < count and (piece := connection.sock.recv(count - len(data))):
        data += piece
    return bytes(data)


def open_tunnel(gate, path, **headers):
    connection = gate.connect()
    connection.send_request('GET', path, {**HANDSHAKE, **headers})
    status, lines = connection.read_head()
    assert status == 101 and {('Upgrade', 'websocket'), ('Connection', 'Upgrade'),
                              ('Sec-WebSocket-Accept', 's3pPLMBiTxaQ9kYGzzhZRbK+xOo=')} <= set(lines), lines
    assert read(connection, 5) == b'hello'
    return connection


def assert_echoes(connection):
    connection.send(b'ping')
    assert read(connection, 4) == b'ping'


def assert_closes(connection):
    with connection:
        assert connection.is_closed_within(connection.timeout)


def test_bytes_flow_both_ways_and_survive_a_half_close(gate, upstream, path):
    upstream.plan(path, ECHO)
    data = os.urandom(8 << 20)
    with open_tunnel(gate, path) as connection, concurrent.futures.ThreadPoolExecutor(1) as pool:
        pool.submit(lambda: (connection.send(data), connection.half_close()))
        assert read(connection, len(data) + 4) == data + b'bye'
    assert upstream.last(path).get('Sec-WebSocket-Key') == HANDSHAKE['Sec-WebSocket-Key']


def test_tls_on_both_sides(start_gate, certs, path):
    upstream = Upstream(tls=certs.server())
    try:
        upstream.plan(path, ECHO)
        gate = start_gate(config=config({'url': upstream.url, 'ca_file': str(certs.ca)}, undeclared='keyed', tls={
            'certificate': str(certs.certificate), 'key': str(certs.key)}), tls=certs.client())
        with open_tunnel(gate, path) as connection:
            for _ in range(20):
                data = os.urandom(50000)
                connection.send(data)
                assert read(connection, len(data)) == data
        gate.wait_gauge('connections_open', 0)
    finally:
        upstream.stop()


def test_the_upstream_may_close_first(gate, upstream, path):
    upstream.plan(path, raw(SWITCH + b'hello, bye'))
    with open_tunnel(gate, path) as connection:
        assert read(connection, 100) == b', bye'


@pytest.mark.parametrize('reply, status', [
    (answer(426), 426), (answer(200), 200), (raw(SWITCH.replace(b'websocket', b'h2c'), close=False), 502)])
def test_without_a_handshake_later_bytes_are_still_http(gate, upstream, path, reply, status):
    upstream.plan(path, reply)
    with gate.connect() as connection:
        connection.send_request('GET', path, HANDSHAKE)
        connection.send_request('POST', path, {}, b'{}')
        assert [connection.read_response().status for _ in range(2)] == [status, 400]
    assert [seen.method for seen in upstream.seen(path)] == ['GET']


@pytest.mark.parametrize('method, headers, body', [
    ('POST', {}, b''), ('GET', {}, b'x'), ('GET', {'Upgrade': 'SPDY/3.1'}, None)])
def test_other_upgrades_are_rejected(gate, upstream, path, token, method, headers, body):
    response = gate.request(method, path, token=token, headers={**HANDSHAKE, **headers}, body=body)
    assert (response.slug, upstream.seen(path)) == ('upgrade-unsupported', [])


@pytest.mark.every_case
@pytest.mark.parametrize('rule', ['actions', 'deny', 'credential', 'limited key'])
def test_only_listed_routes_bypass_a_rule(start_gate, upstream, path, rule):
    credential = {'credential': {'secret': 'api', 'allow_unauthenticated': True}} if rule == 'credential' else {}
    gate = start_gate(config=ruled(
        {'url': upstream.url, **credential}, ACTIONS if rule == 'actions' else {}, websockets=[path + '/{room}'],
        undeclared='deny' if rule == 'deny' else 'keyed',
        accounts={'from': 'key' if rule == 'limited key' else 'credential'}))
    headers = {}
    if rule == 'credential':
        assert gate.operator('/api/secrets/api', 'PUT', json={'value': 'upstream-secret'}).status < 300
    if rule == 'limited key':
        assert gate.get(path + '/a', headers=HANDSHAKE).status == 401
        headers = {'Authorization': 'Bearer ' + gate.key('acme', actions=['orders.*'])['key']}
    is_masked = rule == 'credential'  # which rules out even a listed path
    mark = upstream.mark()
    for target in (path, path + '/a/b', path + '/..', path + '/%2e%2e%2forders', *[path + '/a'] * is_masked):
        problem = assert_problem(gate.get(target, headers={**HANDSHAKE, **headers}), 501, 'upgrade-unsupported',
                                 operation=False)
        assert ('masked' if is_masked else 'websockets') in problem['detail']
    assert upstream.seen(since=mark) == []
    if is_masked:
        return
    upstream.plan(path + '/a', ECHO)
    with open_tunnel(gate, path + '/a', **headers) as connection:
        assert_echoes(connection)


def test_a_protected_request_is_never_a_handshake(start_gate, upstream, path):
    gate = start_gate(config=config(upstream, graphql=[path], websockets=[path]))
    response = gate.get(path + '?query=mutation{a}', headers=HANDSHAKE)
    assert (response.status, response.json()['type']) == (501, PROBLEM + 'upgrade-unsupported')
    assert upstream.seen(path) == []


def test_tunnels_leave_connections_for_writes(start_gate, upstream, path, token):
    gate = start_gate(config=config({'url': upstream.url, 'max_connections': 4}, threads=1, undeclared='keyed'))
    upstream.always(path, ECHO)
    with open_tunnel(gate, path), open_tunnel(gate, path):
        assert gate.get(path, headers=HANDSHAKE).slug == 'overloaded'
        assert gate.post('/orders', token).status == 201
    upstream.always(path, answer(426))
    eventually(lambda: gate.get(path, headers=HANDSHAKE).status == 426)


def test_only_its_own_idle_timeout_closes_a_quiet_tunnel(start_gate, clock, upstream, path):
    upstream.always(path, ECHO)
    gate = start_gate(config=config({'url': upstream.url, 'timeout': '2s'}, undeclared='keyed', limits={
        'idle_timeout': '1s', 'body_timeout': '1s', 'stream_timeout': '1s'}), env=clock.env)
    strict = start_gate(config=config(upstream, undeclared='keyed', limits={'websocket_idle_timeout': '3s'}),
                        env=clock.env)
    with clock.paused():
        quiet, limited = open_tunnel(gate, path), open_tunnel(strict, path)
    with quiet:
        clock.advance(3)
        assert_closes(limited)
        assert_echoes(quiet)


def test_reload_revocation_and_shutdown(start_gate, upstream, path):
    sections = {'accounts': {'from': 'key'}, 'websockets': [path], 'limits': {'drain_timeout': '1h'},
                'undeclared': 'keyed'}
    gate = start_gate(config=ruled(upstream, {}, **sections))
    keys = [gate.key('acme') for _ in range(2)]
    for each in (path, path + '/unlisted'):
        upstream.always(each, ECHO)
    listed, unlisted, revoked = [open_tunnel(gate, target, Authorization='Bearer ' + key['key']) for target, key in [
        (path, keys[0]), (path + '/unlisted', keys[0]), (path, keys[1])]]
    gate.revoke(keys[1]['id'])
    assert_closes(revoked)
    assert_echoes(unlisted)
    gate.reload(ruled(upstream, ACTIONS, **sections))
    assert_closes(unlisted)
    assert_echoes(listed)
    eventually(lambda: any(line.get('status') == 101 for line in gate.log_lines()))
    gate.terminate()
    assert_closes(listed)
    assert gate.wait_exit() == 0
