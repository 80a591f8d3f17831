"""In a wrapped MCP server, tells the gateway of bytes that go to other hosts. See src/proxy/server_link.h."""
from __future__ import annotations

import os
import posix  # test tools replace the functions of `os`

from .hosts import LOOPBACK, runs
from .patching import before

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Any

SENT_ELSEWHERE, UNOBSERVABLE = 0, 1


def set_flag(flag: int) -> None:
    """The file is opened each time, because a program may close descriptors that it does not know."""
    for path in {run.flags for run in runs if run.flags}:
        try:
            file = posix.open(path, os.O_WRONLY)
        except OSError:
            continue
        try:
            posix.pwrite(file, b'1', flag)
        except OSError:
            pass
        finally:
            posix.close(file)


def is_elsewhere(peer: Any) -> bool:
    """One end of a socket pair has no name."""
    return bool(peer) and not any(run.flags and peer[:2] in ((LOOPBACK, run.port), ('::ffff:' + LOOPBACK, run.port))
                                  for run in runs)


def note_send(sock: Any, *_: Any, **__: Any) -> None:
    try:
        peer = sock.getpeername()
    except (OSError, AttributeError):
        return
    if is_elsewhere(peer):
        set_flag(SENT_ELSEWHERE)


def watch_sends(owner: Any, *methods: str) -> None:
    for method in methods if any(run.flags for run in runs) else ():
        before(owner, method, note_send)


def note_native_connection(host: Any, port: Any, sock: Any) -> None:
    """An event loop in C sends without the socket module."""
    try:
        peer = sock.getpeername() if sock is not None else (host, port)
    except OSError:
        return
    if is_elsewhere(peer):
        set_flag(UNOBSERVABLE)
