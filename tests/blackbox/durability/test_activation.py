"""Socket activation and readiness notification, with the test as the service manager."""
import concurrent.futures
import contextlib
import socket
import threading

import pytest

from harness.activation import Activated
from harness.upstream import Hold, held
from harness.waiting import WAIT_SECONDS


@pytest.fixture
def activated(tmp_path, upstream, file_version):
    with contextlib.ExitStack() as stack:
        def make(*sockets, **env):
            gate = Activated(tmp_path, upstream, env=env, version=file_version)
            gate.sockets = [stack.enter_context(each) for each in sockets]
            stack.callback(gate.stop)
            return gate
        yield make


def listening():
    return socket.create_server(('127.0.0.1', 0))


def test_a_restart_loses_no_connection(activated, upstream, path, token):
    # Shows that clients who never retry all succeed across a drain and a restart.
    gate = activated(listening()).start()
    hold, restarted = Hold(), threading.Event()
    upstream.plan(f'{path}/slow', held(hold))

    def write(client):
        outcomes = []
        while len(outcomes) < 5000 and not restarted.wait(0.005):
            outcomes.append(gate.post(path, f'{token}-{client}-{len(outcomes)}').outcome)
        return outcomes

    with concurrent.futures.ThreadPoolExecutor(5) as pool:
        slow = pool.submit(gate.post, f'{path}/slow', token)
        hold.wait_entered()
        clients = [pool.submit(write, n) for n in range(4)]
        upstream.wait_seen(path)
        gate.terminate()
        gate.wait_log('draining')
        hold.release()
        assert gate.wait_exit() == 0
        with gate.connect() as queued:
            gate.restart()
            restarted.set()
            assert gate.post(f'{path}/slow', token, connection=queued).outcome == 'replayed'
    outcomes = [outcome for client in clients for outcome in client.result()]
    assert set(outcomes) == {'created'} == {slow.result().outcome}
    assert (upstream.effects(path), upstream.effects(f'{path}/slow')) == (len(outcomes), 1)


@pytest.mark.parametrize('env, order', [({}, 1), ({'LISTEN_FDNAMES': 'admin:data'}, -1)])
def test_sockets_are_assigned_by_name_or_order(activated, env, order):
    gate = activated(listening(), listening(), **env).start()
    assert [gate.port, gate.admin_port][::order] == [each.getsockname()[1] for each in gate.sockets]
    assert gate.operator('/api/operations').status == 200


@pytest.mark.parametrize('is_abstract', [True, False])
def test_readiness_is_notified(activated, token, tmp_path_factory, is_abstract):
    address = '@' + token if is_abstract else str(tmp_path_factory.mktemp('n') / 's')
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
        manager.bind(address.replace('@', '\0', is_abstract))
        manager.settimeout(WAIT_SECONDS)
        gate = activated(listening(), NOTIFY_SOCKET=address).start()
        assert manager.recv(100) == b'READY=1'
        assert gate.admin('/readyz').status == 200


@pytest.mark.parametrize('make, names, message', [
    (socket.socket, 'data:admin', 'not a listening TCP socket'),
    (listening, 'data:data', 'FileDescriptorName=admin'),
    (listening, 'proxy:proxy', 'FileDescriptorName=proxy'),
    (listening, 'data', 'LISTEN_FDNAMES'),
    (listening, 'data:admin:', 'LISTEN_FDNAMES'),
    (lambda: socket.socket(type=socket.SOCK_DGRAM), 'data:admin', 'not a listening TCP socket'),
])
def test_unusable_sockets_are_rejected(activated, make, names, message):
    gate = activated(make(), make(), LISTEN_FDNAMES=names).launch()
    assert gate.wait_exit() == 2
    assert message in gate.tail()


def test_the_sockets_of_another_process_are_ignored(activated):
    gate = activated(listening(), LISTEN_PID=1).start()
    assert gate.port != gate.sockets[0].getsockname()[1]


@pytest.mark.parametrize('env', [{'LISTEN_FDS': '1x'}, {'LISTEN_FDS': 2}, {'LISTEN_PID': 'x'}])
def test_malformed_variables_are_rejected(activated, env):
    gate = activated(listening(), **env).launch()
    assert gate.wait_exit() == 2
    assert 'LISTEN_FDS' in gate.tail()
