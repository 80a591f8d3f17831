"""The start-up hook for Python, with the standard library. tests/interop has the third-party clients."""
import os
import signal
import socket
import subprocess
import sys

import pytest

from harness.run import Shell
from harness.upstream import Upstream
from harness.waiting import WAIT_SECONDS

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
        self.certs, self.shell, self.api, self.plain = certs, Shell(home), Upstream(tls=certs.server()), Upstream()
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
    """Another name for the same address does not. The clients trust only their own CA."""
    hosts = [f'localhost:{world.api.port}', f'localhost:{world.plain.port}'] if has_ports else ['localhost']
    world.run([word for host in hosts for word in ('--host', host)], WAYS)
    assert world.paths(False) == {'/other-name', '/other-plain'}
    assert len(world.paths(True)) == 13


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
assert urllib.request.proxy_bypass('127.0.0.1') and not urllib.request.proxy_bypass('localhost:443')
opener = urllib.request.build_opener(urllib.request.ProxyHandler(dict(http='{user_proxy.url}')))
opener.open('http://127.0.0.1:%d/chosen' % PLAIN).close()
""")
    world.run(('--host', 'localhost'), "urllib.request.urlopen(f'http://127.0.0.1:{PLAIN}/variable').close()",
              {'HTTP_PROXY': user_proxy.url})
    assert [target.rpartition('/')[2] for target in user_proxy.targets()] == ['chosen', 'variable']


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


def test_nested_runs(world):
    """Each run gets the host that it names."""
    command = world.python("get('/outer'); get('/inner', '127.0.0.1')")
    parent = [sys.executable, '-c', 'import subprocess, sys; sys.exit(subprocess.call(sys.argv[1:]))', *command]
    ran = world.shell.under(('--host', 'localhost'), world.shell.argv(('--host', '127.0.0.1'), parent))
    assert ran.returncode == 0 and 'no request was intercepted' not in ran.stderr, ran.stderr
    assert world.paths(True) == {'/outer', '/inner'}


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


def test_run_without_hosts_lists_direct_connections(world):
    assert f'--host localhost:{world.api.port}' in world.run((), "get('/')").stderr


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


def test_malformed_description_is_ignored(world):
    ran = world.shell.under(('--host', 'localhost'), ('env', 'COUNTERFOIL_HOOK=x y', *world.python("get('/direct')")))
    assert ran.returncode == 0 and ran.stderr.startswith('counterfoil: run_') and world.paths(False) == {'/direct'}


@pytest.mark.parametrize('ending', ['exited', 'killed'])
def test_process_left_behind_connects_directly(world, ending):
    """Also with a client that kept the proxy's URL, and if it starts later. The port's next owner gets nothing."""
    run = world.shell.open('--host', 'localhost')
    requests = """
for url in (f'https://localhost:{TLS}/STAGE', f'http://localhost:{PLAIN}/STAGE-plain?query'):
    urllib.request.urlopen(url, b'body').close()
get('/STAGE-socket', context=ssl.create_default_context(cafile=bundle))
"""
    start = "bundle = os.environ['SSL_CERT_FILE']\n"
    script = start + """
urllib.request.install_opener(urllib.request.build_opener(urllib.request.HTTPSHandler(context=own())))
kept = http.client.HTTPSConnection('127.0.0.1', int(os.environ['HTTPS_PROXY'].rpartition(':')[2]), context=own())
kept.set_tunnel('localhost', TLS, {'Proxy-Authorization': 'secret'})
kept_plain = http.client.HTTPConnection(kept.host, kept.port)
print(flush=True)
input()
kept.request('POST', '/kept', b'body')
kept_plain.request('POST', f'http://localhost:{PLAIN}/kept-plain?query', b'body', {'Proxy-Authorization': 'secret'})
assert kept.getresponse().status == kept_plain.getresponse().status == 201
"""
    early = subprocess.Popen(world.python(script + requests.replace('STAGE', 'after')), env=run.env, text=True,
                             stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    later = world.python(start + requests.replace('STAGE', 'later') + "assert 'HTTPS_PROXY' not in os.environ")
    world.shell.processes.append(early)
    assert early.stdout.readline() == '\n'
    if ending == 'killed':
        os.kill(run.process.pid, signal.SIGKILL)
    world.shell.finish(run.process, '\n')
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
    assert not world.paths(True) and len(world.paths(False)) == 8
    assert {(seen.target.partition('?')[2], seen.body, seen.get('Proxy-Authorization'))
            for seen in world.plain.seen()} == {('query', b'body', None)}
