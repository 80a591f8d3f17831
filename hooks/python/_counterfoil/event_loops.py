"""Covers the event loops and resolvers that bypass the socket module, or run TLS apart from the socket."""
from __future__ import annotations

import sys

from .children import child_environment
from .connections import asked, divert, patch_socket_class, start_tls
from .deferred import decide
from .hosts import is_address, name_of, runs
from .patching import before, put
from .resolvers import is_watched

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Any


def needs_our_resolver(host: Any) -> bool:
    """If an address is named, a name that resolves to it must not be taken for it."""
    return is_watched(name_of(host)) or any(is_address(name) for run in runs for name in run.names)


def patch_aiodns(module: Any) -> None:
    """aiohttp uses aiodns by default if it is installed. One with name servers of its own is left alone."""
    original = module.AsyncResolver.resolve

    def note_settings(self: Any, loop: Any = None, *more: Any, **named: Any) -> None:
        self._counterfoil_is_own = bool(more or named)

    def resolve(self: Any, host: Any, *more: Any, **named: Any) -> Any:
        if needs_our_resolver(host) and not getattr(self, '_counterfoil_is_own', True):
            return module.ThreadedResolver().resolve(host, *more, **named)
        return original(self, host, *more, **named)

    before(module.AsyncResolver, '__init__', note_settings)
    put(module.AsyncResolver, 'resolve', resolve)


def patch_asyncio(sslproto: Any) -> None:
    original = sslproto.SSLProtocol.connection_made

    def connection_made(self: Any, transport: Any) -> None:
        try:
            if not self._server_side:
                start_tls(getattr(transport, '_sock', None), self._sslcontext, self._server_hostname)
        except OSError:  # the loop would only log it
            transport.abort()
        original(self, transport)

    put(sslproto.SSLProtocol, 'connection_made', connection_made)


def patch_anyio(tls: Any) -> None:
    def start(stream: Any, *_: Any, transport_stream: Any = None, _ssl_object: Any = None, **__: Any) -> None:
        if _ssl_object and not _ssl_object.server_side:
            sock = transport_stream.extra(sys.modules['anyio.abc'].SocketAttribute.raw_socket, None)
            start_tls(sock, _ssl_object.context, _ssl_object.server_hostname)

    before(tls.TLSStream, '__init__', start)


def patch_trio(trio: Any) -> None:
    def start(_: Any, transport_stream: Any, ssl_context: Any, **named: Any) -> None:
        if not named.get('server_side'):
            start_tls(getattr(transport_stream, 'socket', None), ssl_context, named.get('server_hostname'), True)

    before(trio.SSLStream, '__init__', start)


def patch_gevent(module: Any) -> None:
    patch_socket_class(module._wrefsocket)


def patch_uvloop(uvloop: Any) -> None:
    import asyncio
    import socket
    resolve, create, plain = uvloop.Loop.getaddrinfo, uvloop.Loop.create_connection, socket.socket
    connect = uvloop.Loop.sock_connect

    def getaddrinfo(self: Any, host: Any, *more: Any, **named: Any) -> Any:
        if needs_our_resolver(host):
            return asyncio.to_thread(socket.getaddrinfo, host, *more, **named)
        return resolve(self, host, *more, **named)

    async def create_connection(self: Any, protocol_factory: Any, host: Any = None, port: Any = None,
                                **named: Any) -> Any:
        context, tls_name = named.get('ssl'), named.get('server_hostname')
        tls_name = host if context and tls_name is None else tls_name
        if host and named.get('sock') is None:
            with plain() as sock:
                if divert(sock, (host, port), tls_name):
                    named.update(sock=plain(fileno=sock.detach()), server_hostname=tls_name)
                    host = port = None
        if context:
            start_tls(named.get('sock'), context, tls_name, True)
        decide(named.get('sock'), b'')
        return await create(self, protocol_factory, host, port, **named)

    async def sock_connect(self: Any, sock: Any, address: Any) -> None:
        if isinstance(address, tuple):  # uvloop resolves it again before it calls sock.connect()
            asked[id(sock)] = address[0]
        try:
            await connect(self, sock, address)
        finally:
            asked.pop(id(sock), None)

    def upgrade(_: Any, transport: Any, protocol: Any, sslcontext: Any, **named: Any) -> None:
        if not named.get('server_side'):
            start_tls(transport.get_extra_info('socket'), sslcontext, named.get('server_hostname'))

    def spawner(original: Any) -> Any:
        def spawn(self: Any, protocol_factory: Any, *command: Any, env: Any = None, **named: Any) -> Any:
            env = None if env is None else child_environment(env, command)
            return original(self, protocol_factory, *command, env=env, **named)
        return spawn

    put(uvloop.Loop, 'getaddrinfo', getaddrinfo)
    put(uvloop.Loop, 'create_connection', create_connection)
    put(uvloop.Loop, 'sock_connect', sock_connect)
    before(uvloop.Loop, 'start_tls', upgrade)
    for name in ('subprocess_exec', 'subprocess_shell'):
        put(uvloop.Loop, name, spawner(getattr(uvloop.Loop, name)))
