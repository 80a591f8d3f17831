"""Whether a response over TLS counts as delivered, under `serve` and `run`, and resets that could destroy one."""
import os
import select
import socket
import ssl

import pytest

from harness.client import build
from harness.rules import ruled
from harness.run import read_all
from harness.upstream import behaviour
from harness.waiting import WAIT_SECONDS, eventually

VERSIONS = [ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3]


class Site:
    """An HTTPS address at which the gateway protects writes without a key."""

    def __init__(self, mode, shell, start_gate, api, plain, certs):
        self.run = None
        if mode == 'run':
            self.run = shell.open('--host', 'localhost')
            self.upstream, self.port, self.env = api, api.port, self.run.env
        else:
            tls = {'certificate': str(certs.certificate), 'key': str(certs.key)}
            gate = start_gate(plain, ruled(plain, {}, without_token='generate', tls=tls, threads=1))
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


def has_unread_response(sock):
    """Session tickets come first, so look for a record of a response's size."""
    with socket.socket(fileno=os.dup(sock.fileno())) as raw:
        return select.select([raw], [], [], 0)[0] and len(raw.recv(65536, socket.MSG_PEEK)) > 4000


def test_unread_response_is_unclear(site):
    # The response has arrived when the client closes, as after a timeout or a kill.
    site.upstream.default = behaviour(lambda exchange: exchange.answer(201, (), b'x' * 4000))
    for version in VERSIONS:
        path, context = f'/{version.name}', site.context(version)
        with site.post(path, context) as sock:
            eventually(lambda: has_unread_response(sock))
        retry = read_all(site.post(path, context))
        assert retry.startswith(b'HTTP/1.1 409') and b'possible-repeat' in retry
        assert site.upstream.effects(path) == 1
