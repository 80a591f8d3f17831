"""Upstream connections: pooling, client certificates, trusted roots and the egress proxy."""
import base64
import contextlib
import re
import select
import socket
import socketserver
import ssl
import subprocess
import threading
import time

import pytest

from harness.certs import Certificates
from harness.gate import config
from harness.nginx import PROGRAM as NGINX
from harness.tokens import openssl
from harness.upstream import Hold, Upstream, behaviour, drop, new_listener
from harness.waiting import WAIT_SECONDS, eventually

NGINX_CONFIG = """
daemon off;
master_process off;
pid nginx.pid;
events {{}}
http {{
  access_log off;
  client_body_temp_path body; proxy_temp_path proxy; fastcgi_temp_path f; uwsgi_temp_path u; scgi_temp_path s;
  server {{
    listen 127.0.0.1:{port} {ssl};
    ssl_protocols TLSv1.2 TLSv1.3;
    ssl_certificate {certs.certificate};
    ssl_certificate_key {certs.key};
    {directives}
    location / {{
      proxy_pass {upstream.url};
      proxy_set_header Client-Name $ssl_client_s_dn;
    }}
  }}
}}
"""
ESTABLISHED, LISTENING = '01', '0A'


def socket_states(port):
    """The TCP states of the loopback sockets that have `port` at either end."""
    with open('/proc/net/tcp') as table:
        return {row[3] for row in map(str.split, table) if f'0100007F:{port:04X}' in row[1:3]}


def wait_closed(port):
    eventually(lambda: ESTABLISHED not in socket_states(port))


@pytest.fixture
def cleanup():
    with contextlib.ExitStack() as stack:
        yield stack.callback


@pytest.fixture
def start_nginx(tmp_path, upstream, certs, cleanup):
    def start(scheme, directives):
        with new_listener(0) as reserved:
            port = reserved.getsockname()[1]
            (tmp_path / 'nginx.conf').write_text(NGINX_CONFIG.format(
                port=port, ssl='ssl' if scheme == 'https' else '', certs=certs, upstream=upstream,
                directives=directives))
            process = subprocess.Popen([NGINX, '-p', tmp_path, '-c', 'nginx.conf', '-e', 'stderr'])
            cleanup(process.wait)
            cleanup(process.kill)
            eventually(lambda: LISTENING in socket_states(port))
        return port
    return start


@pytest.fixture
def start_upstream(cleanup):
    def start(tls=None):
        server = Upstream(tls=tls)
        cleanup(server.stop)
        return server
    return start


@pytest.fixture
def gateway_to(start_gate, certs):
    """A gateway with one worker, and so one connection pool."""
    def start(url, env=None, **settings):
        roots = {'ca_file': certs.ca} if url.startswith('https') else {}
        return start_gate(config=config({'url': url, **roots, **settings}, threads=1), env=env)
    return start


@pytest.fixture(scope='module')
def other_certs(tmp_path_factory):
    return Certificates(tmp_path_factory.mktemp('other-certs'))


class Tunnel(socketserver.StreamRequestHandler):
    """A CONNECT proxy to loopback ports."""

    def handle(self):
        head = b''.join(iter(lambda: self.rfile.readline().lstrip(b'\r\n'), b'')).decode()
        self.server.heads.append(head)
        status = self.server.status
        self.wfile.write(b'HTTP/1.1 %d Proxy\r\n\r\n' % status)
        if status != 200:
            return
        port = int(head.split()[1].rpartition(':')[2])
        with socket.create_connection(('127.0.0.1', port)) as far, contextlib.suppress(OSError):
            other = {far: self.request, self.request: far}
            while (ready := select.select(list(other), [], [], 60)[0]) and (data := ready[0].recv(65536)):
                other[ready[0]].sendall(data)


@pytest.fixture
def proxy():
    with socketserver.ThreadingTCPServer(('127.0.0.1', 0), Tunnel) as server:
        server.daemon_threads, server.heads, server.status = True, [], 200
        server.address = '%s:%d' % server.server_address
        threading.Thread(target=server.serve_forever, args=[0.02], daemon=True).start()
        yield server
        server.shutdown()


