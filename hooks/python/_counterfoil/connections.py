"""Sends connections to the named hosts through the run's listener."""
from __future__ import annotations

import os
import sys

from .clients import SOCKS, Origin, find_origin, is_http_library, is_port_check, read_proxy_request, tunnelled
from .deferred import CLIENT_HELLO, decide, defer, is_web
from .hosts import LOOPBACK, WEB_PORTS, Run, find_run, is_address, name_of, report_contact, report_direct, runs
from .patching import put
from .resolvers import look_up, own_addresses, patch_resolver, stands_for
from .sockets import can_replace, is_unused, refusal
from .tunnels import describe_tls, expect_tls, replace_proxy, require_direct, tunnel
from .variables import outranked_ports, users_proxies

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Any

DNS_PORTS = (53, 853)
asked: dict[int, Any] = {}  # the host that uvloop was given, by the socket's id()


def divert(sock: Any, address: Any, tls_name: Any = None) -> bool:
    """True if the socket is now connected. Otherwise the caller connects it directly. `tls_name` None: no TLS yet."""
    import _socket
    if not (sock.family in (_socket.AF_INET, _socket.AF_INET6) and sock.type == _socket.SOCK_STREAM
            and isinstance(address, tuple) and len(address) > 1 and isinstance(address[1], int)):
        return False
    decide(sock, b'')  # an earlier attempt on this socket failed
    host, port, origin = asked.get(id(sock), address[0]), address[1], find_origin()
    for run in runs:
        if (host, port) == (LOOPBACK, run.port):
            note_listener(sock, run, origin)
            return False
    if origin and origin.line == SOCKS:
        return keep_direct(sock, origin, 'proxy')
    if any(port == number and stands_for(host, name) for name, number in users_proxies):
        return divert_from_proxy(sock, origin)
    if origin and origin.line:
        return divert_from_own_proxy(sock, origin, port)
    if origin and origin.port == port:
        return divert_client(sock, host, origin)
    if origin and port not in DNS_PORTS and find_run(origin.name, origin.port, True):
        # Its resolver has changed the port. The gateway accepts that if the Host header has none.
        if not (origin.port in WEB_PORTS and name_of(host) == origin.name and find_run(origin.name, port)):
            require_direct(origin.name, origin.port)
            return keep_direct(sock, origin, 'address')
    return divert_unknown(sock, host, port, tls_name)


def keep_direct(sock: Any, origin: Origin, reason: str) -> bool:
    """Reports the connection once it is used."""
    if can_replace(sock) and origin.line != SOCKS:
        defer(sock, lambda *_: report_direct(origin.name, origin.port, reason))
    else:
        report_direct(origin.name, origin.port, reason)
    return False


def divert_from_own_proxy(sock: Any, origin: Origin, port: int) -> bool:
    """A connection for plain requests may carry one to a named host later."""
    is_tunnel = origin.line.startswith(b'CONNECT ')
    is_outranked = port in outranked_ports('http') or is_tunnel and port in outranked_ports('https')

    def move(connected: Any, start: bytes) -> None:
        request = read_proxy_request(start)
        if request and find_run(request.name, request.port, True):
            if not (is_outranked and replace_proxy(connected, request)):
                report_direct(request.name, request.port, 'proxy')

    if find_run(origin.name, origin.port, True):
        return replace_proxy(sock, origin) if is_outranked else keep_direct(sock, origin, 'proxy')
    if not is_tunnel:
        defer(sock, move, True)
    return False


def note_listener(sock: Any, run: Run, origin: Origin | None) -> None:
    """The client uses the listener as its proxy, which it can only know of beside the user's own."""
    if users_proxies and not run.is_live() and os.path.exists(run.pipe):  # the port may now be another program's
        raise refusal('the run was killed; create the client again, so that it uses your own proxy')
    if origin and origin.line.startswith(b'CONNECT ') and find_run(origin.name, origin.port, True) is run:
        expect_tls(sock, run)


def divert_from_proxy(sock: Any, origin: Origin | None) -> bool:
    def move(connected: Any, start: bytes) -> None:
        request = read_proxy_request(start)
        if request:
            replace_proxy(connected, request)

    is_plain = not origin or not (origin.line.startswith(b'CONNECT ') or find_run(origin.name, origin.port, True))
    if is_plain and not any(run.is_live() for run in runs):  # a later request on it may be for a named host
        defer(sock, move, True)
        return False
    if origin and (origin.line or (origin.name, origin.port) not in users_proxies):
        return replace_proxy(sock, origin if origin.line else tunnelled(origin.name, origin.port))
    defer(sock, move)
    return False


def divert_client(sock: Any, host: Any, origin: Origin) -> bool:
    if not find_run(origin.name, origin.port, True):
        report_contact(origin.name, origin.port)
        return False
    sys.audit('socket.connect', sock, (host, origin.port))  # for network guards
    return tunnel(sock, origin.name, origin.port, own_addresses(host, origin))


def divert_unknown(sock: Any, host: Any, port: int, tls_name: Any) -> bool:
    """If every port of the host is named, this one may carry SSH or SQL. The first bytes sent decide."""
    origin = Origin(host, port, tls_name)
    name, run = origin.name, find_run(origin.name, port)
    if not run:
        if name and is_http_library():
            report_contact(name, port)
        return False
    if tls_name is not None:
        return divert_client(sock, host, origin)
    if port in WEB_PORTS or run.lists(name, port) or not look_up(host):
        sys.audit('socket.connect', sock, (host, port))
        # Without an address, a slow check could not be left to a direct connection, and which proxy applies is unknown.
        checks_port = is_port_check(sock) and (sock.gettimeout() != 0 and not users_proxies or bool(look_up(host)))
        if tunnel(sock, name, port, checks_port=checks_port):
            return True
    # getpeername() fails if the direct connection did.
    defer(sock, lambda connected, start: is_web(start) and connected.getpeername() and tunnel(connected, name, port))
    return False


def start_tls(sock: Any, context: Any, tls_name: Any, is_idle: bool = False) -> None:
    """A client is about to send its ClientHello. `is_idle`: no event loop is waiting on the socket."""
    sock = getattr(sock, '_sock', sock)  # of asyncio, trio and gevent
    try:
        peer = sock.getpeername()
    except (OSError, AttributeError):
        return
    is_movable = is_idle or can_replace(sock)
    decide(sock, CLIENT_HELLO if is_movable else b'')
    if not isinstance(peer, tuple) or describe_tls(sock, context):
        return
    # It may have connected to an address, and name the host only now. The gateway would refuse another host's name.
    name, port = name_of(tls_name), peer[1]
    if not find_run(name, port) or not is_unused(sock):
        return
    client = find_origin()
    is_for_name = not client or is_address(client.name) or (client.name, client.port) == (name, port)
    if is_movable and is_for_name and tunnel(sock, name, port, [peer[0].partition('%')[0]]):
        describe_tls(sock, context)
    elif client and client.name != name or not client and not stands_for(peer[0], name):
        require_direct(name, port)
        report_direct(name, port, 'address')


def patch_socket_class(owner: Any) -> None:
    direct, direct_ex = owner.connect, owner.connect_ex

    def is_diverted(sock: Any, address: Any) -> bool:
        tls = getattr(sock, '_sslobj', None)
        if not divert(sock, address, tls and name_of(tls.server_hostname)):
            return False
        if tls:
            describe_tls(sock, tls.context)
        return True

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

    put(owner, 'connect', connect)
    put(owner, 'connect_ex', connect_ex)


def patch_socket(socket: Any) -> None:
    patch_socket_class(socket.socket)
    patch_resolver(socket)
