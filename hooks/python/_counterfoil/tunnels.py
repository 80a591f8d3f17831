"""Connects a program's socket to a run's listener, and describes the client to it."""
from __future__ import annotations

import posix  # test tools replace the functions of `os`

from .clients import Origin
from .hosts import Run, authority, find_run, report_contact, runs
from .sockets import TUNNEL_SECONDS, connect_locally, read_head, refusal, replace

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Any, Sequence

OWN_ROOTS, OWN_CERTIFICATE = 1, 2
TUNNELS_MAX = 4096
CHECK_SECONDS = 0.25  # for which a port check may hold up an event loop
before_tls: dict[int, Run] = {}  # the newest tunnels by inode, because a descriptor passes through several objects


def open_listener(new: Any, run: Run, line: bytes, rest: bytes) -> bool:
    import binascii
    run.require_live()
    connect_locally(new, run.port)
    run.require_live()  # otherwise the port may be another program's
    credentials = binascii.b2a_base64(b'counterfoil:' + run.secret.encode(), newline=False)
    new.sendall(b'%s\r\nProxy-Authorization: Basic %s\r\n%s' % (line, credentials, rest))
    if line.startswith(b'CONNECT '):
        expect_tls(new, run)
    return True


def expect_tls(sock: Any, run: Run) -> None:
    for oldest in list(before_tls)[:TUNNELS_MAX // 2] if len(before_tls) >= TUNNELS_MAX else ():
        before_tls.pop(oldest, None)
    before_tls[posix.fstat(sock.fileno()).st_ino] = run


def tunnel(sock: Any, name: str, port: int, addresses: Sequence[str] = (), checks_port: bool = False) -> bool:
    """False if no run names it. It blocks even a non-blocking socket: the listener responds without the upstream."""
    import _socket
    run = find_run(name, port, True)
    fields = 'Counterfoil-Address: %s\r\n' % ','.join(addresses) if addresses else ''
    fields += 'Counterfoil-Check: reachable\r\n' if checks_port else ''

    def prepare(new: Any) -> bool:
        assert run
        open_listener(new, run, b'CONNECT %s HTTP/1.1' % authority(name, port).encode(), fields.encode() + b'\r\n')
        is_hurried = checks_port and sock.gettimeout() == 0
        if is_hurried:
            new.settimeout(CHECK_SECONDS)
        try:
            status = read_head(new).partition(b'\r\n')[0]
        except _socket.timeout:
            if is_hurried:
                return False
            raise
        if not status.startswith(b'HTTP/1.1 200 '):
            raise refusal('' if status.startswith(b'HTTP/1.1 502 ') else status.decode('latin-1'))
        return True

    return run is not None and replace(sock, prepare)


def require_direct(name: str, port: int) -> None:
    """Raises unless every run that names the host lets a client keep an address of its own."""
    import _socket
    line = b'CONNECT %s HTTP/1.1' % authority(name, port).encode()
    for run in runs:
        if run.hosts & {(name, port), (name, 0)}:
            new = _socket.socket()
            try:
                new.settimeout(TUNNEL_SECONDS)
                open_listener(new, run, line, b'Counterfoil-Check: direct\r\n\r\n')
                if not read_head(new).startswith(b'HTTP/1.1 200 '):
                    raise refusal('let the system resolve ' + name)
            finally:
                new.close()


def replace_proxy(sock: Any, origin: Origin) -> bool:
    """Puts the listener in place of the user's proxy. False if the request stays with that proxy.

    The hook sends the request line and the secret ahead of the client, whose own request line then completes a header
    that the listener drops. A plain request always goes there, because the next one on its connection may be for a
    named host.
    """
    run = find_run(origin.name, origin.port, True)
    if not run and origin.line.startswith(b'CONNECT '):
        report_contact(origin.name, origin.port)
        return False
    chosen = run or ([each for each in runs if each.is_live()] or runs)[0]
    return bool(run or chosen.is_live()) and replace(
        sock, lambda new: open_listener(new, chosen, origin.line, b'Proxy-Authorization: '))


def describe_tls(sock: Any, context: Any) -> bool:
    """Call it before the ClientHello. False if the socket is not a tunnel."""
    run = before_tls.pop(posix.fstat(sock.fileno()).st_ino, None)
    context = getattr(context, '_ctx', context)  # of truststore
    settings = getattr(context, '_counterfoil_settings', 0)
    if not getattr(context, 'check_hostname', False):  # also without verification, and for pyOpenSSL's callbacks
        settings |= OWN_ROOTS
    if run and settings:
        posix.write(sock.fileno(), bytes([settings]))
    return run is not None
