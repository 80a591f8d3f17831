"""Connections that do not pass the listener."""
import pathlib
import shlex
import socket
import sys

import pytest

from harness.ports import reserve
from harness.run import read_summary
from harness.waiting import eventually

from .files import CONTENT, protect

# These send the start of a request, and stay connected until their input ends.
PYTHON = """import os, select, socket, sys, time
sock = socket.socket()
time.sleep(0.2)  # as for a slow DNS lookup
sock.connect((sys.argv[1], int(sys.argv[2])))
sock.send(sys.argv[3].encode())
os.write(1, b'\\n')
select.select([0], [], [])  # Node.js makes it non-blocking"""
NODE = """require('net').connect(process.argv[1], '127.0.0.1').write('POST', () => console.log());
process.stdin.on('end', process.exit).resume()"""


def python(host, port, *options, data='POST'):
    return shlex.join([sys.executable, *options, '-c', PYTHON, host, str(port), data])


@pytest.fixture
def ports():
    servers = [socket.create_server(('127.0.0.1', 0)) for _ in range(6)]
    yield [server.getsockname()[1] for server in servers]
    for server in servers:
        server.close()


def start_all(shell, options, commands):
    jobs = ''.join(f'{each} <&3 & ' for each in commands)
    process = shell.start(options, ('sh', '-c', f'exec 3<&0; {jobs} wait'))
    assert all(process.stdout.readline() == '\n' for _ in commands)
    return process


@pytest.fixture
def gate(start_gate, plain):
    return start_gate(plain)


def wait_for_lines(gate, count):
    [run] = gate.operator('/api/runs').json()['runs']
    eventually(lambda: gate.operator(f'/api/runs?id={run["id"]}').body.count(b'"no_proxy"') >= count)


def test_process_without_its_hook_is_reported(shell, gate, ports):
    """The last host has no port, and URLs show which ones serve HTTP."""
    (shell.home / 'job.py').write_text(f'URL = "https://localhost:{ports[4]}"\n{PYTHON}')
    named = [word for port in ports[:3] for word in ('--host', f'127.0.0.1:{port}')]
    process = start_all(shell, ('--data', gate.data, *named, '--host', 'localhost'), [
        'NODE_OPTIONS=--max-old-space-size=4096 ' + shlex.join(['node', '-e', NODE, str(ports[0])]),
        'PYTHONPATH=. ' + python('127.0.0.1', ports[1]),
        python('127.0.0.1', ports[2], '-W', 'ignore', '-uI'),
        f'env -i API=http://localhost:{ports[3]}/v1 ' + python('localhost', ports[3]),
        f'{sys.executable} -S job.py localhost {ports[4]} POST'])
    wait_for_lines(gate, 5)
    name = pathlib.Path(sys.executable).resolve().name
    assert {line.partition(' connected directly')[0] for line in read_summary(shell.finish(process).stderr)[1]} == {
        f'127.0.0.1:{ports[0]}: node', f'127.0.0.1:{ports[1]}: {name}', f'127.0.0.1:{ports[2]}: {name}',
        f'localhost:{ports[3]}: {name}', f'localhost:{ports[4]}: {name}'}


@pytest.mark.slow
def test_hook_behind_another_sitecustomize_still_protects(shell, plain):
    """It loads as usercustomize, and the project's own modules run once."""
    (shell.home / 'lib').mkdir()
    for file in ('sitecustomize.py', 'lib/usercustomize.py'):
        (shell.home / file).write_text('print(__name__)')
    (shell.home / 'pay.py').write_text(f"""import http.client
connection = http.client.HTTPConnection('127.0.0.1', {plain.port})
connection.request('POST', '/pay', 'a')
connection.getresponse().read()""")
    ran = shell.under(protect(shell, plain, 'POST /pay', unique={**CONTENT, 'for': '10m'}),
                      ('sh', '-c', 'PYTHONPATH=.:$PYTHONPATH:lib /usr/bin/python3 pay.py;' * 2))
    assert plain.effects('/pay') == 1 and 'directly' not in ran.stderr
    assert ran.stdout.split() == ['sitecustomize', 'usercustomize'] * 2


def test_hook_that_another_sitecustomize_hides_is_reported(shell, gate, ports):
    """Like a virtual environment, -s turns usercustomize off."""
    (shell.home / 'sitecustomize.py').touch()
    process = start_all(shell, ('--data', gate.data, '--host', f'127.0.0.1:{ports[0]}'),
                        ['PYTHONPATH=lib:.:$PYTHONPATH ' + python('127.0.0.1', ports[0], '-s')])
    wait_for_lines(gate, 1)
    assert 'append to' in shell.finish(process).stderr


@pytest.mark.slow
def test_other_connections_are_not_reported(shell, gate, ports):
    """A database, a proxy, a port check, two other names and an unrelated process. A real bypass follows them."""
    named = [word for port in (ports[1], *ports[4:]) for word in ('--host', f'localhost:{port}')]
    last = f'{{ echo; until test -e go; do sleep 0.02; done; {python("localhost", ports[5], "-IS")}; }}'
    process = start_all(shell, ('--data', gate.data, '--host', 'localhost', *named), [
        python('localhost', ports[0], '-IS'), python('localhost', ports[1], '-IS', data=''),
        f'HTTP_PROXY=http://localhost:{ports[0]} ' + python('localhost', ports[0], '-IS'),
        python('127.0.0.1', ports[2]), python('127.0.0.1', ports[3], '-IS') + f' http://127.0.0.1:{ports[3]}', last])
    with socket.create_connection(('127.0.0.1', ports[4])) as unrelated:
        unrelated.send(b'POST')
        (shell.home / 'go').touch()
        wait_for_lines(gate, 1)
        [line] = [line for line in read_summary(shell.finish(process).stderr)[1] if 'directly' in line]
    assert line.startswith(f'localhost:{ports[5]}: ')


def test_hooks_reasons_are_reported(shell):
    """Only with the run's secret."""
    run = shell.open('--host', 'localhost')
    pathlib.Path(run.env['COUNTERFOIL_HOOK'].split()[3]).write_text(
        f'{run.secret} localhost:1 address\n{run.secret} localhost:2 http2\nwrong localhost:3 http2\n')
    run.end()
    address, http2 = run.report
    assert address.startswith('localhost:1: ') and 'address' in address
    assert http2.startswith('localhost:2: ') and 'HTTP/2' in http2


@pytest.mark.parametrize('named, other', [('api.test', 'localhost'), ('localhost', '127.0.0.1')])
def test_closed_loopback_port_refuses_the_connection(shell, named, other):
    """curl --retry-connrefused depends on that. Both spellings keep the user's entries."""
    run = shell.open('--host', named, env={'NO_PROXY': 'own.test'})
    assert run.curl(f'http://{other}:{reserve()}', wait=False).wait() == 7
    assert run.env['no_proxy'] == run.env['NO_PROXY'] and run.env['no_proxy'].startswith('own.test,')
    assert (run.env['COUNTERFOIL_SAVED_NO_PROXY'], run.env['COUNTERFOIL_SAVED_no_proxy']) == ('own.test', '')


def test_run_without_hosts_lists_loopback_ports(shell, plain):
    """So it does not exempt them."""
    assert shell.under((), ('curl', '-s', plain.url)).stderr.endswith(f'--host 127.0.0.1:{plain.port}\n')
