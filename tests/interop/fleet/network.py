"""Network namespaces whose only way out is a listening socket that HAProxy holds in each of them."""
import contextlib
import os
import select
import socket
import subprocess
import sys

import pytest

from harness.gate import ROOT
from harness.upstream import Upstream
from servers import installed

BALANCER = '127.0.0.1:8082'
LISTEN = '''
import socket, subprocess
subprocess.run(['ip', 'link', 'set', 'lo', 'up'], check=True)
parent, listener = socket.socket(fileno=0), socket.create_server(('127.0.0.1', 8082))
socket.send_fds(parent, [b'.'], [listener.fileno()])
parent.recv(1)
'''


class Namespace:
    def __init__(self):
        self.link, theirs = socket.socketpair()
        with theirs:
            self.holder = subprocess.Popen(['unshare', '--map-root-user', '--net', sys.executable, '-c', LISTEN],
                                           stdin=theirs, stderr=subprocess.PIPE, text=True)
        _, received, *_ = socket.recv_fds(self.link, 1, 1)
        if not received:
            error = self.holder.communicate()[1]
            assert error.startswith('unshare:'), error
            pytest.skip(f'network namespaces are not permitted: {error}')
        [self.listener] = received

    def start(self, command, env):
        """In a process group of its own."""
        enter = 'nsenter', '--target', self.holder.pid, '--user', '--net', '--preserve-credentials'
        return subprocess.Popen([str(word) for word in (*enter, *command)], env=env, cwd=env['HOME'], text=True,
                                start_new_session=True, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                                stderr=subprocess.PIPE)

    def close(self):
        os.close(self.listener)
        self.link.close()
        self.holder.communicate()


@contextlib.contextmanager
def balancer(namespaces, first, second):
    """Runs the example, unchanged. Each server is a proxy port and an admin port."""
    listeners = [each.listener for each in namespaces]
    env = {'LISTEN': ','.join(f'fd@{fd}' for fd in listeners)}
    for number, (port, admin_port) in enumerate([first, second], 1):
        env |= {f'GATEWAY{number}': f'127.0.0.1:{port}', f'ADMIN_PORT{number}': str(admin_port)}
    with subprocess.Popen([installed('haproxy'), '-db', '-f', ROOT / 'examples/fleet/haproxy.cfg'], env=env,
                          pass_fds=listeners) as process:
        try:
            yield
        finally:
            process.kill()


class PlainProxy(Upstream):
    """Takes a gateway's place and only copies bytes. `ports` maps each host to a loopback port."""

    def __init__(self, ports):
        super().__init__()
        self.ports, self.default = ports, self.tunnel

    def tunnel(self, exchange):
        if exchange.request.method != 'CONNECT':
            return exchange.answer(200)
        with socket.create_connection(('127.0.0.1', self.ports[exchange.request.target])) as server:
            exchange.answer(200, length=False)
            peer = {server: exchange.sock, exchange.sock: server}
            with contextlib.suppress(OSError):
                while (ready := select.select(list(peer), [], [], 60)[0]) and (piece := ready[0].recv(65536)):
                    peer[ready[0]].sendall(piece)
        exchange.close()
