"""At its limit of open files, the gateway sheds connections and keeps working."""
import base64
import contextlib
import functools
import json
import re
import resource
import socket
import subprocess
import sys

import pytest

from harness.activation import Activated
from harness.gate import BINARY, Gate
from harness.mcp import SERVER
from harness.ports import reserve
from harness.run import Shell
from harness.upstream import Hold, Upstream, behaviour, created
from harness.waiting import eventually

LIMITS = [(256, 1), pytest.param(1024, 4, marks=pytest.mark.slow)]


def limited(files):
    return lambda: resource.setrlimit(resource.RLIMIT_NOFILE, (files, files))


def file(*upstreams, **settings):
    names = ['default', *(f'api{n}' for n in range(1, len(upstreams)))]
    return {'version': 2, 'accounts': {'from': 'credential'}, **settings,
            'upstreams': {name: {'url': each.url, 'timeout': '5m'} for name, each in zip(names, upstreams)},
            'actions': {name: {'route': f'POST /{name}', 'upstream': name, 'unique': {'by': ['n']}}
                        for name in names}}


def write(path, n):
    body = json.dumps({'n': n})
    return (f'POST {path} HTTP/1.1\r\nHost: a\r\nContent-Type: application/json\r\n'
            f'Content-Length: {len(body)}\r\n\r\n{body}').encode()


def status_of(sock):
    """0 if the connection was closed without a response."""
    with contextlib.suppress(ConnectionError):
        return int(sock.recv(4096)[9:12] or 0)
    return 0


def ask(port, request):
    with socket.create_connection(('127.0.0.1', port), 60) as sock, contextlib.suppress(ConnectionError):
        sock.sendall(request)
        return status_of(sock)
    return 0


def is_healthy(gate):
    return ask(gate.admin_port, b'GET /healthz HTTP/1.1\r\nHost: localhost\r\n\r\n') == 200


@pytest.fixture
def stack():
    resource.setrlimit(resource.RLIMIT_NOFILE, [resource.getrlimit(resource.RLIMIT_NOFILE)[1]] * 2)
    with contextlib.ExitStack() as stack:
        yield stack


@pytest.fixture
def upstream():
    server = Upstream()
    yield server
    server.stop()


def flood(stack, port, requests):
    socks = []
    for request in requests:
        socks.append(stack.enter_context(socket.create_connection(('127.0.0.1', port), 60)))
        with contextlib.suppress(ConnectionError):
            socks[-1].sendall(request)
    return socks


@pytest.mark.parametrize('files, threads', LIMITS)
@pytest.mark.parametrize('listener', ['port', 'admin_port'])
@pytest.mark.parametrize('start', [b'', b'POST /def'], ids=['silent', 'half a head'])
def test_idle_connections_give_way(start_gate, upstream, stack, files, threads, listener, start):
    gate = start_gate(config=file(upstream, threads=threads, limits={'drain_timeout': '1s'}), preexec=limited(files))
    flood(stack, getattr(gate, listener), [start] * (files + 100))
    assert is_healthy(gate)
    assert [ask(gate.port, write('/default', 1)) for _ in range(2)] == [201, 201]
    assert upstream.effects('/default') == 1
    gate.terminate()
    assert gate.wait_exit() == 0


@pytest.mark.parametrize('files, threads', LIMITS)
@pytest.mark.parametrize('count', [1, 4])
def test_writes_to_slow_upstreams_are_made_once(start_gate, stack, files, threads, count):
    def wait(exchange):
        hold.released.wait()
        created()(exchange)

    hold, upstreams = Hold(), [Upstream() for _ in range(count)]
    paths = ['/default', *(f'/api{n}' for n in range(1, count))]
    for upstream, path in zip(upstreams, paths):
        stack.callback(upstream.stop)
        upstream.always(path, behaviour(wait))
    stack.callback(hold.release)
    gate = start_gate(config=file(*upstreams, threads=threads), preexec=limited(files))
    requests = [write(paths[n % count], n) for n in range(2 * files + 100)]
    with contextlib.ExitStack() as abandoned:
        flood(abandoned, gate.port, requests[:files])
    socks = flood(stack, gate.port, requests[files:])
    assert is_healthy(gate)
    hold.release()
    assert {status_of(sock) for sock in socks} <= {201, 0}
    # Retries are shed until the abandoned writes have ended.
    assert {eventually(functools.partial(ask, gate.port, request)) for request in requests} == {201}
    assert sum(upstream.effects() for upstream in upstreams) == len(requests)
    assert not [line for line in gate.log if '"error"' in line or 'unknown' in line]


