"""Two projects that use the same names for different servers, and the writes that release 0.3.0 made for one of them.

To regenerate projects-0.3.0.tar.xz, build that release as record_keyless.py describes, and run:

    COUNTERFOIL_BINARY=../released/build/counterfoil PYTHONPATH=tests/blackbox python3 -m upgrade.projects
"""
import json
import pathlib
import socket
import socketserver
import tarfile
import tempfile
import threading
import typing

from harness.postgres import with_store
from harness.run import Run, Shell, pipe, read_head
from harness.upstream import Upstream, answer, drop

from .record import recorded_release, without_owner

FIXTURE = pathlib.Path(__file__).with_name('projects-0.3.0.tar.xz')
MONEY = {'type': 'money', 'currency': 'EUR', 'unit': 'minor', 'required': True}
UNIQUE = {'by': ['invoice'], 'for': 'forever'}
ACTIONS = {
    'pay': {'route': 'POST /pay', 'fields': {'invoice': {'type': 'string'}, 'amount': MONEY}, 'unique': UNIQUE,
            'opens_budget': {'id': 'response/id', 'amount': 'amount'}},
    'refund': {'route': 'POST /refund/{payment}', 'fields': {'amount': MONEY},
               'budget': {'of': 'payment', 'amount': 'amount', 'if_unknown': 'allow'}},
    'deploy': {'route': 'POST /deploy/{service}', 'retention': '3650d', 'fields': {'version': {'type': 'integer'}},
               'lock': {'on': ['service'], 'version': 'version'}},
    'mail': {'route': 'POST /mail', 'retention': '3650d'},
    'bill': {'tool': 'shop/write', 'fields': {'invoice': {'type': 'string'}}, 'unique': UNIQUE},
}


class Tunnel(socketserver.BaseRequestHandler):
    server: 'Projects'

    def handle(self) -> None:
        name = read_head(self.request).decode().split()[1].partition('.')[0]
        with socket.create_connection(('127.0.0.1', self.server.apis[name].port)) as api:
            self.request.sendall(b'HTTP/1.1 200 OK\r\n\r\n')
            threading.Thread(target=pipe, args=(self.request, api), daemon=True).start()
            pipe(api, self.request)


class Projects(socketserver.ThreadingTCPServer):
    """It is also the proxy that leads to their mocks, so that the stored hosts need no fixed port."""
    daemon_threads = True

    def __init__(self, shell: Shell) -> None:
        super().__init__(('127.0.0.1', 0), Tunnel)
        self.shell, self.apis = shell, {'live': Upstream(), 'staging': Upstream()}
        for name, api in self.apis.items():
            api.always('/pay', answer(201, [('Content-Type', 'application/json')], result_of(name)[1].encode()))
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def server_close(self) -> None:
        self.shutdown()
        for api in self.apis.values():
            api.stop()
        super().server_close()

    def options(self, name: str, host: str = '', url: str = '', **more: str) -> tuple[str, pathlib.Path]:
        upstream = {'url': url or f'http://{name}.test', 'hosts': [host or f'{name}.test'],
                    'proxy': f'http://127.0.0.1:{self.server_address[1]}'}
        settings = {'data': str(self.shell.data), 'upstreams': {'default': upstream}, 'actions': ACTIONS,
                    'mcp_servers': {'shop': {}}, **more}
        file = self.shell.home / f'{name}.yaml'
        file.write_text(with_store(json.dumps(settings), self.shell.data))
        return '--config', file

    def open(self, name: str, host: str = '', **more: str) -> 'Project':
        return Project(self.shell.open(*self.options(name, host, **more)), host or f'{name}.test')

    def bill(self, name: str, **more: str) -> typing.Any:
        """Calls a wrapped tool."""
        client = self.shell.connect(*self.options(name, **more), '--name', 'shop', parent=('env', f'SHOP_ENV={name}'))
        result = client.call(invoice='a')
        client.close()
        return result


class Project(typing.NamedTuple):
    run: Run
    host: str

    def post(self, path: str, key: str = '', **body: object) -> tuple[int, str]:
        status, text = self.run.curl('-H', 'Authorization: Bearer one', '-H', f'Idempotency-Key:{key}',
                                     '--json', json.dumps(body), f'http://{self.host}{path}')
        return status, text

    def pay(self, invoice: str, key: str = '') -> tuple[int, str]:
        return self.post('/pay', key, invoice=invoice, amount=100)


def result_of(name: str) -> tuple[int, str]:
    return 201, json.dumps({'id': name})


def record(projects: Projects) -> None:
    live = projects.open('live')
    assert live.pay('keyless') == live.pay('keyed', 'key') == result_of('live')
    assert live.post('/refund/live', amount=60)[0] == live.post('/deploy/free', version=0)[0] == 201
    projects.apis['live'].plan('/deploy/held', drop())
    assert live.post('/deploy/held', 'lost')[0] == 504
    projects.apis['live'].plan('/mail', drop())
    assert live.post('/mail')[0] == 504
    live.run.end()
    projects.shell.stop_gateway()
    aliased = projects.open('live', 'api.test')
    assert aliased.pay('aliased') == result_of('live')
    aliased.run.end()
    projects.bill('live')
    projects.shell.stop_gateway()


def main() -> None:
    recorded_release(['c59dc684'])
    with tempfile.TemporaryDirectory() as home, Projects(Shell(pathlib.Path(home))) as projects:
        try:
            record(projects)
        finally:
            projects.shell.stop()
        with tarfile.open(FIXTURE, 'w:xz') as archive:
            for member in sorted(projects.shell.data.iterdir()):
                if member.name not in ('attach', 'lock', 'gate.log'):
                    archive.add(member, member.name, filter=without_owner)


if __name__ == '__main__':
    main()
