"""The start-up hook for Python, with the standard library. tests/interop has the third-party clients."""
import socket
import ssl
import subprocess
import sys

import pytest

from harness.certs import Certificates
from harness.ports import reserve
from harness.run import Shell
from harness.upstream import Upstream
from harness.waiting import WAIT_SECONDS

from .files import PASSING

PRELUDE = """
import asyncio, http.client, os, socket, ssl, sys, urllib.request
CA, TLS, PLAIN = sys.argv[1], int(sys.argv[2]), int(sys.argv[3])
def own(): return ssl.create_default_context(cafile=CA)
def head(path, host): return f'GET {path} HTTP/1.1\\r\\nHost: {host}\\r\\nConnection: close\\r\\n\\r\\n'.encode()
def ask(sock, path, port, host='localhost'):
    with sock:
        sock.sendall(head(path, f'{host}:{port}'))
        assert sock.recv(12) == b'HTTP/1.1 200'
def get(path, host='localhost', port=TLS, context=None):
    connection = http.client.HTTPSConnection(host, port, context=context or own())
    connection.request('GET', path)
    assert connection.getresponse().status == 200
def fails(kind, function, *arguments, **named):
    try:
        function(*arguments, **named)
    except kind:
        return True
"""
WAYS = """
get('/http.client')
get('/spelling', 'LocalHost')
ask(socket.create_connection(('localhost', PLAIN), 60), '/plain', PLAIN)
ask(socket.create_connection(('localhost', PLAIN), source_address=('127.0.0.2', 0)), '/bound', PLAIN)
ask(socket.create_connection((socket.gethostbyname('localhost'), PLAIN)), '/gethostbyname', PLAIN)

sock = own().wrap_socket(socket.socket(), server_hostname='localhost')
sock.connect(('localhost', TLS))
ask(sock, '/wrapped-first', TLS)

sock = socket.socket()
sock.setblocking(False)
sock.connect_ex(('localhost', TLS))
assert not os.get_blocking(sock.fileno()) and not sock.get_inheritable()
sock.settimeout(60)
ask(own().wrap_socket(sock, server_hostname='localhost'), '/non-blocking', TLS)

async def fetch(path, port, **options):
    reader, writer = await asyncio.open_connection('localhost', port, **options)
    await asyncio.sleep(0)  # the loop now waits on the socket
    writer.writelines([head(path, f'localhost:{port}')])
    assert (await reader.read()).startswith(b'HTTP/1.1 200')
    writer.close()
async def fetch_all():
    await asyncio.gather(fetch('/asyncio', TLS, ssl=own()), fetch('/asyncio-plain', PLAIN),
                         fetch('/happy-eyeballs', TLS, ssl=own(), happy_eyeballs_delay=0.01))
asyncio.run(fetch_all())

if not os.fork():
    get('/fork')
    os._exit(0)
os.wait()
import threading
thread = threading.Thread(target=get, args=('/thread',))
thread.start()
thread.join()
urllib.request.urlopen(f'https://localhost:{TLS}/proxy-variables', context=own()).close()

get('/other-name', '127.0.0.1')
ask(socket.create_connection(('127.0.0.1', PLAIN)), '/other-plain', PLAIN, '127.0.0.1')
"""


@pytest.fixture(scope='module')
def world(tmp_path_factory, certs):
    world = World(tmp_path_factory.mktemp('home'), certs)
    yield world
    for each in (world.shell, world.api, world.plain):
        each.stop()


class World:
    def __init__(self, home, certs):
        self.certs, self.api, self.plain = certs, Upstream(tls=certs.server()), Upstream()
        self.shell = Shell(home, PASSING)
        self.shell.variables['SSL_CERT_FILE'] = str(certs.ca)

    def python(self, script):
        self.api.forget()
        self.plain.forget()
        return [sys.executable, '-c', PRELUDE + script, str(self.certs.ca), str(self.api.port), str(self.plain.port)]

    def run(self, options, script, env=None):
        ran = self.shell.under(options, self.python(script), env)
        assert ran.returncode == 0 and ran.stderr.startswith('counterfoil: run_'), ran.stderr
        return ran

    def paths(self, through_gateway):
        return {seen.path for seen in self.api.seen() + self.plain.seen() if bool(seen.get('Via')) == through_gateway}


