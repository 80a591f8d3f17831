"""The start-up hook of `counterfoil run` for Python. src/proxy/process/hooks.h describes what it reads.

A socket that connects to a named host gets a tunnel through the run's listener instead, and a TLS context that
verifies such a host also trusts the run's CA. Modules are patched when the program imports them.

Every Python on the machine loads this file, and one that cannot parse it would print an error. So the syntax is also
valid Python 2, with types in comments. Before 3.9, it only loads the user's own sitecustomize.
"""
import os
import posix  # test tools replace the functions of `os`
import sys

MYPY = False
if MYPY:
    from socket import socket as Socket  # noqa: F401
    from typing import Any, Callable, Optional  # noqa: F401

DIRECTORY = os.path.dirname(os.path.abspath(__file__))
DESCRIPTION = os.environ.get('COUNTERFOIL_HOOK', '')
LOOPBACK = '127.0.0.1'
NOWHERE = '255.255.255.255'  # for a named host that does not resolve here; a direct connection fails at once
WEB_PORTS = (80, 443)
# Protocols that start with TLS and are not HTTP: mail, LDAP, DNS, FTP, AMQP, Redis, syslog, IRC, MQTT, Kafka, MongoDB.
OTHER_TLS_PORTS = (465, 993, 995, 636, 853, 990, 5671, 6379, 6380, 6514, 6697, 8883, 9093, 27017)
TUNNEL_SECONDS = 30
HEAD_MAX = 65536
CONTACTS_MAX = 256
MOUNTS_MAX = 4  # httpx loads its roots again for each mount
PROXIES = ('HTTPS_PROXY', 'https_proxy', 'HTTP_PROXY', 'http_proxy')

runs = []  # type: list[Run]
contacts = set()  # type: set[str]
asked = {}  # type: Any  # the host that uvloop was given for a socket


class Run(object):
    def __init__(self, entry):  # type: (str) -> None
        port, self.secret, pid, self.pipe, hosts, self.ca = entry.split(' ')[:6]
        self.port, self.pid = int(port), int(pid)
        self.hosts = {(each.rpartition(':')[0], int(each.rpartition(':')[2])) for each in hosts.split(',') if each}
        self.names = {name for name, _ in self.hosts}
        self.url = 'http://counterfoil:%s@%s:%s' % (self.secret, LOOPBACK, port)

    def is_live(self, contact=''):  # type: (str) -> bool
        try:
            pipe = posix.open(self.pipe, os.O_WRONLY | os.O_NONBLOCK)
            try:
                if contact:
                    posix.write(pipe, (self.secret + ' ' + contact + '\n').encode())
            finally:
                posix.close(pipe)
        except OSError as error:
            import errno
            # Other errors, such as a lack of descriptors, say nothing about the run.
            return error.errno not in (errno.ENOENT, errno.ENXIO) and os.path.exists('/proc/%d' % self.pid)
        return True


class Address(str):
    """A resolved address that remembers its name. Other names may share the address."""
    name = ''

    def __reduce__(self):  # type: () -> Any
        return str, (str(self),)


def name_of(host):  # type: (Any) -> str
    """The name that the client gave, as a run lists it; or ''."""
    import _socket
    if isinstance(host, Address):
        return host.name
    try:
        name = host.decode() if isinstance(host, bytes) else str.__str__(host)
        if ':' in name:
            return _socket.inet_ntop(_socket.AF_INET6, _socket.inet_pton(_socket.AF_INET6, name))
        return (name if name.isascii() else name.encode('idna').decode()).lower().rstrip('.')
    except (OSError, TypeError, ValueError):
        return ''


def is_named(name):  # type: (str) -> bool
    return any(name in run.names for run in runs)


def find_run(name, port):  # type: (str, int) -> Optional[Run]
    for run in runs:
        if ((name, port) in run.hosts or (name, 0) in run.hosts and port not in OTHER_TLS_PORTS) and run.is_live():
            return run
    return None


def authority(name, port):  # type: (str, int) -> str
    return ('[%s]:%d' if ':' in name else '%s:%d') % (name, port)