@pytest.mark.parametrize('scheme', ['http', 'https'])
def test_a_connection_that_nginx_closed_is_replaced(start_nginx, gateway_to, upstream, path, token, scheme):
    port = start_nginx(scheme, 'keepalive_timeout 50ms;')
    gate = gateway_to(f'{scheme}://127.0.0.1:{port}', idle_timeout='1m', max_connections=1)
    for n in range(3):
        assert gate.post(path, f'{token}-{n}').outcome == 'created'
        wait_closed(port)
        assert gate.get(path + '/read').status == 200
        wait_closed(port)
    assert upstream.effects(path) == 3


def test_an_unsolicited_408_is_not_the_next_response(start_upstream, gateway_to, certs, path, token):
    def respond_twice(exchange):  # only one thread may use a TLS socket
        exchange.answer(201)
        hold.released.wait(WAIT_SECONDS)
        exchange.answer(408)
        sent.set()

    server, hold, sent = start_upstream(certs.server()), Hold(), threading.Event()
    server.plan(path, behaviour(respond_twice))
    gate = gateway_to(server.url, idle_timeout='1m')
    assert gate.post(path, token).status == 201
    hold.release()
    assert sent.wait(WAIT_SECONDS)
    assert gate.post(path, token + '-2').status == 201
    assert server.effects(path) == 2


@pytest.mark.parametrize('settings, pause, uses', [
    ({'idle_timeout': '1m'}, 1.05, 2), ({}, 1.05, 1), ({'idle_timeout': '50ms'}, 0.06, 1)])
def test_idle_timeout_limits_reuse(gateway_to, upstream, path, token, settings, pause, uses):
    gate = gateway_to(upstream.url, **settings)
    assert gate.post(path, token).outcome == 'created'
    time.sleep(pause)
    assert gate.post(path, token + '-2').outcome == 'created'
    assert [request.nth for request in upstream.seen(path)] == [1, uses]


def test_a_request_lost_after_reconnecting_is_not_repeated(gateway_to, upstream, path, token):
    gate = gateway_to(upstream.url, idle_timeout='10ms')
    assert gate.get(path + '/read').status == 200
    time.sleep(0.02)
    upstream.plan(path, drop())
    assert gate.post(path, token).outcome == 'unknown'
    assert upstream.effects(path) == 1


def test_nginx_accepts_the_client_certificate(start_nginx, gateway_to, upstream, certs, path, token):
    port = start_nginx('https', f'ssl_verify_client on; ssl_client_certificate {certs.ca};')
    gate = gateway_to(f'https://127.0.0.1:{port}', client_certificate=certs.other_certificate,
                      client_key=certs.other_key)
    assert gate.post(path, token).status == 201
    assert [request.get('Client-Name') for request in upstream.seen(path)] == ['CN=elsewhere.test']


@pytest.mark.parametrize('version', ['TLSv1_2', 'TLSv1_3'])
@pytest.mark.parametrize('certificate', ['missing', 'untrusted'])
def test_a_rejected_client_certificate_means_not_sent(start_upstream, gateway_to, certs, other_certs, path, token,
                                                      version, certificate):
    context = certs.server()
    context.maximum_version, context.verify_mode = ssl.TLSVersion[version], ssl.CERT_REQUIRED
    context.load_verify_locations(certs.ca)
    server = start_upstream(context)
    untrusted = {'client_certificate': other_certs.certificate, 'client_key': other_certs.key}
    gate = gateway_to(server.url, **(untrusted if certificate == 'untrusted' else {}))
    for n, size in enumerate([1, 500_000] * 5):
        assert gate.post(path, f'{token}-{n}', json={'text': 'x' * size}).outcome == 'not_sent'
    assert server.effects(path) == 0