@pytest.mark.parametrize('has_ports', [True, False])
def test_connections_to_a_named_host_reach_the_gateway(world, has_ports):
    """Without ports, another name for the same address does not. The clients trust only their own CA."""
    hosts = [f'localhost:{world.api.port}', f'localhost:{world.plain.port}'] if has_ports else ['localhost']
    world.run([word for host in hosts for word in ('--host', host)], WAYS)
    assert world.paths(False) == (set() if has_ports else {'/other-name', '/other-plain'})
    assert len(world.paths(True)) == (15 if has_ports else 13)


@pytest.mark.slow
def test_named_address_does_not_capture_its_names(world):
    world.run(('--host', '127.0.0.1'), "get('/address', '127.0.0.1'); get('/name')")
    assert (world.paths(True), world.paths(False)) == ({'/address'}, {'/name'})


def test_other_protocols_on_a_named_host_stay_direct(world):
    """Whichever side speaks first. A closed port is still refused, and UDP and name resolution are unchanged."""
    world.run(('--host', 'localhost'), """
import pickle
for greeting in (b'', b'220 ready'):
    with socket.create_server(('127.0.0.1', 0)) as server:
        port = server.getsockname()[1]
        client = socket.create_connection(('localhost', port))
        accepted, peer = server.accept()
        accepted.sendall(greeting)
        assert not greeting or client.recv(99) == greeting
        client.sendall(b'PING')
        assert accepted.recv(99) == b'PING' and peer == client.getsockname() and type(client) is socket.socket
assert fails(ConnectionRefusedError, socket.create_connection, ('localhost', port))
datagrams = socket.socket(type=socket.SOCK_DGRAM)
datagrams.connect(('localhost', 443))
assert datagrams.getpeername() == ('127.0.0.1', 443)
found = socket.getaddrinfo('localhost', 443)
assert found == socket._socket.getaddrinfo('localhost', 443) and b'counterfoil' not in pickle.dumps(found)
assert pickle.loads(pickle.dumps(socket.gethostbyname)) is socket.gethostbyname
""")


def test_other_hosts_do_without_the_listener(world, user_proxy):
    """So a closed port gives the usual error. A proxy of the program's or the user's choice is still used."""
    world.run(('--host', 'localhost'), f"""
with socket.socket() as closed:
    closed.bind(('127.0.0.1', 0))
    try:
        urllib.request.urlopen('http://127.0.0.1:%d/' % closed.getsockname()[1])
    except OSError as error:
        assert isinstance(error.reason, ConnectionRefusedError)
assert not urllib.request.getproxies()
opener = urllib.request.build_opener(urllib.request.ProxyHandler(dict(http='{user_proxy.url}')))
opener.open('http://127.0.0.1:%d/chosen' % PLAIN).close()
""")
    world.run(('--host', 'localhost'), "urllib.request.urlopen(f'http://127.0.0.1:{PLAIN}/variable').close()",
              {'HTTP_PROXY': user_proxy.url})
    assert [target.rpartition('/')[2] for target in user_proxy.targets()] == ['chosen', 'variable']


@pytest.mark.slow
def test_name_that_resolves_only_at_the_users_proxy(world, user_proxy):
    """The socket may be an IPv6 one. Asking only whether the name exists gets the true result."""
    world.run(('--host', 'api.invalid'), """
def unknown(*_):
    raise socket.gaierror(socket.EAI_NONAME, 'unknown')
socket._socket.getaddrinfo = unknown
ask(socket.create_connection(('api.invalid', PLAIN)), '/resolved', PLAIN, 'api.invalid')
try:
    sock = socket.socket(socket.AF_INET6)
except OSError:
    sock = socket.socket()
sock.connect(('api.invalid.', PLAIN))
ask(sock, '/connected', PLAIN, 'api.invalid')
assert fails(socket.gaierror, socket.getaddrinfo, 'api.invalid', None)
assert fails(socket.gaierror, socket.getaddrinfo, 'other.invalid', 443)
""", {'HTTP_PROXY': user_proxy.url})
    assert world.paths(True) == {'/resolved', '/connected'}