@pytest.mark.parametrize('files, threads', LIMITS)
@pytest.mark.parametrize('kind', ['silent', 'tunnel', 'intercepted', 'endpoint'])
def test_proxy_listener_leaves_files_for_the_rest(start_gate, upstream, stack, files, threads, kind):
    other, port = stack.enter_context(socket.create_server(('127.0.0.1', 0), backlog=2048)), reserve()
    far = f'127.0.0.1:{other.getsockname()[1]}'
    settings = file(upstream, threads=threads, accounts={'from': 'key'}, undeclared='record',
                    proxy={'listen': f'127.0.0.1:{port}', 'tunnel': [far]})
    gate = start_gate(config=settings, preexec=limited(files))
    key = gate.key('shop')['key']
    authorization = 'Proxy-Authorization: Basic ' + base64.b64encode(f'a:{key}'.encode()).decode()
    request = {'silent': '', 'endpoint': 'GET /.counterfoil/ca.pem HTTP/1.1\r\nHost: a\r\n\r\n',
               'tunnel': f'CONNECT {far} HTTP/1.1\r\nHost: {far}\r\n{authorization}\r\n\r\n',
               'intercepted': f'CONNECT 127.0.0.1:{upstream.port} HTTP/1.1\r\nHost: a\r\n{authorization}\r\n\r\n'}[kind]
    payment = write(f'{upstream.url}/default', 1).replace(
        b'Host: a', f'Host: 127.0.0.1:{upstream.port}\r\n{authorization}'.encode())
    with contextlib.ExitStack() as held:
        socks = flood(held, port, [request.encode()] * (files + 100))
        assert not request or 200 in {status_of(sock) for sock in socks}
        assert is_healthy(gate)
    eventually(lambda: ask(port, payment) == 201)
    assert upstream.effects('/default') == 1


@pytest.mark.parametrize('files', [12, 20, 64])
def test_too_low_a_limit_is_named_with_one_that_works(tmp_path, start_gate, upstream, files):
    gate = Gate(tmp_path / 'low', config=file(upstream, threads=2))
    ran = subprocess.run(gate.command(), capture_output=True, text=True, preexec_fn=limited(files), timeout=60,
                         check=False)
    wanted = re.search(f'limit of {files} open files is too low .* at least (\\d+)', ' '.join(ran.stderr.split()))
    gate = start_gate(config=file(upstream, threads=2), preexec=limited(int(wanted[1])))
    assert ask(gate.port, write('/default', 1)) == 201
    assert json.loads(gate.wait_log('few-files'))['connections'] >= 8


@pytest.mark.parametrize('files', [256, 1024])
def test_sandbox_serves_beside_idle_connections(stack, files):
    process = stack.enter_context(subprocess.Popen([BINARY, 'sandbox', '--listen', '127.0.0.1:0'], text=True,
                                                   stdout=subprocess.PIPE, preexec_fn=limited(files)))
    stack.callback(process.kill)
    port = int(process.stdout.readline().rpartition(':')[2])
    flood(stack, port, [b''] * (files + 100))
    assert ask(port, b'GET /nothing HTTP/1.1\r\nHost: localhost\r\n\r\n') == 404


@pytest.mark.parametrize('files', [256, pytest.param(1024, marks=pytest.mark.slow)])
def test_run_outlasts_its_gateways_limit(tmp_path, upstream, stack, files):
    shell = Shell(tmp_path)
    stack.callback(shell.stop)
    options = shell.declare(**{name: file(upstream)[name] for name in ('upstreams', 'actions')})
    assert shell.finish(shell.start(options, ['true'], preexec_fn=limited(files))).returncode == 0
    run = shell.open(*options)
    head = (f'POST {upstream.url}/default HTTP/1.1\r\nHost: 127.0.0.1:{upstream.port}\r\n'
            f'Proxy-Authorization: {run.authorization}\r\nContent-Length: 9\r\nExpect: 100-continue\r\n\r\n')
    with contextlib.ExitStack() as held:
        socks = flood(held, run.port, [head.encode()] * files)
        assert any(b'limit of open files' in sock.recv(4096) for sock in socks)
        assert 'limit of open files' in ' '.join(shell.under(options, ['true']).stderr.split())
    eventually(lambda: run.curl('--json', '{"n": 1}', upstream.url + '/default')[0] == 201)
    assert upstream.effects() == 1


@pytest.mark.parametrize('files, threads', LIMITS)
def test_inherited_tls_listener(tmp_path, upstream, certs, stack, files, threads):
    tls = {'certificate': str(certs.certificate), 'key': str(certs.key)}
    gate = Activated(tmp_path, config=file(upstream, threads=threads, tls=tls), tls=certs.client())
    gate.sockets = [stack.enter_context(socket.create_server(('127.0.0.1', 0)))]
    gate.port = gate.sockets[0].getsockname()[1]
    stack.callback(gate.start().stop)
    resource.prlimit(gate.pid, resource.RLIMIT_NOFILE, (files, files))
    with contextlib.ExitStack() as held:
        flood(held, gate.port, [b'\x16\x03\x01'] * (files + 100))
        assert is_healthy(gate)
    gate.wait_gauge('connections_open', 0)
    assert (gate.post('/default', json={'n': 1}).status, upstream.effects()) == (201, 1)


@pytest.mark.parametrize('files, threads', LIMITS)
def test_mcp_sessions_leave_files_for_writes(tmp_path, start_gate, upstream, files, threads):
    servers = {'mail': {'command': [sys.executable, '-IS', str(SERVER), str(tmp_path)]}}
    gate = start_gate(config=file(upstream, threads=threads, mcp_servers=servers, mcp={'max_sessions': 1000}),
                      preexec=limited(files))
    hello = {'jsonrpc': '2.0', 'id': 1, 'method': 'initialize', 'params': {
        'protocolVersion': '2025-06-18', 'capabilities': {}, 'clientInfo': {'name': 'a', 'version': '1'}}}
    responses = [gate.post('/.counterfoil/mcp/mail', json=hello, account=f'user{n}',
                           headers={'Accept': 'application/json, text/event-stream'}) for n in range(files // 4)]
    assert responses[0].status == 200 and b'Too many sessions' in responses[-1].body
    assert is_healthy(gate) and ask(gate.port, write('/default', 1)) == 201
