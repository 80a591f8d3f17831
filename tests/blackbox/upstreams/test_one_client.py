"""Plain, TLS and proxied connections follow the same rules."""
import contextlib
import gzip
import json
import select
import socket
import socketserver
import ssl
import struct
import threading
import uuid

import pytest

from harness.client import Closed
from harness.gate import config
from harness.tokens import openssl
from harness.upstream import Upstream, behaviour, drop, echo, half

from proxy.test_websockets import ECHO, open_tunnel, read

from .test_system_roots import add_to_directory, roots, unrelated_ca  # noqa: F401


class Proxy(socketserver.BaseRequestHandler):
    """A CONNECT or SOCKS5 proxy to loopback ports."""

    def handle(self):
        with contextlib.suppress(OSError):
            near = self.request
            if self.server.tls:
                near = self.server.tls.wrap_socket(near, server_side=True)
            with near, socket.create_connection(('127.0.0.1', self.read_port(near))) as far:
                self.server.tunnels += 1
                other = {far: near, near: far}
                while (ready := select.select(list(other), [], [], 60)[0]) and (data := ready[0].recv(65536)):
                    other[ready[0]].sendall(data)
                if self.server.tls:
                    near.unwrap()

    def read_port(self, near):
        request = near.recv(4096)
        if request.startswith(b'CONNECT'):
            near.sendall(b'HTTP/1.1 200 Connected\r\n\r\n')
            return int(request.split()[1].rpartition(b':')[2])
        near.sendall(b'\5\0')
        port, = struct.unpack('!H', near.recv(4096)[-2:])
        near.sendall(b'\5\0\0\1' + bytes(6))
        return port


@pytest.fixture
def route(request, start_gate, certs):
    """Starts an upstream and a gateway with one pool, connected by `scheme` and through `proxy`."""
    with contextlib.ExitStack() as stack:
        def start(scheme, proxy=None, context=None, host=None, **settings):
            server = Upstream(tls=(context or certs.server()) if scheme == 'https' else None)
            stack.callback(server.stop)
            settings.update(url=server.url.replace('localhost', host or 'localhost'), idle_timeout='1m')
            if scheme == 'https':
                settings.setdefault('ca_file', certs.ca)
            if proxy == 'https':
                add_to_directory(request.getfixturevalue('roots'), certs.ca)
            if proxy:
                server.proxy = stack.enter_context(socketserver.ThreadingTCPServer(('127.0.0.1', 0), Proxy))
                server.proxy.daemon_threads, server.proxy.tunnels = True, 0
                server.proxy.tls = certs.server() if proxy == 'https' else None
                threading.Thread(target=server.proxy.serve_forever, args=[0.02], daemon=True).start()
                stack.callback(server.proxy.shutdown)
                settings['proxy'] = f'{proxy}://127.0.0.1:{server.proxy.server_address[1]}'
            return start_gate(config=config(settings, threads=1, undeclared='keyed')), server
        yield start


def until_close(body, media='application/json', coding=None, alert=True):
    """A response that ends with its connection; over TLS, with or without the closure alert."""
    def act(exchange):
        headers = [('Content-Type', media)] + ([('Content-Encoding', coding)] if coding else [])
        exchange.answer(201, headers, body, length=False)
        if alert and isinstance(exchange.sock, ssl.SSLSocket):
            with contextlib.suppress(OSError):
                exchange.sock.unwrap()
        exchange.close()
    return behaviour(act)


@pytest.mark.parametrize('scheme, proxy', [
    ('http', None), ('https', None), ('https', 'http'), ('http', 'https'), ('https', 'https'), ('https', 'socks5h'),
    ('http', 'socks5')])
def test_every_route_carries_bodies_and_reports_losses(route, path, token, scheme, proxy):
    gate, server = route(scheme, proxy)
    body = bytes(range(256)) * 2000
    server.plan(path, echo(), echo(), until_close(b'{"id": 1}'), drop(), half())
    for n in range(2):
        assert gate.post(path, f'{token}-{n}', body=body).body == body
    assert gate.post(path, f'{token}-close').outcome == 'created'
    assert server.connections == 1
    for name in ('dropped', 'cut'):
        since = len(gate.log)
        assert gate.post(path, f'{token}-{name}').outcome == 'unknown'
        gate.wait_log('"upstream_error"', since)
    assert server.effects(path) == 5
    assert not proxy or server.proxy.tunnels == 3


@pytest.mark.parametrize('scheme, proxy', [
    ('https', 'http'), ('http', 'https'), ('https', 'https'), ('http', 'socks5')])
def test_a_websocket_goes_through_a_proxy(route, path, scheme, proxy):
    gate, server = route(scheme, proxy)
    server.plan(path, ECHO)
    with open_tunnel(gate, path) as connection:
        for size in (1, 16384, 60000):
            connection.send(b'x' * size)
            assert read(connection, size) == b'x' * size
    assert server.proxy.tunnels == 1


def test_tls_needs_the_closure_alert_only_for_a_close_delimited_body(route, path, token):
    def with_length(exchange):
        exchange.answer(201, body=b'whole')
        exchange.close()

    gate, server = route('https')
    server.plan(path, until_close(b'whole', 'text/plain'), until_close(b'{}', alert=False), behaviour(with_length))
    assert gate.post(path, f'{token}-alert').body == b'whole'
    assert [gate.post(path, f'{token}-cut').outcome for _ in range(2)] == ['unknown'] * 2
    gate.wait_log('closure alert')
    assert gate.post(path, f'{token}-length').body == b'whole'
    assert server.effects(path) == 3


