"""Clients with their own TLS settings or address. The tests speak to the listener as a start-up hook does."""
import contextlib
import http.client
import socket
import ssl
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import pytest

from harness.certs import Certificates
from harness.run import Run, Shell, UserProxy, read_head
from harness.upstream import Upstream, drop
from harness.waiting import WAIT_SECONDS

from .files import KEYED

SETTINGS = KEYED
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
         request: str = 'POST /x', key: str = '') -> int:
    """Returns the status, or 0 if the connection failed."""
    sock, _ = connect(run, f'{name}:{port}', f'Counterfoil-Address: {address}')
    with sock, contextlib.closing(http.client.HTTPConnection(name, port)) as connection:
        try:
            sock.sendall(own)
            connection.sock = context.wrap_socket(sock, server_hostname=name)
            method, path = request.split()
            connection.request(method, path, headers={'Idempotency-Key': key} if key else {})
            response = connection.getresponse()
            response.read()
            return response.status
        except OSError:
            return 0


def report(run: Run) -> str:
    run.end()
    return '\n'.join(run.report)


@pytest.fixture
def untrusting(shell: Shell, certs: Certificates) -> Shell:
    """Its runs do not trust the test CA."""
    shell.variables['SSL_CERT_FILE'] = str(certs.other_certificate)
    return shell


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
    assert post(run, api.port, context, OWN_ROOTS, key='k') == 504
    api.tls, context.check_hostname = certs.server(other=True), False
    assert [post(run, api.port, context, OWN_ROOTS, address, key='k') for address in ('', '127.0.0.1')] == [503, 503]
    assert api.effects('/x') == 3 and DIRECT not in report(run)


@pytest.mark.parametrize('version', [ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3])
def test_private_ca_is_relayed_and_reported_if_used(untrusting: Shell, api: Upstream, certs: Certificates,
                                                    user_proxy: UserProxy, version: ssl.TLSVersion) -> None:
    api.tls.maximum_version = version
    run = untrusting.open(*HOST, '--host', '127.0.0.1', '--profile', 'gitea=localhost',
                          env={'HTTPS_PROXY': user_proxy.url})
    context = client(run, certs)
    assert post(run, api.port, run.context(), OWN_ROOTS, name='127.0.0.1') == 0
    spare = run.tunnel(f'127.0.0.1:{api.port}')
    spare.sendall(OWN_ROOTS)
    context.wrap_socket(spare, server_hostname='127.0.0.1').close()
    assert post(run, api.port, context, OWN_ROOTS) == 201
    assert len(user_proxy.heads) == api.connections
    assert post(run, api.port, context) != 201 and api.effects('/x') == 1
    [line] = [line for line in report(run).splitlines() if DIRECT in line]
    assert line.startswith(f'localhost:{api.port}') and 'SSL_CERT_FILE' in line


def test_check_keeps_its_roots_during_a_reload(untrusting: Shell, api: Upstream, certs: Certificates,
                                               user_proxy: UserProxy, clock: Any,
                                               monkeypatch: pytest.MonkeyPatch) -> None:
    """A connection to a new port reloads the settings while the proxy holds up the check."""
    entered, reloaded = threading.Event(), threading.Event()

    def hold(*_: Any) -> bool:
        entered.set()
        return reloaded.wait(WAIT_SECONDS)

    monkeypatch.setattr(user_proxy, 'verify_request', hold)
    untrusting.use(clock)
    run = untrusting.open(*HOST, env={'HTTPS_PROXY': user_proxy.url})
    with ThreadPoolExecutor() as pool:
        status = pool.submit(post, run, api.port, client(run, certs), OWN_ROOTS)
        assert entered.wait(WAIT_SECONDS)
        with clock.paused():
            connect(run, f'localhost:{user_proxy.server_address[1]}', 'Counterfoil-Check: direct')[0].close()
        reloaded.set()
        assert status.result() == 201


def test_failed_check_is_no_reason_to_go_direct(shell: Shell, api: Upstream, certs: Certificates) -> None:
    run = shell.open(*HOST)
    api.on_connect('reset')
    assert post(run, api.port, client(run, certs), OWN_ROOTS, key='k') == 201 and api.last('/x').get('Via')


@pytest.mark.parametrize('version', [ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3])
def test_client_certificate_reaches_the_server(shell: Shell, api: Upstream, certs: Certificates,
                                               version: ssl.TLSVersion) -> None:
    api.tls.load_verify_locations(certs.ca)
    api.tls.verify_mode, api.tls.maximum_version = ssl.CERT_REQUIRED, version
    run = shell.open(*HOST)
    context = client(run, certs)
    context.load_cert_chain(certs.certificate, certs.key)
    assert post(run, api.port, context, OWN_CERTIFICATE) == 201
    assert 'because it has a client certificate' in report(run)


