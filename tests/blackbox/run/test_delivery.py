"""Whether a response over TLS counts as delivered, under `serve` and `run`, and resets that could destroy one."""
import os
import socket
import ssl
import subprocess
import sys

import pytest

from harness.client import build
from harness.rules import ruled
from harness.run import read_all, read_head
from harness.upstream import behaviour
from harness.waiting import WAIT_SECONDS

from .files import CONTENT, protect

VERSIONS = [ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3]
PYTHON = (sys.executable, '-c')
CLIENTS = {
    'curl': ('curl', '-sSf', '-d', 'a'),
    'curl-close': ('curl', '-sSf', '-d', 'a', '-H', 'Connection: close'),
    'curl-close-1.2': ('curl', '-sSf', '-d', 'a', '-H', 'Connection: close', '--tls-max', '1.2'),
    'urllib': (*PYTHON, 'import sys, urllib.request as r; r.urlopen(sys.argv[1], b"a").read()'),
    'urllib-status-only': (*PYTHON, 'import sys, urllib.request as r; r.urlopen(sys.argv[1], b"a")'),
}


class Site:
    """An HTTPS address at which the gateway protects writes by their content."""

    def __init__(self, mode, shell, start_gate, api, plain, certs):
        self.run = None
        if mode == 'run':
            self.run = shell.open(*protect(shell, api, 'POST /{name}'))
            self.upstream, self.port, self.env = api, api.port, self.run.env
        else:
            tls = {'certificate': str(certs.certificate), 'key': str(certs.key)}
            gate = start_gate(plain, ruled(plain, {'write': {'route': 'POST /{name}', 'unique': CONTENT}}, version=2,
                                           accounts={'from': 'credential'}, tls=tls, threads=1))
            self.upstream, self.port = plain, gate.port
            self.env = {'PATH': os.environ['PATH'], 'SSL_CERT_FILE': str(certs.ca), 'CURL_CA_BUNDLE': str(certs.ca)}
        self.authority = f'localhost:{self.port}'

    def context(self, version):
        context = ssl.create_default_context(cafile=self.env['SSL_CERT_FILE'])
        context.maximum_version = version
        context.options &= ~ssl.OP_IGNORE_UNEXPECTED_EOF
        return context

    def post(self, path, context, session=None):
        """Returns a socket that raises an error if the connection ends without a closure alert."""
        raw = (self.run.tunnel(self.authority) if self.run else
               socket.create_connection(('127.0.0.1', self.port), WAIT_SECONDS))
        sock = context.wrap_socket(raw, server_hostname='localhost', suppress_ragged_eofs=False, session=session)
        sock.sendall(build('POST', path, {'Connection': 'close'}, b'a', self.authority))
        return sock


@pytest.fixture(params=['serve', 'run'])
def site(request, shell, start_gate, api, plain, certs):
    return Site(request.param, shell, start_gate, api, plain, certs)


def test_client_that_reads_until_the_close_gets_the_closure_alert(site):
    # Its repeats run, also in a resumed session.
    for version in VERSIONS:
        path, context, session = f'/{version.name}', site.context(version), None
        for _ in range(3):
            with site.post(path, context, session) as sock:
                assert read_head(sock).startswith(b'HTTP/1.1 201')
                session = sock.session
                assert read_all(sock).endswith(b'}')
        assert site.upstream.effects(path) == 3


def test_client_that_shuts_tls_down_gets_the_closure_alert(site):
    site.upstream.default = behaviour(lambda exchange: exchange.answer(201))
    for _ in range(5):
        with site.post('/x', site.context(VERSIONS[-1])) as sock:
            assert read_head(sock).startswith(b'HTTP/1.1 201')
            sock.unwrap()
    assert site.upstream.effects('/x') == 5


@pytest.mark.slow
@pytest.mark.parametrize('repeats', [3, 50])
def test_process_that_reads_and_exits_may_repeat_its_write(site, repeats):
    for name, argv in CLIENTS.items():
        for _ in range(repeats):
            subprocess.run([*argv, f'https://{site.authority}/{name}'], env=site.env,
                           check=True, stdout=subprocess.DEVNULL, timeout=WAIT_SECONDS)
        assert site.upstream.effects(f'/{name}') == repeats


def forward(run, server, length):
    """Starts a plain request to a host that the run does not intercept."""
    return run.send(f'POST {server.url}/x HTTP/1.1\r\nHost: 127.0.0.1:{server.port}\r\n'
                    f'Proxy-Authorization: {run.authorization}\r\nContent-Length: {length}\r\n\r\n'.encode())


def respond_and_reset(has_length, at_head=False):
    def act(exchange):
        exchange.answer(413, (), b'too large', length=has_length)
        exchange.reset()
    return behaviour(act, at_head=at_head)


def test_relay_passes_a_reset_on_only_if_the_response_may_be_cut(shell, plain):
    run = shell.open('--host', 'localhost')
    plain.plan('/x', respond_and_reset(has_length=True), respond_and_reset(has_length=False))
    assert read_all(forward(run, plain, 0)).endswith(b'too large')
    with pytest.raises(ConnectionResetError):
        read_all(forward(run, plain, 0))


def test_relay_delivers_the_early_refusal_of_an_upload(shell, plain):
    # The client reads only after it has sent its whole body.
    run, body = shell.open('--host', 'localhost'), bytes(32 << 20)
    plain.plan('/x', respond_and_reset(has_length=True, at_head=True))
    sock = forward(run, plain, len(body))
    sock.sendall(body)
    assert read_all(sock).endswith(b'too large')
