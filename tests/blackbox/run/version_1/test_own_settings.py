"""Clients with their own TLS settings or address. The tests speak to the listener as a start-up hook does."""
import contextlib
import http.client
import socket
import ssl
from collections.abc import Iterator

import pytest

from harness.certs import Certificates
from harness.run import Run, Shell, read_head
from harness.upstream import Upstream, drop

HOST = ('--host', 'localhost')
OWN_ROOTS, OWN_CERTIFICATE = b'\x01', b'\x02'
OTHER = '127.0.0.2'
DIRECT = 'connected directly'


def connect(run: Run, authority: str, header: str) -> tuple[socket.socket, int]:
    sock = run.send(f'CONNECT {authority} HTTP/1.1\r\nProxy-Authorization: {run.authorization}\r\n'
                    f'{header}\r\n\r\n'.encode())
    return sock, int(read_head(sock).split()[1])


def client(run: Run, certs: Certificates) -> ssl.SSLContext:
    context = run.context()
    context.load_verify_locations(certs.ca)
    return context


def post(run: Run, port: int, context: ssl.SSLContext, own: bytes = b'', address: str = '', name: str = 'localhost',
         request: str = 'POST /x') -> int:
    """Returns the status, or 0 if the connection failed."""
    sock, _ = connect(run, f'{name}:{port}', f'Counterfoil-Address: {address}')
    with sock, contextlib.closing(http.client.HTTPConnection(name, port)) as connection:
        try:
            sock.sendall(own)
            connection.sock = context.wrap_socket(sock, server_hostname=name)
            method, path = request.split()
            connection.request(method, path)
            response = connection.getresponse()
            response.read()
            return response.status
        except OSError:
            return 0


def report(run: Run) -> str:
    run.end()
    return '\n'.join(run.report)


@pytest.fixture
def other(api: Upstream, certs: Certificates) -> Iterator[Upstream]:
    """Has the name and port of `api`, at another address."""
    server = Upstream(tls=certs.server(), listening=False)
    server.listener.close()
    server.listener = socket.create_server((OTHER, api.port))
    server.listen()
    yield server
    server.stop()


def test_verifiable_server_is_checked_once_and_stays_protected(shell: Shell, api: Upstream,
                                                               certs: Certificates) -> None:
    run = shell.open(*HOST)
    context = client(run, certs)
    assert [post(run, api.port, context, own) for own in (OWN_ROOTS, OWN_CERTIFICATE)] == [201, 201]
    assert api.connections == 2
    api.plan('/x', drop())
    assert post(run, api.port, context, OWN_ROOTS) == 504
    api.tls, context.check_hostname = certs.server(other=True), False
    assert [post(run, api.port, context, OWN_ROOTS, address) for address in ('', '127.0.0.1')] == [409, 409]
    assert api.effects('/x') == 3 and DIRECT not in report(run)


def test_gateway_connects_to_the_clients_address(shell: Shell, api: Upstream, other: Upstream,
                                                 certs: Certificates) -> None:
    run = shell.open(*HOST)
    context = client(run, certs)
    for address, server in (('', api), (OTHER, other), ('127.0.0.1', api), (f'::1,{OTHER}', other), ('', api)):
        mark = server.mark()
        assert post(run, api.port, context, address=address) == 201
        assert post(run, api.port, context, address=address, request='GET /x') == 200
        assert [seen.get('Host') for seen in server.seen(since=mark)] == [f'localhost:{api.port}'] * 2
    other.plan('/x', drop())
    assert [post(run, api.port, context, address=address) for address in (OTHER, '127.0.0.1')] == [504, 409]
    assert DIRECT not in report(run)


def test_profile_host_is_relayed_to_a_foreign_address(shell: Shell, api: Upstream, other: Upstream,
                                                      certs: Certificates) -> None:
    """Its probes would ask the server in DNS. The retry of a lost write is refused instead."""
    run = shell.open(*HOST, '--profile', 'gitea')
    api.plan('/x', drop())
    statuses = [post(run, api.port, client(run, certs), address=address) for address in (OTHER, '127.0.0.1', OTHER)]
    assert statuses == [201, 504, 0] and (api.effects('/x'), other.effects('/x')) == (1, 1)
    assert "chose the server's address" in report(run)