def test_a_certificate_alert_after_the_request_was_read_is_unknown(start_upstream, gateway_to, certs, path, token):
    def ask_for_certificate(exchange):
        with contextlib.suppress(OSError):
            exchange.sock.verify_client_post_handshake()
            exchange.sock.do_handshake()
            exchange.sock.recv(1)
        exchange.close()
    context = certs.server()
    context.verify_mode, context.post_handshake_auth, context.num_tickets = ssl.CERT_REQUIRED, True, 0
    server = start_upstream(context)
    server.plan(path, behaviour(ask_for_certificate))
    assert gateway_to(server.url).post(path, token).outcome == 'unknown'
    assert server.effects(path) == 1


def test_ca_file_replaces_the_system_roots(start_upstream, start_gate, caller, certs, tmp_path, path, token):
    # The server's certificate names a system root as its issuer. The error shows whether that root was consulted.
    issuer, leaf, extensions = tmp_path / 'issuer.pem', tmp_path / 'leaf.pem', tmp_path / 'leaf.cnf'
    extensions.write_text('authorityKeyIdentifier = none')
    openssl('req', '-x509', '-key', certs.other_key, '-out', issuer,
            '-subj', '/C=US/O=Internet Security Research Group/CN=ISRG Root X2')
    openssl('x509', '-req', '-in', certs.directory / 'localhost.csr', '-CA', issuer, '-CAkey', certs.other_key,
            '-extfile', extensions, '-out', leaf)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(leaf, certs.key)
    server = start_upstream(context)
    assert re.search('signature failure|EVP lib', caller.call(server.url, {}, wait=0)['reason'])
    assert 'local issuer' in caller.call(server.url, {}, wait=0, more=['--cacert', certs.ca])['reason']
    gate = start_gate(config=config({'url': server.url, 'ca_file': certs.ca}))
    assert gate.post(path, token).outcome == 'not_sent'
    assert 'local issuer' in gate.wait_log('upstream_error')
    assert server.effects() == 0


def test_a_mismatched_client_key_stops_start_up(start_gate, certs):
    gate = start_gate(launch_only=True, config=config(
        {'url': 'https://127.0.0.1:1', 'client_certificate': certs.certificate, 'client_key': certs.other_key}))
    assert gate.process.wait(30) != 0
    eventually(lambda: str(certs.other_key) in ''.join(gate.log))


@pytest.mark.every_case
@pytest.mark.parametrize('scheme', ['http', 'https'])
def test_requests_go_through_the_proxy(start_upstream, gateway_to, proxy, certs, path, token, scheme):
    server = start_upstream(certs.server() if scheme == 'https' else None)
    gate = gateway_to(server.url, proxy=f'http://user:proxy-password@{proxy.address}', idle_timeout='1m',
                      env={'no_proxy': '*'})
    assert [gate.post(path, f'{token}-{n}').status for n in range(2)] == [201, 201]
    [head] = proxy.heads
    assert base64.b64encode(b'user:proxy-password').decode() in head and token not in head
    assert server.last(path).get('Proxy-Authorization') is None
    server.plan(path, drop())
    assert gate.post(path, token).outcome == 'unknown'
    assert server.effects(path) == 3


@pytest.mark.parametrize('status', [403, 407, 502])
def test_a_refused_tunnel_means_not_sent(gateway_to, upstream, proxy, path, token, status):
    gate = gateway_to(upstream.url, proxy=f'http://{proxy.address}')
    proxy.status = status
    refused = gate.post(path, token)
    assert refused.outcome == 'not_sent' and b'proxy refused' in refused.body
    proxy.status = 200
    assert gate.post(path, token).outcome == 'created'
    assert upstream.effects(path) == 1


def test_call_takes_the_proxy_as_a_short_option(caller, start_upstream, proxy, certs, path):
    server = start_upstream(certs.server())
    assert caller.call(server.url + path, {}, more=['-x', proxy.address, '--cacert', certs.ca]).status == 0
    assert (len(proxy.heads), server.effects(path)) == (1, 1)