def test_verification_is_not_weakened(world):
    """A context gains the CA only for a named host, and keeps its checks."""
    world.run(('--host', 'localhost'), """
context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
assert fails(ssl.SSLCertVerificationError, get, '/untrusted', '127.0.0.1', context=context)
assert not context.get_ca_certs()
context.verify_flags |= ssl.VERIFY_X509_STRICT
get('/strict', context=context)
assert context.check_hostname and context.verify_mode == ssl.CERT_REQUIRED and len(context.get_ca_certs()) == 1
assert fails(ssl.SSLCertVerificationError, get, '/untrusted', '127.0.0.1', context=context)
sock = socket.create_connection(('localhost', TLS))
assert fails(ssl.SSLCertVerificationError, context.wrap_socket, sock, server_hostname='elsewhere.test')
""")
    assert (world.paths(True), world.paths(False)) == ({'/strict'}, set())


@pytest.mark.slow
def test_nested_runs(world):
    """Each run gets the host that it names."""
    command = world.python("get('/outer'); get('/inner', '127.0.0.1')")
    parent = [sys.executable, '-c', 'import subprocess, sys; sys.exit(subprocess.call(sys.argv[1:]))', *command]
    ran = world.shell.under(('--host', 'localhost'), world.shell.argv(('--host', '127.0.0.1'), parent))
    assert ran.returncode == 0 and 'no request was intercepted' not in ran.stderr, ran.stderr
    assert world.paths(True) == {'/outer', '/inner'}


@pytest.mark.slow
def test_child_with_its_own_environment(world, tmp_path):
    """It gets the hooks, and keeps its PYTHONPATH and sitecustomize."""
    (tmp_path / 'sitecustomize.py').write_text('path = "/child"')
    child = world.python('import sitecustomize; get(sitecustomize.path)')
    node = ['node', '-e', f"require('http').get('http://localhost:{world.plain.port}/node', (r) => r.resume())"]
    world.run(('--host', 'localhost'), f"""
import subprocess
subprocess.run({child!r}, env=dict(PYTHONPATH='{tmp_path}'), check=True)
subprocess.run({node!r}, env={{b'PATH': os.environb[b'PATH']}}, check=True)
""")
    assert (world.paths(True), world.paths(False)) == ({'/child', '/node'}, set())


@pytest.mark.parametrize('env', [{}, {'PYTHONPATH': ':/a', 'NODE_OPTIONS': '--title  "a b"', 'NO_PROXY': 'localhost, b',
                                      'https_proxy': 'http://127.0.0.1:9'}])
def test_program_sees_its_users_variables(world, env):
    """So does its child, with a copied environment, and with a value that a script has set."""
    show = ("import os; print(sorted(each for each in os.environ.items() "
            "if 'PROXY' in each[0].upper() or each[0] in ('PYTHONPATH', 'NODE_OPTIONS')), flush=True)")
    ran = world.run(('--host', 'localhost'), f"""{show}
os.execve('/bin/sh', ['sh', '-c', '"$@"; NO_PROXY=127.0.0.1 "$@"', 'sh', sys.executable, '-c', {show!r}], os.environ)
""", env)
    expected = env, env, env | {'NO_PROXY': '127.0.0.1'}
    assert ran.stdout.splitlines() == [str(sorted(each.items())) for each in expected]