def put(owner, name, function):  # type: (Any, str, Any) -> None
    """Replaces a function. `inspect` and `pickle` take the new one for the old."""
    is_class = isinstance(owner, type)
    function.__wrapped__, function.__name__ = getattr(owner, name), name
    function.__module__ = owner.__module__ if is_class else owner.__name__
    function.__qualname__ = owner.__name__ + '.' + name if is_class else name
    setattr(owner, name, function)


def before(owner, name, action):  # type: (Any, str, Callable[..., object]) -> None
    original = getattr(owner, name)

    def patched(*arguments, **named):  # type: (*Any, **Any) -> Any
        action(*arguments, **named)
        return original(*arguments, **named)

    put(owner, name, patched)


# Name resolution


def remember(address, name):  # type: (Any, str) -> Any
    if not is_named(name) and not is_named(address):
        return address
    address = Address(address)
    address.name = name
    return address


def report_contact(name, port):  # type: (str, int) -> None
    contact = authority(name, port)
    if contact not in contacts and len(contacts) < CONTACTS_MAX and all(port != run.port for run in runs):
        contacts.add(contact)
        runs[0].is_live(contact)


def patch_resolver(socket):  # type: (Any) -> None
    resolve, resolve_one = socket.getaddrinfo, socket.gethostbyname

    def getaddrinfo(host, port, family=0, type=0, proto=0, flags=0):  # type: (Any, Any, int, int, int, int) -> Any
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


def resolves(host):  # type: (Any) -> bool
    import _socket
    try:
        return bool(_socket.getaddrinfo(host, None)[0][4][0] != NOWHERE)
    except OSError:
        return False


# Connections


def read_head(sock):  # type: (Any) -> bytes
    """Reads at least an HTTP head."""
    data = b''
    while b'\r\n\r\n' not in data:
        piece = sock.recv(HEAD_MAX - len(data))
        if not piece:
            raise refusal('the connection ended before its headers')
        data += piece
    return data


def refusal(why):  # type: (str) -> OSError
    import errno
    return OSError(errno.ECONNREFUSED, 'counterfoil run: ' + why)


def connect_locally(sock, port):  # type: (Any, int) -> None
    import _socket
    if sock.family == _socket.AF_INET6:
        sock.setsockopt(_socket.IPPROTO_IPV6, _socket.IPV6_V6ONLY, 0)
    sock.setsockopt(_socket.IPPROTO_TCP, _socket.TCP_NODELAY, 1)
    sock.connect(('::ffff:' + LOOPBACK if sock.family == _socket.AF_INET6 else LOOPBACK, port))


def replace(sock, prepare):  # type: (Socket, Callable[[Any], bool]) -> bool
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


def asyncio_selector():  # type: () -> Any
    running_loop = getattr(sys.modules.get('asyncio'), '_get_running_loop', None)
    return running_loop and getattr(running_loop(), '_selector', None)


def tunnel(sock, name, port):  # type: (Socket, str, int) -> bool
    """False without a live run. It blocks even a non-blocking socket: the listener responds without the upstream."""
    import binascii
    run = find_run(name, port)

    def prepare(new):  # type: (Any) -> bool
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


def divert(sock, address, is_tls=False):  # type: (Any, Any, bool) -> bool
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


def defer(sock, name, port):  # type: (Any, str, int) -> None
    """Every port of this host is named, and this one may carry SSH or SQL. The first bytes sent decide."""
    plain = type(sock)

    def sender(method):  # type: (str) -> Any
        def send(self, data, *more):  # type: (Any, Any, *Any) -> Any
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


def decide(sock, is_http):  # type: (Any, bool) -> None
    if hasattr(type(sock), '_counterfoil_deferred'):
        plain, name, port = sock._counterfoil_deferred
        if is_http:
            sock.getpeername()  # fails if the direct connection did
            tunnel(sock, name, port)
        sock.__class__ = plain


