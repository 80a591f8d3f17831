"""Tells the addresses that the system gave for a named host from those that a client chose itself."""
from __future__ import annotations

import sys

from .clients import Origin, find_origin
from .hosts import WEB_PORTS, Address, find_run, is_named, name_of, report_contact
from .patching import put
from .variables import users_proxies

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Any

NOWHERE = '255.255.255.255'  # for a named host that does not resolve here; a direct connection fails at once
ADDRESSES_MAX = 8
RESOLVED_MAX = 4096
resolved: set[tuple[str, str]] = set()  # names and addresses, for clients that copy an Address


def is_watched(name: str) -> bool:
    return is_named(name) or any(name == proxy for proxy, _ in users_proxies)


def remember(address: Any, name: str) -> Any:
    if not is_watched(name) and not is_named(address):
        return address
    if len(resolved) < RESOLVED_MAX:
        resolved.add((name, address))
    address = Address(address)
    address.name = name
    return address


def stands_for(host: Any, name: str) -> bool:
    return name_of(host) == name or isinstance(host, str) and (name, host) in resolved


def look_up(host: Any) -> list[str]:
    import _socket
    try:
        found = _socket.getaddrinfo(host, None, 0, _socket.SOCK_STREAM)
    except OSError:
        return []
    return [str(each[4][0]) for each in found if each[4][0] != NOWHERE]


def own_addresses(host: Any, origin: Origin) -> list[str]:
    """Empty unless the client chose `host` itself. It would also have tried the others that its resolver gave."""
    if stands_for(host, origin.name) and not origin.is_by_address:
        return []
    chosen, others, resolve = look_up(host), origin.addresses, sys.modules['socket'].getaddrinfo
    if not others and not origin.is_by_address and getattr(resolve, '__globals__', None) is not globals():
        try:
            others = [each[4][0] for each in resolve(origin.name, origin.port, 0, sys.modules['socket'].SOCK_STREAM)]
        except Exception:
            pass
    if host in others:
        chosen += [address for other in others for address in look_up(other)]
    return list(dict.fromkeys(chosen or [NOWHERE]))[:ADDRESSES_MAX]


def patch_resolver(module: Any) -> None:
    """For `socket`, and for the modules of gevent and eventlet that replace its functions."""
    socket = sys.modules['socket']
    resolve, resolve_one = module.getaddrinfo, module.gethostbyname

    def getaddrinfo(host: Any, port: Any, family: int = 0, type: int = 0, proto: int = 0, flags: int = 0) -> Any:
        name = name_of(host)
        number = int(port) if isinstance(port, (int, str)) and str(port).isdecimal() else 0
        is_client = type in (0, socket.SOCK_STREAM) and not flags & (socket.AI_PASSIVE | socket.AI_NUMERICHOST)
        run = find_run(name, number, is_named(name) and bool(find_origin())) if is_client and number else None
        if is_client and name and number and not run and (name, number) not in users_proxies:
            if number in WEB_PORTS or find_origin():  # any other may be for mail or a database
                report_contact(name, number)
        try:
            found = resolve(host, port, family, type, proto, flags)
        except socket.gaierror:
            if not run or family not in (0, socket.AF_INET):
                raise
            found = [(socket.AF_INET, socket.SOCK_STREAM, socket.IPPROTO_TCP, '', (NOWHERE, number))]
        return [each[:4] + ((remember(each[4][0], name),) + each[4][1:],) for each in found]

    put(module, 'getaddrinfo', getaddrinfo)
    put(module, 'gethostbyname', lambda host: remember(resolve_one(host), name_of(host)))