def test_children_stay_protected(world):
    """However they are started, and whatever the program has done to os.environ. A proxy of their own stays."""
    world.run(('--host', 'localhost'), """
import pty, subprocess
def curl(path): return ['curl', '-sfo', os.devnull, f'http://localhost:{PLAIN}/{path}']
def seen(env):
    return dict(line.split('=', 1) for line in subprocess.check_output('env', env=env, text=True).splitlines())
copy, inherited = dict(os.environ), seen(None)
assert seen(copy) == inherited
filtered = seen({'CURL_CA_BUNDLE': copy['CURL_CA_BUNDLE'], 'no_proxy': 'localhost'})
assert all(filtered[name] == inherited[name] for name in ('HTTPS_PROXY', 'no_proxy', 'SSL_CERT_FILE', 'GIT_SSL_CAINFO'))
own = seen(dict(copy, http_proxy='http://own'))
assert (own['http_proxy'], own['no_proxy']) == ('http://own', '') and 'HTTPS_PROXY' not in seen({'SSL_CERT_FILE': CA})
subprocess.run(curl('empty'), env={})
os.waitpid(os.posix_spawnp('curl', curl('posix_spawn'), os.environ), 0)
os.spawnvpe(os.P_WAIT, 'curl', curl('execve'), copy)
os.environ.clear()
os.system(' '.join(curl('cleared')))
os.environ.update(copy)
assert seen(None) == inherited
os.environ['PYTHONPATH'] = '/own'
assert seen(None)['PYTHONPATH'] == inherited['PYTHONPATH'] + ':/own' and os.environ['PYTHONPATH'] == '/own'
pid, terminal = pty.fork()
os.waitpid(pid, 0) if pid else os.execvp('curl', curl('pty'))
""", {'no_proxy': 'localhost'})
    assert (world.paths(True), world.paths(False)) == ({'/empty', '/posix_spawn', '/execve', '/cleared', '/pty'}, set())


def test_requests_to_the_users_proxy_stay_protected(world, user_proxy):
    """The listener stays visible in front of a proxy that does not speak plain HTTP."""
    world.run(('--host', 'localhost'), """
urllib.request.urlopen(f'https://localhost:{TLS}/tls', context=own()).close()
urllib.request.urlopen(f'http://localhost:{PLAIN}/plain', b'body').close()
urllib.request.urlopen(f'https://127.0.0.1:{TLS}/other', context=own()).close()
proxy = urllib.parse.urlsplit(os.environ['HTTP_PROXY'])
ask(socket.create_connection((proxy.hostname, proxy.port)), f'http://localhost:{PLAIN}/socket', PLAIN)
""", {'HTTP_PROXY': user_proxy.url, 'HTTPS_PROXY': user_proxy.url})
    assert (world.paths(True), world.paths(False)) == ({'/tls', '/plain', '/socket'}, {'/other'})
    assert not any(seen.get('Proxy-Authorization') for seen in world.plain.seen())
    assert f'CONNECT 127.0.0.1:{world.api.port}' in user_proxy.targets()
    world.run(('--host', 'localhost'), "assert os.environ['HTTPS_PROXY'].startswith('http://counterfoil:')",
              {'HTTPS_PROXY': 'socks5://127.0.0.1:9'})


@pytest.mark.slow
@pytest.mark.parametrize('setting', ["setdefault('http_proxy', URL)", 'update(HTTP_PROXY=URL)'])
def test_proxy_from_a_dotenv_file_gets_only_other_hosts(world, user_proxy, setting):
    """Children stay protected too, and a SOCKS proxy stays behind the listener."""
    world.run(('--host', 'localhost'), f"""
import subprocess
URL = '{user_proxy.url}'
subprocess.run(['curl', '-s', 'https://localhost:%d/given' % TLS], env=dict(os.environ, HTTPS_PROXY=URL))
os.environ.{setting}
for host in ('localhost', '127.0.0.1'):
    urllib.request.urlopen('http://%s:%d/%s' % (host, PLAIN, host)).close()
os.system('curl -s http://localhost:%d/inherited' % PLAIN)
os.environ.setdefault('https_proxy', 'socks5://127.0.0.1:9')
urllib.request.build_opener().open('https://localhost:%d/socks' % TLS).close()
""")
    assert (world.paths(True), len(user_proxy.targets())) == ({'/given', '/localhost', '/inherited', '/socks'}, 1)


def test_proxy_that_the_program_insists_on_is_reported(world, user_proxy):
    ran = world.run(('--host', 'localhost'), f"""
os.environ['http_proxy'] = os.environ['https_proxy'] = '{user_proxy.url}'
for url in ('http://localhost:%d/' % PLAIN, 'https://localhost:%d/' % TLS, 'https://127.0.0.1:%d/' % TLS):
    urllib.request.urlopen(url).close()
""")
    assert (len(user_proxy.targets()), ran.stderr.count('chose its own proxy')) == (3, 2)