def patch_socket(socket):  # type: (Any) -> None
    direct, direct_ex = socket.socket.connect, socket.socket.connect_ex

    def is_diverted(sock, address):  # type: (Any, Any) -> bool
        return divert(sock, address, is_tls=getattr(sock, '_sslobj', None) is not None)

    def connect(self, address):  # type: (Any, Any) -> None
        if not is_diverted(self, address):
            direct(self, address)

    def connect_ex(self, address):  # type: (Any, Any) -> Any
        import errno
        try:
            if is_diverted(self, address):
                return 0
        except OSError as error:
            return error.errno or errno.EAGAIN
        return direct_ex(self, address)

    put(socket.socket, 'connect', connect)
    put(socket.socket, 'connect_ex', connect_ex)
    patch_resolver(socket)


# Trust


def authorities(hostname):  # type: (Any) -> list[bytes]
    """The CAs, in DER, that may have signed for this host. Some clients give no name for an IP address."""
    import binascii
    return [binascii.a2b_base64(run.ca) for run in runs
            if run.ca and (not hostname or name_of(hostname) in run.names) and run.is_live()]


def patch_ssl(ssl):  # type: (Any) -> None
    load = ssl.SSLContext.load_verify_locations

    def trust(context, sock, server_side, server_hostname=None, **_):  # type: (Any, Any, bool, Any, **Any) -> None
        for ca in [] if server_side else authorities(server_hostname):
            load(context, cadata=ca)

    def load_verify_locations(self, cafile=None, capath=None, cadata=None):  # type: (Any, Any, Any, Any) -> None
        if isinstance(cafile, str) and is_deleted_file(cafile):
            cafile = os.environ.get('COUNTERFOIL_SAVED_' + os.path.basename(cafile)[:-len('.pem')])
            if not cafile:
                self.set_default_verify_paths()
                if capath is None and cadata is None:
                    return
        load(self, cafile, capath, cadata)

    # The subclasses of gevent and others replace the public methods, but they too end in these.
    before(ssl.SSLContext, '_wrap_socket', trust)
    before(ssl.SSLContext, '_wrap_bio', lambda context, incoming, *more, **named: trust(context, *more, **named))
    before(ssl.SSLContext, 'wrap_socket', lambda self, sock, *_, **__: decide(sock, True))
    before(ssl.SSLContext, 'set_default_verify_paths', lambda _: restore_variables())
    put(ssl.SSLContext, 'load_verify_locations', load_verify_locations)


# Libraries that bypass socket or ssl


def patch_pyopenssl(module):  # type: (Any) -> None
    crypto = sys.modules['OpenSSL.crypto']

    def trust(connection):  # type: (Any) -> None
        decide(getattr(connection, '_socket', None), True)
        for ca in authorities(connection.get_servername()):
            connection.get_context().get_cert_store().add_cert(crypto.load_certificate(crypto.FILETYPE_ASN1, ca))

    before(module.Connection, 'set_connect_state', trust)


def needs_our_resolver(host):  # type: (Any) -> bool
    """If an address is named, a name that resolves to it must not be taken for it."""
    return is_named(name_of(host)) or any(
        ':' in name or name.replace('.', '').isdigit() for run in runs for name in run.names)


def patch_aiodns(module):  # type: (Any) -> None
    """aiohttp uses aiodns by default if it is installed."""
    original = module.AsyncResolver.resolve

    def resolve(self, host, *more, **named):  # type: (Any, Any, *Any, **Any) -> Any
        if needs_our_resolver(host):
            return module.ThreadedResolver().resolve(host, *more, **named)
        return original(self, host, *more, **named)

    put(module.AsyncResolver, 'resolve', resolve)


