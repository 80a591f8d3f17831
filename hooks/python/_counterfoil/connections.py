"""Sends connections to the named hosts through the run's listener."""
from __future__ import annotations

from .elsewhere import watch_sends
from .hosts import Address, LOOPBACK, authority, find_run, is_named, name_of, report_contact, runs
from .leftover import stand_in_for_listener
from .patching import put
from .sockets import HEAD_MAX, asyncio_selector, connect_locally, read_head, refusal, replace

TYPE_CHECKING = False
if TYPE_CHECKING:
    from socket import socket as Socket
    from typing import Any

NOWHERE = '255.255.255.255'  # for a named host that does not resolve here; a direct connection fails at once
WEB_PORTS = (80, 443)
asked: Any = {}  # the host that uvloop was given for a socket


def remember(address: Any, name: str) -> Any:
    if not is_named(name) and not is_named(address):
        return address
    address = Address(address)
    address.name = name
    return address


def patch_resolver(socket: Any) -> None:
    resolve, resolve_one = socket.getaddrinfo, socket.gethostbyname

    def getaddrinfo(host: Any, port: Any, family: int = 0, type: int = 0, proto: int = 0, flags: int = 0) -> Any:
        name = name_of(host)
        number = int(port) if isinstance(port, (int, str)) and str(port).isdecimal() else 0
        is_client = type in (0, socket.SOCK_STREAM) and not flags & (socket.AI_PASSIVE | socket.AI_NUMERICHOST)
        run = find_run(name, number) if is_client and number else None
        if is_client and name and number and not run:
            report_contact(name, number)
        try:
            found = resolve(host, port, family, type, proto, flags)
        except socket.gaierror:
            if not run or family not in (0, socket.AF_INET):
                raise
            found = [(socket.AF_INET, socket.SOCK_STREAM, socket.IPPROTO_TCP, '', (NOWHERE, number))]
        return [each[:4] + ((remember(each[4][0], name),) + each[4][1:],) for each in found]

    put(socket, 'getaddrinfo', getaddrinfo)
    put(socket, 'gethostbyname', lambda host: remember(resolve_one(host), name_of(host)))


def resolves(host: Any) -> bool:
    import _socket
    try:
        return bool(_socket.getaddrinfo(host, None)[0][4][0] != NOWHERE)
    except OSError:
        return False


def tunnel(sock: Socket, name: str, port: int) -> bool:
    """False without a live run. It blocks even a non-blocking socket: the listener responds without the upstream."""
    import binascii
    run = find_run(name, port)

    def prepare(new: Any) -> bool:
        assert run
        connect_locally(new, run.port)
        if not run.is_live():  # then the port may be another program's
            return False
        credentials = binascii.b2a_base64(b'counterfoil:' + run.secret.encode(), newline=False)
        new.sendall(b'CONNECT %s HTTP/1.1\r\nProxy-Authorization: Basic %s\r\n\r\n'
                    % (authority(name, port).encode(), credentials))
        status = read_head(new).partition(b'\r\n')[0]
        if not status.startswith(b'HTTP/1.1 200 '):
            raise refusal(status.decode('latin-1'))
        return True

    return run is not None and replace(sock, prepare)


def divert(sock: Any, address: Any, is_tls: bool = False) -> bool:
    """True if the socket is now connected. Otherwise the caller connects it directly."""
    import _socket
    if not (sock.family in (_socket.AF_INET, _socket.AF_INET6) and sock.type == _socket.SOCK_STREAM
            and isinstance(address, tuple) and len(address) > 1 and isinstance(address[1], int)):
        return False
    decide(sock, False)  # an earlier attempt on this socket failed
    host, port = asked.pop(sock, address[0]) if asked else address[0], address[1]
    name = name_of(host)
    owners = [run for run in runs if run.port == port and host == LOOPBACK]
    if owners:
        return not any(run.is_live() for run in owners) and stand_in_for_listener(sock)
    run = find_run(name, port)
    if not run:
        return False
    if is_tls or port in WEB_PORTS or (name, port) in run.hosts or not resolves(host):
        return tunnel(sock, name, port)
    defer(sock, name, port)
    return False


def defer(sock: Any, name: str, port: int) -> None:
    """Every port of this host is named, and this one may carry SSH or SQL. The first bytes sent decide."""
    plain = type(sock)

    def sender(method: str) -> Any:
        def send(self: Any, data: Any, *more: Any) -> Any:
            pieces = list(data) if method == 'sendmsg' else [data]
            start = b''.join(bytes(memoryview(piece)[:HEAD_MAX]) for piece in pieces[:4])
            words = start.partition(b'\r\n')[0].split(b' ')
            is_http = len(words) == 3 and words[1].startswith(b'/') and words[2].startswith(b'HTTP/1.')
            # Another event loop than asyncio's would keep waiting on the old connection.
            can_replace = self.gettimeout() != 0 or bool(asyncio_selector())
            decide(self, can_replace and (is_http or start.startswith(b'\x16\x03')))
            return getattr(self, method)(pieces if method == 'sendmsg' else data, *more)
        return send

    members = {method: sender(method) for method in ('send', 'sendall', 'sendmsg')}
    members.update(__slots__=(), __module__=plain.__module__, _counterfoil_deferred=(plain, name, port))
    sock.__class__ = type(plain.__name__, (plain,), members)


def decide(sock: Any, is_http: bool) -> None:
    if hasattr(type(sock), '_counterfoil_deferred'):
        plain, name, port = sock._counterfoil_deferred
        if is_http:
            sock.getpeername()  # fails if the direct connection did
            tunnel(sock, name, port)
        sock.__class__ = plain


def patch_socket(socket: Any) -> None:
    direct, direct_ex = socket.socket.connect, socket.socket.connect_ex

    def is_diverted(sock: Any, address: Any) -> bool:
        return divert(sock, address, is_tls=getattr(sock, '_sslobj', None) is not None)

    def connect(self: Any, address: Any) -> None:
        if not is_diverted(self, address):
            direct(self, address)

    def connect_ex(self: Any, address: Any) -> Any:
        import errno
        try:
            if is_diverted(self, address):
                return 0
        except OSError as error:
            return error.errno or errno.EAGAIN
        return direct_ex(self, address)

    put(socket.socket, 'connect', connect)
    put(socket.socket, 'connect_ex', connect_ex)
    watch_sends(socket.socket, 'send', 'sendall', 'sendmsg', 'sendfile')
    patch_resolver(socket)
