"""A lost response, an intended repeat and a task's restart end in each kind of container as they do on a host."""
import sys

import pytest

from harness.postgres import ON_POSTGRES
from harness.sandboxes import BELOW_INIT, GVISOR, HOST, PID_1, Containers
from harness.upstream import Hold, held

# Each word is a path to POST to. After a `!`, the client gives up when it reads a line from its input.
JOB = '''
import base64, os, socket, sys, time
credentials, _, proxy = os.environ['http_proxy'][len('http://'):].partition('@')
for word in sys.argv[2:]:
    with socket.socket() as sock:
        sock.connect(('127.0.0.1', int(proxy.split(':')[1])))
        sock.sendall(f'CONNECT {sys.argv[1]} HTTP/1.1\\r\\n'.encode())
        time.sleep(0.05)  # the head arrives in two parts
        sock.sendall(b'Proxy-Authorization: Basic %s\\r\\n\\r\\n' % base64.b64encode(credentials.encode()))
        assert b' 200 ' in sock.recv(1000)
        sock.sendall(f'POST {word.rstrip("!")} HTTP/1.1\\r\\nHost: {sys.argv[1]}\\r\\nConnection: close\\r\\n'
                     'Content-Length: 3\\r\\n\\r\\na=1'.encode())
        result = input() if word.endswith('!') else sock.makefile().read().split()[1]
    print(result, flush=True)
sys.exit(7)
'''


@pytest.fixture(params=[HOST, PID_1, BELOW_INIT, GVISOR], ids=repr)
def containers(request, tmp_path):
    shell = Containers(tmp_path, request.param)
    yield shell
    shell.stop()


def declare(containers, upstream, **settings):
    """The options for a file in which /v1/NAME is sent once for each task, and a longer path until it has a result."""
    actions = {'task': {'route': 'POST /v1/{name}', 'unique': {'per': 'task'}},
               'short': {'route': 'POST /v1/{name}/{a}', 'unique': {'per': 'content'}},
               'long': {'route': 'POST /v1/{name}/{a}/{b}', 'unique': {'per': 'content'}}}
    return containers.declare(upstreams={'default': {'url': upstream.url}}, actions=actions, **settings)


def start(containers, upstream, options, *paths):
    job = sys.executable, '-ISc', JOB, f'127.0.0.1:{upstream.port}', *paths
    return containers.start((*declare(containers, upstream), *options), job)


def give_up(process, hold):
    hold.wait_entered()
    print('left', file=process.stdin, flush=True)
    assert process.stdout.readline() == 'left\n'


@pytest.mark.every_case
def test_lost_response_and_intended_repeat(containers, upstream, path):
    # The retry of a lost response is replayed, and a repeat after a delivered response is sent.
    path += '/note'
    upstream.plan(path, held(hold := Hold()))
    process = start(containers, upstream, (), path + '!', path, path + '/again', path + '/again')
    give_up(process, hold)
    hold.release()
    ran = containers.finish(process)
    assert (ran.returncode, ran.stdout.split()) == (7, ['201'] * 3), ran.stderr
    assert (upstream.effects(path), upstream.effects(path + '/again')) == (1, 2)


@pytest.mark.skipif(ON_POSTGRES, reason='a task needs an API key there')
def test_restarted_task(containers, upstream, path):
    # The first container's command exits during a write. The second one gets that write's response.
    task = ('--task', 'import-42')
    upstream.plan(path, held(hold := Hold()))
    first = start(containers, upstream, task, path + '!')
    give_up(first, hold)
    assert any(('still in flight' if containers.place is HOST else 'waiting up to') in line for line in first.stderr)
    hold.release()
    assert containers.finish(first).returncode == 7
    ran = containers.finish(start(containers, upstream, task, path, path + '/next'))
    assert ran.stdout.split() == ['201'] * 2 and '2 writes, 1 replayed' in ran.stderr, ran.stderr
    assert (upstream.effects(path), upstream.effects(path + '/next')) == (1, 1)