def patch_uvloop(uvloop):  # type: (Any) -> None
    import asyncio
    import socket
    import weakref
    global asked
    asked = weakref.WeakKeyDictionary()
    resolve, create = uvloop.Loop.getaddrinfo, uvloop.Loop.create_connection

    def getaddrinfo(self, host, *more, **named):  # type: (Any, Any, *Any, **Any) -> Any
        if needs_our_resolver(host):
            return asyncio.to_thread(socket.getaddrinfo, host, *more, **named)
        return resolve(self, host, *more, **named)

    def create_connection(self, factory, host=None, port=None, **named):  # type: (Any, Any, Any, Any, **Any) -> Any
        is_tls = bool(named.get('ssl'))
        decide(named.get('sock'), is_tls)
        if host and named.get('sock') is None:
            with socket.socket() as sock:
                if divert(sock, (host, port), is_tls):
                    if is_tls and named.get('server_hostname') is None:
                        named['server_hostname'] = host
                    return create(self, factory, **dict(named, sock=socket.socket(fileno=sock.detach())))
        return create(self, factory, host, port, **named)

    def keep_host(self, sock, address):  # type: (Any, Socket, Any) -> None
        if isinstance(address, tuple):  # uvloop resolves it again before it calls sock.connect()
            asked[sock] = address[0]

    put(uvloop.Loop, 'getaddrinfo', getaddrinfo)
    put(uvloop.Loop, 'create_connection', create_connection)
    before(uvloop.Loop, 'sock_connect', keep_host)


# Proxy variables


def can_skip_listener(proxies):  # type: (list[Any]) -> bool
    """Whether other hosts can do without these proxies. Through the listener, their failures would look different."""
    has_own = any(map(os.environ.get, ['COUNTERFOIL_SAVED_' + name for name in PROXIES] + ['ALL_PROXY', 'all_proxy']))
    return not has_own and bool(runs[0].hosts) and set(proxies) <= {run.url for run in runs}


def patch_urllib(request):  # type: (Any) -> None
    """Most clients read the proxy variables through this module."""
    bypass = request.proxy_bypass

    def proxy_bypass(host, *more):  # type: (Any, *Any) -> Any
        caller = sys._getframe(1)
        if caller.f_globals is vars(request):  # ProxyHandler also asks about a proxy that the program has chosen
            proxies = [caller.f_locals.get('proxy')]
        else:
            proxies = [url for scheme, url in request.getproxies().items() if scheme in ('http', 'https')]
        spellings = (str(host), str(host).strip('[]'), str(host).rpartition(':')[0].strip('[]'))
        is_other = not any(name_of(each) in run.names and run.is_live() for each in spellings for run in runs)
        return bypass(host, *more) or bool(proxies) and is_other and can_skip_listener(proxies)

    put(request, 'proxy_bypass', proxy_bypass)
    before(request, 'getproxies', restore_variables)
    before(request, 'getproxies_environment', restore_variables)


def patch_httpx(utils):  # type: (Any) -> None
    """httpx does not call proxy_bypass()."""
    original = utils.get_environment_proxies

    def get_environment_proxies():  # type: () -> Any
        mounts, names = original(), {name for run in runs for name in run.names}
        proxies = [url for url in mounts.values() if url]
        if not proxies or len(names) > MOUNTS_MAX or not can_skip_listener(proxies):
            return mounts
        return {'all://' + ('[%s]' % name if ':' in name else name): proxies[0] for name in names}

    put(utils, 'get_environment_proxies', get_environment_proxies)


# Child processes


def with_hooks(given, command):  # type: (Any, str) -> dict[str, str]
    """An MCP server, for example, is started with only a few variables."""
    env = {os.fsdecode(name): os.fsdecode(value) for name, value in given.items()}
    env.setdefault('COUNTERFOIL_HOOK', DESCRIPTION)
    others = [entry for entry in env['PYTHONPATH'].split(':') if entry != DIRECTORY] if env.get('PYTHONPATH') else []
    env['PYTHONPATH'] = ':'.join([DIRECTORY] + others)
    require, options = '--require %s/hook.cjs' % DIRECTORY, env.get('NODE_OPTIONS', '')
    # Under its permission model, Node.js does not start unless it may read the hook.
    words = (options + ' ' + command).replace("'", ' ').split()
    if require not in options and '--permission' not in words and '--experimental-permission' not in words:
        env['NODE_OPTIONS'] = (require + ' ' + options).strip()
    return env


def patch_subprocess(subprocess):  # type: (Any) -> None
    original = subprocess.Popen._execute_child

    def execute_child(*given):  # type: (*Any) -> Any
        restore_variables()
        command, env = given[1], given[7]
        is_inherited = env is None and os.environ.get('PYTHONPATH', '').split(':')[0] == DIRECTORY
        if not is_inherited and any(run.is_live() for run in runs):
            given = given[:7] + (with_hooks(os.environ if env is None else env, str(command)),) + given[8:]
        return original(*given)

    if original.__code__.co_varnames[7] == 'env':
        put(subprocess.Popen, '_execute_child', execute_child)


