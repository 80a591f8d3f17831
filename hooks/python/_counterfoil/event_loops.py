"""Covers uvloop and aiodns, which bypass the socket module."""
from __future__ import annotations

from . import connections
from .connections import decide, divert
from .elsewhere import note_native_connection
from .hosts import is_named, name_of, runs
from .patching import before, put

TYPE_CHECKING = False
if TYPE_CHECKING:
    from socket import socket as Socket
    from typing import Any


def needs_our_resolver(host: Any) -> bool:
    """If an address is named, a name that resolves to it must not be taken for it."""
    return is_named(name_of(host)) or any(
        ':' in name or name.replace('.', '').isdigit() for run in runs for name in run.names)


def patch_aiodns(module: Any) -> None:
    """aiohttp uses aiodns by default if it is installed."""
    original = module.AsyncResolver.resolve

    def resolve(self: Any, host: Any, *more: Any, **named: Any) -> Any:
        if needs_our_resolver(host):
            return module.ThreadedResolver().resolve(host, *more, **named)
        return original(self, host, *more, **named)

    put(module.AsyncResolver, 'resolve', resolve)


def patch_uvloop(uvloop: Any) -> None:
    import asyncio
    import socket
    import weakref
    asked: Any = weakref.WeakKeyDictionary()
    connections.asked = asked
    resolve, create = uvloop.Loop.getaddrinfo, uvloop.Loop.create_connection

    def getaddrinfo(self: Any, host: Any, *more: Any, **named: Any) -> Any:
        if needs_our_resolver(host):
            return asyncio.to_thread(socket.getaddrinfo, host, *more, **named)
        return resolve(self, host, *more, **named)

    def create_connection(self: Any, factory: Any, host: Any = None, port: Any = None, **named: Any) -> Any:
        is_tls = bool(named.get('ssl'))
        decide(named.get('sock'), is_tls)
        if host and named.get('sock') is None:
            with socket.socket() as sock:
                if divert(sock, (host, port), is_tls):
                    if is_tls and named.get('server_hostname') is None:
                        named['server_hostname'] = host
                    return create(self, factory, **dict(named, sock=socket.socket(fileno=sock.detach())))
        note_native_connection(host, port, named.get('sock'))
        return create(self, factory, host, port, **named)

    def keep_host(self: Any, sock: Socket, address: Any) -> None:
        if isinstance(address, tuple):  # uvloop resolves it again before it calls sock.connect()
            asked[sock] = address[0]

    put(uvloop.Loop, 'getaddrinfo', getaddrinfo)
    put(uvloop.Loop, 'create_connection', create_connection)
    before(uvloop.Loop, 'sock_connect', keep_host)
