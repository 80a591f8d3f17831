"""Finds out which HTTP client is connecting a socket, and for which host.

The address alone does not tell if the client has a resolver of its own or a proxy, or the port is an unusual one.
"""
from __future__ import annotations

import sys

from .hosts import authority, find_run, is_address, is_named, name_of, split_authority
from .patching import before, put
from .variables import patch_urllib

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Any, Callable, Iterator

FRAMES_MAX = 20
PYSOCKS_HTTP = 3
HTTP_PACKAGES = ('http', 'urllib', 'tornado', 'twisted')  # parts of their names
SOCKS = b'SOCKS'  # in place of a request line
current: Any = None  # a ContextVar, because asynchronous clients connect in further tasks


class Origin:
    """The server that a request is for. `line` starts the client's request to its proxy, if it has one."""

    def __init__(self, host: Any, port: int, tls_name: Any = None, line: bytes = b'') -> None:
        self.name, self.port, self.line = name_of(host), port, line
        self.addresses: list[str] = []  # all that the client would try, if known
        self.is_by_address = is_address(self.name) and not is_named(self.name) and is_named(name_of(tls_name))
        if self.is_by_address:
            self.name = name_of(tls_name)


def tunnelled(host: Any, port: int) -> Origin:
    return Origin(host, port, line=b'CONNECT %s HTTP/1.1' % authority(name_of(host), port).encode())


def read_proxy_request(data: bytes) -> Origin | None:
    line = data.partition(b'\r\n')[0]
    words = line.decode('latin-1').split(' ')
    if len(words) == 3 and words[0] == 'CONNECT':
        return Origin(*split_authority(words[1], 443), line=line)
    if len(words) == 3 and words[1].startswith('http://'):
        return Origin(*split_authority(words[1].split('/')[2].partition('?')[0], 80), line=line)
    return None


def callers() -> Iterator[tuple[str, Any]]:
    """The nearest frames outside the hook, with the names of their modules."""
    frame: Any = sys._getframe(1)
    for _ in range(FRAMES_MAX):
        frame = frame and frame.f_back
        if frame and not frame.f_code.co_filename.startswith('<_counterfoil'):
            yield str(frame.f_globals.get('__name__')), frame


def find_origin() -> Origin | None:
    try:
        return origin_on_stack() or current and next(iter(current.get(())), None)
    except Exception:  # an unknown version
        return None


def origin_on_stack() -> Origin | None:
    """Of http.client, and of its subclasses and copies, such as those of urllib3, botocore, httplib2 and eventlet."""
    found: Any = None
    proxy_type = None  # of PySocks, which httplib2 uses for any proxy
    for module, frame in callers():
        if module.startswith('httpcore'):
            break
        if frame.f_code.co_name in ('connect', '_new_conn', '_send_output'):
            owner = frame.f_locals.get('self')
            if type(owner).__name__ == 'socksocket':
                proxy_type = (getattr(owner, 'proxy', None) or owner._socksocket__proxy)[0]
            elif found is None and hasattr(owner, 'putrequest'):
                found = owner
            elif found is not None and owner is found and not found._tunnel_host:
                forwarded = read_proxy_request(frame.f_locals.get('msg') or b'')
                if forwarded:
                    return forwarded
    if found is None:
        return None
    if found._tunnel_host:
        return tunnelled(found._tunnel_host.strip('[]'), found._tunnel_port)
    if proxy_type:
        is_http = proxy_type >= PYSOCKS_HTTP
        return tunnelled(found.host, found.port) if is_http else Origin(found.host, found.port, line=SOCKS)
    if getattr(found, 'proxy', None):
        return None
    return Origin(found.host, found.port, getattr(found, 'server_hostname', None))


def is_port_check(sock: Any) -> bool:
    """Whether the program itself connects this socket, not a library that may speak HTTP."""
    if sock.gettimeout() == 0 and all(module != 'asyncio.streams' for module, _ in callers()):
        return False
    return not is_http_library()


def is_http_library() -> bool:
    packages = (module.partition('.')[0] for module, _ in callers())
    caller = next((package for package in packages if package not in ('socket', 'asyncio')), '')
    return any(word in caller for word in HTTP_PACKAGES)


def follow(owner: Any, method: str, describe: Callable[[Any, Any], Origin], is_async: bool) -> None:
    """Makes the origin of the method's request known while it runs. Tasks that it starts may last longer."""
    import contextlib
    import contextvars
    global current
    current, original = current or contextvars.ContextVar('counterfoil'), getattr(owner, method)

    @contextlib.contextmanager
    def following(client: Any, request: Any) -> Iterator[None]:
        cell = []
        with contextlib.suppress(Exception):
            cell.append(describe(client, request))
        token = current.set(cell)
        try:
            yield
        finally:
            cell.clear()
            with contextlib.suppress(ValueError):  # an abandoned coroutine ends in another context
                current.reset(token)

    def call(self: Any, request: Any, *more: Any, **named: Any) -> Any:
        with following(self, request):
            return original(self, request, *more, **named)

    async def call_async(self: Any, request: Any, *more: Any, **named: Any) -> Any:
        with following(self, request):
            return await original(self, request, *more, **named)

    put(owner, method, call_async if is_async else call)


def patch_urlopen(module: Any) -> None:
    """The gateway resets the connection if a named host is down. For such a host, programs catch URLError."""
    original = module.AbstractHTTPHandler.do_open

    def do_open(self: Any, http_class: Any, req: Any, **named: Any) -> Any:
        try:
            return original(self, http_class, req, **named)
        except ConnectionResetError as error:
            url = module.urlsplit(req.full_url)
            port = url.port or (443 if url.scheme == 'https' else 80)
            if not find_run(name_of(url.hostname), port, True):
                raise
            if error.errno:
                raise module.URLError(error)
            if url.scheme != 'https':
                raise
            # Some versions of ssl report a reset as an ordinary close, so the handlers of both must match.
            both = type('URLError', (module.URLError, type(error)), {'__module__': 'urllib.error'})
            raise both(error)

    patch_urllib(module)
    put(module.AbstractHTTPHandler, 'do_open', do_open)


def patch_httpcore(httpcore: Any) -> None:
    def describe(pool: Any, request: Any) -> Origin:
        server = request.url.origin
        if not (getattr(pool, '_proxy_url', None) or getattr(pool, '_proxy', None)):
            return Origin(server.host, server.port, request.extensions.get('sni_hostname'))
        if 'SOCKS' in type(pool).__name__:
            return Origin(server.host, server.port, line=SOCKS)
        if server.scheme != b'http':
            return tunnelled(server.host, server.port)
        return Origin(server.host, server.port, line=b'%s %s HTTP/1.1' % (request.method, bytes(request.url)))

    follow(httpcore.ConnectionPool, 'handle_request', describe, False)
    follow(httpcore.AsyncConnectionPool, 'handle_async_request', describe, True)


def patch_aiohttp(module: Any) -> None:
    def describe(_: Any, request: Any) -> Origin:
        host, port = request.url.raw_host, request.url.port
        if not request.proxy:
            return Origin(host, port, getattr(request, 'server_hostname', None))
        if request.is_ssl():
            return tunnelled(host, port)
        return Origin(host, port, line=('%s %s HTTP/%d.%d' % (request.method, request.url, *request.version)).encode())

    def keep_addresses(*_: Any, addr_infos: Any = (), **__: Any) -> None:
        for origin in current.get(()):
            origin.addresses = [each[4][0] for each in addr_infos]

    follow(module.TCPConnector, '_create_connection', describe, True)
    before(module.TCPConnector, '_wrap_create_connection', keep_addresses)