# After the run


def is_deleted_file(path):  # type: (str) -> bool
    return '/counterfoil-run-' in path and path.endswith(('.pem', '/wgetrc')) and not os.path.exists(path)


def restore_variables():  # type: () -> None
    """Gives the user's values back to the variables that name an ended run's listener or files."""
    ended = [run.url for run in runs if not run.is_live()]
    if not ended:
        return
    stale = [name for name, value in os.environ.items() if value in ended or is_deleted_file(value)]
    if any(name.upper().endswith('_PROXY') for name in stale):
        stale += [name for name in ('NO_PROXY', 'no_proxy') if 'COUNTERFOIL_SAVED_' + name in os.environ]
    for name in stale:
        if 'COUNTERFOIL_SAVED_' + name in os.environ:
            os.environ[name] = os.environ['COUNTERFOIL_SAVED_' + name]
        else:
            os.environ.pop(name, None)


def stand_in_for_listener(sock):  # type: (Socket) -> bool
    """The client kept an ended run's proxy URL, whose port may now be another program's. A thread serves it."""
    import _thread
    import socket
    restore_variables()
    if any(map(os.environ.get, PROXIES)):
        raise refusal('the run has ended; create the client again, so that it uses your own proxy')

    def prepare(new):  # type: (Any) -> bool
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


def serve_as_proxy(client):  # type: (Socket) -> None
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


def copy(source, destination):  # type: (Socket, Socket) -> None
    import contextlib
    import socket
    with contextlib.suppress(OSError):
        for data in iter(lambda: source.recv(HEAD_MAX), b''):
            destination.sendall(data)
    with contextlib.suppress(OSError):
        destination.shutdown(socket.SHUT_RDWR)


# Start-up

PATCHES = {'socket': patch_socket, 'ssl': patch_ssl, 'subprocess': patch_subprocess, 'urllib.request': patch_urllib,
           'OpenSSL.SSL': patch_pyopenssl, 'aiohttp.resolver': patch_aiodns, 'uvloop': patch_uvloop,
           'httpx._utils': patch_httpx}


def patch(name, module):  # type: (str, Any) -> None
    try:
        PATCHES[name](module)
    except Exception:  # an unknown version stays as it is
        pass


class Finder(object):
    def find_spec(self, name, path=None, target=None):  # type: (str, Any, Any) -> Any
        if name in PATCHES and self in sys.meta_path:
            for finder in sys.meta_path[sys.meta_path.index(self) + 1:]:
                spec = finder.find_spec(name, path, target) if hasattr(finder, 'find_spec') else None  # type: Any
                if spec:
                    if hasattr(spec.loader, 'exec_module'):
                        spec.loader = Loader(name, spec.loader)
                    return spec
        return None


class Loader(object):
    def __init__(self, name, loader):  # type: (str, Any) -> None
        self._name, self._loader = name, loader

    def __getattr__(self, attribute):  # type: (str) -> Any
        return getattr(self._loader, attribute)

    def exec_module(self, module):  # type: (Any) -> None
        module.__loader__ = module.__spec__.loader = self._loader
        self._loader.exec_module(module)
        patch(self._name, module)


def install():  # type: () -> None
    runs.extend(Run(entry) for entry in DESCRIPTION.split(';'))
    restore_variables()
    if any(run.is_live() for run in runs):
        sys.meta_path.insert(0, Finder())
        for name in PATCHES:
            if name in sys.modules:
                patch(name, sys.modules[name])


try:
    if sys.version_info >= (3, 9):
        install()
except Exception:
    pass

# The user's sitecustomize takes this one's place. If there is none, `site` ignores the ImportError.
if DIRECTORY in sys.path:
    sys.path[:] = [entry for entry in sys.path if entry != DIRECTORY]
    THIS = sys.modules.pop('sitecustomize', None)  # Python 2 clears a module that has no reference
    __import__('sitecustomize')
