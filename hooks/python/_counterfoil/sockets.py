"""Moves a program's socket to another connection."""
from __future__ import annotations

import os
import sys

from .hosts import LOOPBACK

TYPE_CHECKING = False
if TYPE_CHECKING:
    from socket import socket as Socket
    from typing import Any, Callable

TUNNEL_SECONDS = 30
HEAD_MAX = 65536


def read_head(sock: Any) -> bytes:
    """Reads at least an HTTP head."""
    data = b''
    while b'\r\n\r\n' not in data:
        piece = sock.recv(HEAD_MAX - len(data))
        if not piece:
            raise refusal('the connection ended before its headers')
        data += piece
    return data


def refusal(why: str) -> OSError:
    import errno
    return OSError(errno.ECONNREFUSED, 'counterfoil run: ' + why)


def connect_locally(sock: Any, port: int) -> None:
    import _socket
    if sock.family == _socket.AF_INET6:
        sock.setsockopt(_socket.IPPROTO_IPV6, _socket.IPV6_V6ONLY, 0)
    sock.setsockopt(_socket.IPPROTO_TCP, _socket.TCP_NODELAY, 1)
    sock.connect(('::ffff:' + LOOPBACK if sock.family == _socket.AF_INET6 else LOOPBACK, port))


def replace(sock: Socket, prepare: Callable[[Any], bool]) -> bool:
    """Gives the socket's descriptor a new connection, unless `prepare` fails to make one."""
    import _socket
    new, fd = _socket.socket(sock.family), sock.fileno()
    try:
        new.settimeout(sock.gettimeout() or TUNNEL_SECONDS)
        if not prepare(new):
            return False
        os.set_blocking(new.fileno(), os.get_blocking(fd))
        selector = asyncio_selector()
        key = selector.unregister(fd) if selector and fd in selector.get_map() else None
        os.dup2(new.fileno(), fd, os.get_inheritable(fd))
        if key:  # epoll forgets a descriptor that is replaced
            selector.register(key.fileobj, key.events, key.data)
        return True
    finally:
        new.close()


def asyncio_selector() -> Any:
    running_loop = getattr(sys.modules.get('asyncio'), '_get_running_loop', None)
    return running_loop and getattr(running_loop(), '_selector', None)