@pytest.mark.slow
def test_port_check_finds_a_named_host_down(world):
    """An HTTP client still reaches the gateway, which may have a response to replay."""
    port = reserve()
    world.run(('--host', f'localhost:{port}', '--host', f'localhost:{world.plain.port}'), f"""
import errno
assert fails(ConnectionRefusedError, socket.create_connection, ('localhost', {port}))
assert fails(OSError, asyncio.run, asyncio.open_connection('localhost', {port}))
assert [socket.socket().connect_ex(('localhost', port)) for port in ({port}, PLAIN)] == [errno.ECONNREFUSED, 0]
http.client.HTTPConnection('localhost', {port}).connect()
""")


def test_own_tls_settings_reach_a_server_that_the_gateway_cannot(world, tmp_path):
    private = Certificates(tmp_path)
    unverified, mutual = Upstream(tls=private.server()), Upstream(tls=world.certs.server())
    mutual.tls.verify_mode = ssl.CERT_REQUIRED
    mutual.tls.load_verify_locations(private.ca)
    try:
        ran = world.run(('--host', 'localhost'), f"""
context = ssl.create_default_context(cafile='{private.ca}')
get('/roots', port={unverified.port}, context=context)
get('/unverified', port={unverified.port}, context=ssl._create_unverified_context())
sock = context.wrap_socket(socket.socket(), server_hostname='localhost')
sock.connect(('localhost', {unverified.port}))
ask(sock, '/wrapped-first', {unverified.port})
context = ssl.create_default_context()
context.load_cert_chain('{private.certificate}', '{private.key}')
get('/certificate', port={mutual.port}, context=context)
""")
    finally:
        unverified.stop()
        mutual.stop()
    assert 'cannot verify' in ran.stderr and 'has a client certificate' in ran.stderr


def test_own_address_is_protected(world):
    """Only the client can resolve the name, and its first address is down. A changed port is reported instead."""
    ran = world.run(('--host', 'api.invalid', '--host', 'localhost'), """
ask(own().wrap_socket(socket.create_connection(('127.0.0.1', TLS)), server_hostname='localhost'), '/server-name', TLS)
resolve = socket.getaddrinfo
socket.getaddrinfo = lambda host, port, *more: resolve('127.0.0.3', PLAIN, *more) + resolve('127.0.0.1', PLAIN, *more)
urllib.request.urlopen(f'http://api.invalid:{PLAIN}/resolver').close()
urllib.request.urlopen('http://api.invalid/other-port').close()
""")
    assert (world.paths(True), world.paths(False)) == ({'/server-name', '/resolver'}, {'/other-port'})
    assert ran.stderr.count("chose the server's address") == 1


def test_changed_port_fails_closed_on_a_host_with_actions(shell, api, plain):
    file = shell.declare(upstreams={'api': {'url': api.url, 'hosts': ['localhost']}},
                         actions={'pay': {'upstream': 'api', 'route': 'POST /pay'}})
    ran = shell.under(file, [sys.executable, '-c', f"""import socket, urllib.request
resolve = socket.getaddrinfo
socket.getaddrinfo = lambda host, port, *more: resolve('127.0.0.1', {plain.port}, *more)
urllib.request.urlopen('{api.url}/pay', b'a')"""])
    assert ran.returncode == 1 and 'chose another address' in ran.stderr and not plain.connections


@pytest.mark.slow
def test_tracing_agent_that_comes_first_starts_once(world, tmp_path):
    """It runs the next sitecustomize itself, and stays on the path."""
    (tmp_path / 'sitecustomize.py').write_text("""import importlib.machinery, importlib.util, sys
spec = importlib.machinery.PathFinder.find_spec('sitecustomize', sys.path[1:])
spec.loader.exec_module(importlib.util.module_from_spec(spec))
print('traced')""")
    command = ['sh', '-c', 'PYTHONPATH=$0:$PYTHONPATH exec "$@"', tmp_path, *world.python("get('/traced')")]
    ran = world.shell.under(('--host', 'localhost'), command)
    assert (ran.stdout, world.paths(True)) == ('traced\n', {'/traced'}), ran.stderr