def test_a_close_delimited_body_is_stored_only_if_it_looks_complete(gate, upstream, path, token):
    document = json.dumps({'id': 'a "quoted" }', 'items': [1, 2]}).encode()
    cases = [(document, None, 'created'), (document[:-1], None, 'unknown'), (b'', None, 'unknown'),
             (gzip.compress(document), 'gzip', 'created'), (gzip.compress(document)[:-4], 'gzip', 'unknown')]
    for n, (body, coding, outcome) in enumerate(cases):
        upstream.plan(path, until_close(body, coding=coding))
        assert gate.post(path, f'{token}-{n}').outcome == outcome, body
        assert gate.post(path, f'{token}-{n}').outcome == {'created': 'replayed'}.get(outcome, outcome)
    assert upstream.effects(path) == len(cases)
    upstream.plan(path, until_close(b'not JSON'))
    assert gate.get(path).body == b'not JSON'  # nothing is stored, so nothing is checked


def test_a_read_that_was_cut_over_tls_is_not_completed(route, path):
    gate, server = route('https')
    server.plan(path, until_close(b'ha', 'text/plain', alert=False))
    with pytest.raises(Closed):
        gate.get(path)


@pytest.mark.parametrize('subject, names, host, outcome', [
    ('127.0.0.1', None, '127.0.0.1', 'created'),
    ('api.example.test', None, 'api.example.test', 'created'),
    ('127.0.0.1', 'DNS:api.example.test', '127.0.0.1', 'not_sent'),
    ('api.example.test', 'IP:127.0.0.1', 'api.example.test', 'not_sent'),
    ('any', 'DNS:api.example.test', 'api.example.test.', 'created'),
    ('any', 'DNS:*.example.test', 'my_bucket.example.test', 'created'),
    ('any', 'DNS:*.example.test', 'a.b.example.test', 'not_sent'),
    ('any', 'DNS:x.example.test', 'api.example.test', 'not_sent'),
    ('any', 'DNS:*.test', 'example.test', 'not_sent')])
def test_host_names_are_verified_as_by_curl(route, certs, tmp_path, path, token, subject, names, host, outcome):
    certificate = tmp_path / 'server.pem'
    openssl('req', '-x509', '-key', certs.key, '-subj', f'/CN={subject}', '-out', certificate,
            *(['-addext', f'subjectAltName={names}'] if names else []))
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(certificate, certs.key)
    server_names = []
    context.sni_callback = lambda sock, name, context: server_names.append(name)
    gate, server = route('https', 'http', context, host, ca_file=certificate)  # the proxy resolves no name
    assert gate.post(path, token).outcome == outcome
    assert server.effects(path) == (outcome == 'created')
    assert server_names == [None if host == '127.0.0.1' else host.rstrip('.')]


def test_the_server_certificate_itself_can_be_trusted(route, certs, path, token):
    gate, server = route('https', ca_file=certs.certificate)
    assert gate.post(path, token).outcome == 'created'


def test_a_new_connection_resumes_the_tls_session(route, path, token):
    def report(exchange):
        exchange.answer(201, [('Connection', 'close')], b'%d' % exchange.sock.session_reused)
        exchange.close()

    gate, server = route('https')
    server.always(path, behaviour(report))
    assert [gate.post(path, f'{token}-{n}').body for n in range(3)] == [b'0', b'1', b'1']


class WindowsServer:
    """Authenticates connections, as IIS does. A challenge is valid only on its own connection."""

    def __init__(self):
        self.users, self.challenged, self.writers = {}, set(), []

    def __call__(self, exchange):
        request = exchange.request
        scheme, _, message = request.get('Authorization', '').partition(' ')
        if message == 'hello':
            self.challenged.add(request.connection)
            return exchange.answer(401, [('WWW-Authenticate', f'{scheme} challenge-{request.connection}')])
        name, _, challenge = message.partition('@')
        if challenge == 'ticket' or (request.connection in self.challenged and
                                     challenge == f'challenge-{request.connection}'):
            self.users[request.connection] = name
        if request.connection not in self.users:
            return exchange.answer(401, [('WWW-Authenticate', 'Negotiate'), ('WWW-Authenticate', 'NTLM')])
        if request.method == 'POST':
            self.writers.append(self.users[request.connection])
        exchange.answer(200, body=self.users[request.connection].encode())


@pytest.mark.parametrize('scheme', ['http', 'https'])
@pytest.mark.parametrize('method', ['GET', 'POST'])
def test_an_authenticated_connection_serves_no_other_client(route, path, scheme, method):
    def send(connection, key, authorization=None):
        return gate.request(method, path, token=key, account=authorization, connection=connection)

    gate, server = route(scheme)
    windows = WindowsServer()
    server.always(path, behaviour(windows))
    keys = {name: str(uuid.uuid4()) for name in ('alice', 'bob')}
    with gate.connect() as alice, gate.connect() as bob:
        clients = {'alice': alice, 'bob': bob}
        challenges = {name: send(connection, keys[name], 'NTLM hello').get('WWW-Authenticate').split()[1]
                      for name, connection in clients.items()}
        for name, connection in clients.items():
            assert send(None, str(uuid.uuid4())).status == 401
            assert send(connection, keys[name], f'NTLM {name}@{challenges[name]}').body == name.encode()
        assert send(alice, str(uuid.uuid4()), 'negotiate carol@ticket').body == b'carol'
        for connection in (None, alice, bob):
            assert send(connection, str(uuid.uuid4())).status == 401
    assert windows.writers == (['alice', 'bob', 'carol'] if method == 'POST' else [])


def test_unfinished_handshakes_do_not_exhaust_the_pool(route, path):
    gate, server = route('http', max_connections=1)
    server.always(path, behaviour(WindowsServer()))
    with gate.connect() as first:
        assert gate.get(path, account='NTLM hello', connection=first).status == 401
        assert [gate.get(path + '/other').status for _ in range(2)] == [200, 200]
    assert server.connections == 2
