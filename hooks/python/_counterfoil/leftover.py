"""Serves a client that kept an ended run's proxy URL."""
from __future__ import annotations

import os

from .hosts import LOOPBACK
from .sockets import HEAD_MAX, TUNNEL_SECONDS, connect_locally, read_head, refusal, replace
from .variables import PROXIES, restore_variables

TYPE_CHECKING = False
if TYPE_CHECKING:
    from socket import socket as Socket
    from typing import Any


def stand_in_for_listener(sock: Socket) -> bool:
    """The client kept an ended run's proxy URL, whose port may now be another program's. A thread serves it."""
    import _thread
    import socket
    restore_variables()
    if any(map(os.environ.get, PROXIES)):
        raise refusal('the run has ended; create the client again, so that it uses your own proxy')

    def prepare(new: Any) -> bool:
        with socket.create_server((LOOPBACK, 0)) as server:
            server.settimeout(TUNNEL_SECONDS)
            connect_locally(new, server.getsockname()[1])
            client, peer = server.accept()
        if peer != (LOOPBACK, new.getsockname()[1]):
            client.close()
            raise refusal('another program took the connection')
        _thread.start_new_thread(serve_as_proxy, (client,))
        return True

    return replace(sock, prepare)


def serve_as_proxy(client: Socket) -> None:
    import _thread
    import contextlib
    import socket
    import urllib.parse
    with client, contextlib.suppress(Exception):
        client.settimeout(None)
        head, _, body = read_head(client).partition(b'\r\n\r\n')
        lines = head.split(b'\r\n')
        method, target, version = lines[0].split(b' ')
        url = urllib.parse.urlsplit(b'//' + target if method == b'CONNECT' else target)
        with socket.create_connection(((url.hostname or b'').decode(), url.port or 80)) as server:
            server.settimeout(None)
            if method == b'CONNECT':
                client.sendall(b'HTTP/1.1 200 Connection established\r\n\r\n')
            else:  # one request only, because the next may be for another host
                lines[0] = b' '.join((method, (url.path or b'/') + (url.query and b'?' + url.query), version))
                kept = [line for line in lines if not line.lower().startswith((b'proxy-', b'connection:'))]
                server.sendall(b'\r\n'.join(kept) + b'\r\nConnection: close\r\n\r\n')
            server.sendall(body)
            _thread.start_new_thread(copy, (client, server))
            copy(server, client)


def copy(source: Socket, destination: Socket) -> None:
    import contextlib
    import socket
    with contextlib.suppress(OSError):
        for data in iter(lambda: source.recv(HEAD_MAX), b''):
            destination.sendall(data)
    with contextlib.suppress(OSError):
        destination.shutdown(socket.SHUT_RDWR)