def test_run_without_hosts_lists_direct_connections(world, shell):
    assert f'--host localhost:{world.api.port}' in shell.under((), world.python("get('/')")).stderr


@pytest.mark.parametrize('has_own', [False, True])
def test_start_up_looks_as_it_does_directly(world, tmp_path, has_own):
    """The user's sitecustomize and usercustomize load once, and the hook imports no network module."""
    if has_own:
        for name in ('sitecustomize', 'usercustomize'):
            (tmp_path / f'{name}.py').write_text('print(__name__)')
    command = [sys.executable, '-c', """import sys
print(sys.path, getattr(sys.modules.get('sitecustomize'), '__file__', None))
print({'socket', 'ssl', 'asyncio'} & set(sys.modules))
import ssl
print(type(ssl.__loader__), type(ssl.__spec__.loader))"""]
    env = {'PYTHONPATH': str(tmp_path)}
    direct = subprocess.run(command, env={**world.shell.variables, **env}, cwd=world.shell.home, capture_output=True,
                            text=True, check=True)
    ran = world.shell.under(('--host', 'localhost'), command, env)
    assert ran.stdout == direct.stdout and ran.stderr.startswith('counterfoil: run_')
    assert ('sitecustomize\n' in ran.stdout) == has_own


@pytest.mark.slow
def test_malformed_description_is_ignored(world):
    ran = world.shell.under(('--host', 'localhost'), ('env', 'COUNTERFOIL_HOOK=x y', *world.python("get('/direct')")))
    assert ran.returncode == 0 and ran.stderr.startswith('counterfoil: run_') and world.paths(False) == {'/direct'}


@pytest.mark.parametrize('ending', ['exited', 'killed'])
def test_process_left_behind_is_refused_only_the_named_hosts(world, ending):
    """Also with a client from before the end, and if it starts later. The port's next owner gets nothing."""
    run = world.shell.open('--host', 'localhost')
    requests = """
for url in (f'https://localhost:{TLS}/', f'http://localhost:{PLAIN}/'):
    assert fails(OSError, urllib.request.urlopen, url, b'body')
assert fails(ConnectionRefusedError, get, '/')
assert fails(ConnectionRefusedError, ask, socket.create_connection(('localhost', PLAIN)), '/', PLAIN)
for url in (f'https://127.0.0.1:{TLS}/STAGE', f'http://127.0.0.1:{PLAIN}/STAGE-plain?query'):
    urllib.request.urlopen(url, b'body').close()
get('/STAGE-socket', '127.0.0.1', context=ssl.create_default_context(cafile=bundle))
"""
    start = "bundle = os.environ['SSL_CERT_FILE']\n"
    script = start + """
urllib.request.install_opener(urllib.request.build_opener(urllib.request.HTTPSHandler(context=own())))
print(flush=True)
input()
"""
    early = subprocess.Popen(world.python(script + requests.replace('STAGE', 'after')), env=run.env, text=True,
                             stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    later = world.python(start + requests.replace('STAGE', 'later') + "assert os.system('printenv HTTPS_PROXY')")
    world.shell.processes.append(early)
    assert early.stdout.readline() == '\n'
    if ending == 'killed':
        run.kill()
    else:
        run.end()
    with socket.socket() as next_owner:
        next_owner.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        next_owner.bind(('127.0.0.1', run.port))
        next_owner.listen()
        next_owner.setblocking(False)
        assert early.communicate('\n', timeout=WAIT_SECONDS)[0] == ''
        ran = subprocess.run(later, env=run.env, capture_output=True, text=True, timeout=WAIT_SECONDS)
        assert (ran.returncode, ran.stderr) == (0, '')
        with pytest.raises(BlockingIOError):
            next_owner.accept()
    assert not world.paths(True) and len(world.paths(False)) == 6
    assert {(seen.target.partition('?')[2], seen.body, seen.get('Proxy-Authorization'))
            for seen in world.plain.seen()} == {('query', b'body', None)}
