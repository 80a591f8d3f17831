"""A port whose server speaks first, as in SMTP and FTP, under a local run, `init` and a central gateway."""
import socketserver
import sys
import threading
from collections.abc import Iterator
from typing import Any

import pytest

from harness.run import Shell
from harness.upstream import Upstream

MAIL = "import smtplib, sys; smtplib.SMTP('127.0.0.1', int(sys.argv[1]), 'localhost').noop()"
NODE_MAIL = "require('net').connect(process.argv[1], '127.0.0.1').on('data', (line) => console.error(`${line}`))"
LATE_REQUEST = """
import http.client, sys, time
connection = http.client.HTTPConnection('127.0.0.1', int(sys.argv[1]))
connection.connect()
time.sleep(2)
connection.request('POST', '/late')
print(connection.getresponse().status)
"""


class Greeter(socketserver.StreamRequestHandler):
    def handle(self) -> None:
        self.wfile.write(b'220 ready\r\n')
        for _ in self.rfile:
            self.wfile.write(b'250 ok\r\n')


@pytest.fixture
def port() -> Iterator[int]:
    with socketserver.ThreadingTCPServer(('127.0.0.1', 0), Greeter) as server:
        server.daemon_threads = True
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield server.server_address[1]
        server.shutdown()


def test_report_does_not_advise_naming_it(shell: Shell, port: int) -> None:
    ran = shell.under((), (sys.executable, '-c', MAIL, str(port)))
    assert ran.returncode == 0 and str(port) not in ran.stderr, ran.stderr


@pytest.mark.every_case
@pytest.mark.parametrize('client', [(sys.executable, '-c', MAIL), ('node', '-e', NODE_MAIL)], ids=['python', 'node'])
@pytest.mark.parametrize('entrance', ['run', 'init', 'central'])
def test_named_port_fails_at_once(shell: Shell, start: Any, port: int, entrance: str, client: tuple[str, ...]) -> None:
    host, command = f'127.0.0.1:{port}', (*client, str(port))
    if entrance == 'run':
        ran = shell.under(shell.configure(version=2, upstreams={'default': {'url': f'http://{host}'}}), command)
    elif entrance == 'init':
        ran = shell.run('init', '--host', host, '--protect', 'POST /mail by to', '--', *command)
    else:
        agent = start(default={'hosts': [host]}).agent()
        ran = shell.under(('--gateway', agent.proxy.url), command, {'COUNTERFOIL_KEY': agent.key['key']})
    assert f'{host} is not HTTP' in ran.stderr, ran.stderr


def test_http_client_may_connect_ahead(shell: Shell, api: Upstream) -> None:
    options = shell.configure(version=2, upstreams={'default': {'url': api.url}})
    ran = shell.under(options, (sys.executable, '-c', LATE_REQUEST, str(api.port)))
    assert (ran.stdout, api.effects('/late')) == ('201\n', 1) and '1 write' in ran.stderr, ran.stderr