@pytest.mark.every_case
@pytest.mark.parametrize(('settings', 'upstream'), [
    ({'actions': {'pay': {'upstream': 'api', 'route': 'POST /pay'}}}, {}),
    ({'undeclared': 'deny'}, {'profile': 'gitea'}),
    ({}, {'credential': {'secret': 'token', 'allow_unauthenticated': True}, 'accounts': 'all'}),
], ids=['action', 'deny', 'credential'])
def test_host_with_rules_fails_closed(untrusting: Shell, api: Upstream, other: Upstream, certs: Certificates,
                                      settings: dict[str, Any], upstream: dict[str, Any]) -> None:
    upstreams = {'api': {'url': api.url + '/v1', 'hosts': ['localhost'], **upstream}}
    run = untrusting.open(*untrusting.declare(upstreams=upstreams, **{**SETTINGS, **settings}))
    post(run, api.port, client(run, certs), OWN_ROOTS)
    assert post(run, api.port, client(run, certs), OWN_ROOTS, OTHER) == 0
    assert not api.seen() and not other.connections
    text = report(run)
    assert 'chose another address' in text and DIRECT not in text


def test_limited_api_key_fails_closed(untrusting: Shell, api: Upstream, certs: Certificates) -> None:
    file = untrusting.declare(accounts={'from': 'key'}, upstreams={'git': {'url': api.url, 'profile': 'gitea'}})
    untrusting.open(*file)
    for limits, status in ((('--actions', 'git.*'), 403), ((), 201)):
        key = untrusting.ask('key', 'create', '--account', 'team', '--agent', 'bot', *limits)['key']
        run = untrusting.open(*file, env={'COUNTERFOIL_KEY': key})
        assert post(run, api.port, client(run, certs), OWN_ROOTS) == status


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
    assert [post(run, api.port, context, address=address, key='k') for address in (OTHER, '127.0.0.1')] == [504, 503]
    assert DIRECT not in report(run)


def test_name_is_verified_but_not_resolved(shell: Shell, api: Upstream, other: Upstream, certs: Certificates) -> None:
    other.tls = certs.server(other=True)
    run = shell.open('--host', 'elsewhere.test')
    assert post(run, api.port, run.context(), address=OTHER, name='elsewhere.test') == 201
    assert post(run, api.port, run.context(), address='127.0.0.1', name='elsewhere.test') != 201 and not api.seen()


def test_profile_host_is_relayed_to_a_foreign_address(shell: Shell, api: Upstream, other: Upstream,
                                                      certs: Certificates) -> None:
    """Its probes would ask the server in DNS. The retry of a lost write is refused instead."""
    run = shell.open(*HOST, '--profile', 'gitea')
    api.plan('/x', drop())
    statuses = [post(run, api.port, client(run, certs), address=address, key='k')
                for address in (OTHER, '127.0.0.1', OTHER)]
    assert statuses == [201, 504, 0] and (api.effects('/x'), other.effects('/x')) == (1, 1)
    assert "chose the server's address" in report(run)


@pytest.mark.slow
def test_nested_run_passes_the_client_on(untrusting: Shell, api: Upstream, other: Upstream,
                                         certs: Certificates) -> None:
    outer = untrusting.open(*HOST)
    inner = untrusting.open(*HOST, env=outer.env)
    assert post(inner, api.port, client(inner, certs), OWN_ROOTS, OTHER) == 201 and other.effects('/x') == 1
    assert DIRECT in report(inner) and DIRECT in report(outer)


def test_port_check_and_address_follow_the_configured_url(shell: Shell) -> None:
    def status(header: str) -> int:
        sock, found = connect(run, 'alias.test:443', header)
        sock.close()
        return found

    server = Upstream(listening=False)
    try:
        run = shell.open(*shell.declare(upstreams={'api': {'url': server.url, 'hosts': ['alias.test']}}))
        assert status('Counterfoil-Check: reachable') == 502
        server.listen()
        assert status('Counterfoil-Check: reachable') == 200
        assert status('Counterfoil-Address: 127.0.0.1,') == 400
        assert post(run, 443, run.context(), OWN_ROOTS, OTHER, 'alias.test') == 201 and not report(run)
    finally:
        server.stop()
