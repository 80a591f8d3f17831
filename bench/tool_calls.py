"""Measures durable MCP writes beside mcp-proxy, which records nothing. Use `make bench-mcp`.

Both serve the same stdio server over Streamable HTTP, in alternating rounds. Each call has a
business key. Every response is checked, and the server counts the effects.
"""
import argparse
import contextlib
import http.client
import json
import subprocess
import tempfile
import time
import uuid
from pathlib import Path

import host
import services
from rounds import Rounds, Sample, print_rounds, take_turns

HERE = Path(__file__).resolve().with_name('mcp')
PEER = 'mcp-proxy'
SERVER = ['node', str(HERE / 'server.mjs')]
VERSION = '2025-11-25'
CONNECTIONS = (1, 16)
WAIT_S = 60
WRAPPER_CALLS = 1000
RULES = {'version': 2, 'accounts': {'from': 'credential'},
         'mcp_servers': {'bench': {'command': SERVER, 'read': ['count']}, 'local': {}},
         'actions': {name: {'tool': f'{name}/write', 'unique': {'by': ['ref']}} for name in ('bench', 'local')}}
COLUMNS = {'rate': 'Calls/s', 'p50': 'p50 ms', 'p99': 'p99 ms', 'cpu': 'CPU µs', 'memory': 'Peak MiB so far'}


class Session:
    def __init__(self, service: services.Service, path: str) -> None:
        self.service, self.address, self.path = service, service.address, path
        self.headers = {'Content-Type': 'application/json', 'Accept': 'application/json, text/event-stream',
                        'MCP-Protocol-Version': VERSION}
        hello = {'protocolVersion': VERSION, 'capabilities': {}, 'clientInfo': {'name': 'bench', 'version': '1'}}
        self.post(id=0, method='initialize', params=hello)
        self.post(method='notifications/initialized')

    def post(self, **message: object) -> str:
        with contextlib.closing(http.client.HTTPConnection(self.address, timeout=WAIT_S)) as connection:
            connection.request('POST', self.path, json.dumps({'jsonrpc': '2.0', **message}), self.headers)
            response = connection.getresponse()
            self.headers.setdefault('Mcp-Session-Id', response.headers['Mcp-Session-Id'])
            return response.read().decode()

    def effects(self) -> int:
        time.sleep(0.2)  # for the calls that wrk left behind
        return int(self.post(id=1, method='tools/call', params={'name': 'count'}).split('effect ')[1].split('"')[0])

    def load(self, connections: int, seconds: int) -> Sample:
        before, cpu_us = self.effects(), services.process_cpu_us(self.service.pids[0])
        output = subprocess.check_output(
            ['wrk', '-t1', f'-c{connections}', f'-d{seconds}s', f'--timeout={WAIT_S}s', f'-s{HERE}/load.lua',
             *(f'-H{name}: {value}' for name, value in self.headers.items()),
             f'http://{self.address}{self.path}', '--', uuid.uuid4().hex], timeout=seconds + WAIT_S)
        calls, duration_us, median_us, p99_us, failed = map(float, output.splitlines()[-1].split())
        effects = self.effects() - before
        if failed or not 0 < calls <= effects <= calls + 2 * max(CONNECTIONS):
            raise SystemExit(f'{self.path}: {calls:.0f} calls, {failed:.0f} failures, {effects} effects')
        return {'rate': calls * 1e6 / duration_us, 'p50': median_us / 1e3, 'p99': p99_us / 1e3,
                'cpu': (services.process_cpu_us(self.service.pids[0]) - cpu_us) / calls,
                'memory': peak_mib(self.service.pids[0])}


def peak_mib(pid: int) -> float:
    return int(Path(f'/proc/{pid}/status').read_text().split('VmHWM:')[1].split()[0]) / 1024


def gateway(name: str, binary: Path, folder: Path, stack: contextlib.ExitStack) -> Session:
    config, admin = Path(tempfile.mkdtemp(dir=folder)) / 'counterfoil.yaml', services.free_address()
    service = services.Service(name, config.parent, [binary, 'serve', '--config', config])
    config.write_text(json.dumps({'listen': service.address, 'admin': admin, 'data': f'{config.parent}/data', **RULES}))
    stack.callback(service.stop)
    service.start(admin, '/readyz', 200)
    return Session(service, '/.counterfoil/mcp/bench')


def peer(folder: Path, stack: contextlib.ExitStack) -> Session:
    service = services.Service(PEER, folder, [])
    service.command = ['node', services.peer_modules() / 'mcp-proxy/dist/bin/mcp-proxy.mjs', '--host', '127.0.0.1',
                       '--port', service.address.split(':')[1], '--server', 'stream', '--no-eventStore', '--', *SERVER]
    stack.callback(service.stop)
    service.start(service.address, '/ping', 200)
    return Session(service, '/mcp')


def start(folder: Path, stack: contextlib.ExitStack, options: argparse.Namespace) -> dict[str, Session]:
    sessions = {name: gateway(name, binary, folder, stack) for name, binary in host.programs(options).items()}
    sessions[PEER] = peer(folder, stack)
    for session in sessions.values():
        session.load(max(CONNECTIONS), options.seconds)  # warms up the JIT compilers
    return sessions


def compare(sessions: dict[str, Session], connections: int, options: argparse.Namespace) -> Rounds:
    return take_turns(sessions, options.rounds, lambda session: session.load(connections, options.seconds))


def wrapper_mib(binary: Path, folder: Path) -> float:
    with subprocess.Popen([binary, 'mcp', '--config', folder / 'counterfoil.yaml', '--name', 'local', '--wrap', '--',
                           *SERVER], text=True, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as wrapper:
        assert wrapper.stdout
        for n in range(WRAPPER_CALLS):
            call = {'jsonrpc': '2.0', 'id': n, 'method': 'tools/call',
                    'params': {'name': 'write', 'arguments': {'ref': n}}}
            print(json.dumps(call), file=wrapper.stdin, flush=True)
            if f'"effect {n + 1}"' not in wrapper.stdout.readline():
                raise SystemExit('a call through the wrapper failed')
        return peak_mib(wrapper.pid)


def main() -> None:
    parser = host.parser(__doc__, rounds=3)
    parser.add_argument('--seconds', type=host.positive, default=4, help='of a round')
    options = parser.parse_args()
    with host.workspace(options.directory) as (folder, stack):
        print(host.describe(folder, host.programs(options)), flush=True)
        sessions = start(folder, stack, options)
        for connections in CONNECTIONS:
            print_rounds(COLUMNS, compare(sessions, connections, options), title=f'{connections} connections')
        print(f'A wrapper: {wrapper_mib(options.binary, sessions[host.CURRENT].service.folder):.1f} MiB')


if __name__ == '__main__':
    main()
