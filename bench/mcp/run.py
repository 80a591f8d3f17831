"""Measures durable MCP writes beside mcp-proxy, which records nothing. Run it with `make bench-mcp`.

Both serve the same stdio server over Streamable HTTP, in alternating rounds. Each call has a
business key. Every response is checked, and the server counts the effects.
"""
import argparse
import contextlib
import http.client
import json
import pathlib
import socket
import statistics
import subprocess
import tempfile
import time
import uuid
from collections.abc import Iterator
from typing import NamedTuple

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[1]
NODE = str(ROOT / 'build-interop/env/bin/node')
PEER = str(ROOT / 'tests/interop/node_modules/mcp-proxy/dist/bin/mcp-proxy.mjs')
SERVER = [NODE, str(HERE / 'server.mjs')]
VERSION = '2025-11-25'
CONNECTIONS = (1, 16)
WAIT_S = 60
WRAPPER_CALLS = 1000
RULES = {'version': 2, 'accounts': {'from': 'credential'},
         'mcp_servers': {'bench': {'command': SERVER, 'read': ['count']}, 'local': {}},
         'actions': {name: {'tool': f'{name}/write', 'unique': {'by': ['ref']}} for name in ('bench', 'local')}}


class Sample(NamedTuple):
    rate: float
    median_ms: float
    p99_ms: float


class Session:
    def __init__(self, port: int, path: str) -> None:
        self.address, self.path = f'127.0.0.1:{port}', path
        self.headers = {'Content-Type': 'application/json', 'Accept': 'application/json, text/event-stream',
                        'MCP-Protocol-Version': VERSION}
        hello = {'protocolVersion': VERSION, 'capabilities': {}, 'clientInfo': {'name': 'bench', 'version': '1'}}
        for _ in range(WAIT_S * 10):
            with contextlib.suppress(ConnectionRefusedError):
                self.post(id=0, method='initialize', params=hello)
                break
            time.sleep(0.1)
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
        before = self.effects()
        output = subprocess.check_output(
            ['wrk', '-t1', f'-c{connections}', f'-d{seconds}s', f'--timeout={WAIT_S}s', f'-s{HERE}/load.lua',
             *(f'-H{name}: {value}' for name, value in self.headers.items()),
             f'http://{self.address}{self.path}', '--', uuid.uuid4().hex], timeout=seconds + WAIT_S)
        calls, duration_us, median_us, p99_us, failed = map(float, output.splitlines()[-1].split())
        effects = self.effects() - before
        if failed or not 0 < calls <= effects <= calls + 2 * max(CONNECTIONS):
            raise SystemExit(f'{self.path}: {calls:.0f} calls, {failed:.0f} failures, {effects} effects')
        return Sample(calls * 1e6 / duration_us, median_us / 1e3, p99_us / 1e3)


def unused_port() -> int:
    with socket.create_server(('127.0.0.1', 0)) as listener:
        return int(listener.getsockname()[1])


def peak_mib(pid: int) -> float:
    return int(pathlib.Path(f'/proc/{pid}/status').read_text().split('VmHWM:')[1].split()[0]) / 1024


@contextlib.contextmanager
def running(command: list[str], log: pathlib.Path) -> Iterator[int]:
    with log.open('wb') as output, subprocess.Popen(command, stdout=output, stderr=output) as process:
        try:
            yield process.pid
        finally:
            if process.poll() is not None:
                print(log.read_text()[-2000:])
            process.terminate()


def wrapper_mib(binary: str, folder: pathlib.Path) -> float:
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


def measure(sessions: dict[str, Session], rounds: int, seconds: int) -> dict[tuple[str, int], Sample]:
    samples: dict[tuple[str, int], list[Sample]] = {(name, count): [] for count in CONNECTIONS for name in sessions}
    for session in sessions.values():
        session.load(max(CONNECTIONS), seconds)  # warms up the JIT compilers
    for _ in range(rounds):
        for (name, count), taken in samples.items():
            taken.append(sessions[name].load(count, seconds))
    return {key: Sample(*(statistics.median(column) for column in zip(*taken))) for key, taken in samples.items()}


def report(results: dict[tuple[str, int], Sample], memory: dict[str, float]) -> None:
    print('| Proxy | Connections | Calls/s | Median, ms | p99, ms | Peak memory, MiB |\n' + '| --- ' * 6 + '|')
    for (name, count), (rate, median_ms, p99_ms) in results.items():
        print(f'| {name} | {count} | {rate:,.0f} | {median_ms:.2f} | {p99_ms:.2f} | {memory[name]:.0f} |')
    if 'baseline' in memory:
        print(f'\nThe baseline has {results["baseline", 1].median_ms / results["mcp-proxy", 1].median_ms:.2f} times '
              "the peer's median at 1 connection.")
    rate = results['counterfoil', 16].rate / results['mcp-proxy', 16].rate
    latency = results['counterfoil', 1].median_ms / results['mcp-proxy', 1].median_ms
    print()
    for is_met, text in [(rate >= 3, f'rate at 16 connections: {rate:.2f} times the peer (target: at least 3)'),
                         (latency <= 1.4, f'median at 1 connection: {latency:.2f} times the peer (target: ≤ 1.4)'),
                         (memory['counterfoil'] < 50, f'gateway: {memory["counterfoil"]:.1f} MiB (target: under 50)'),
                         (memory['wrapper'] < 15, f'wrapper: {memory["wrapper"]:.1f} MiB (target: under 15)')]:
        print('met   ' if is_met else 'MISSED', text)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('--binary', default=str(ROOT / 'build/counterfoil'))
    parser.add_argument('--baseline', help='another optimised build')
    parser.add_argument('--rounds', type=int, default=3, help='the median round is reported')
    parser.add_argument('--seconds', type=int, default=4, help='of each measurement')
    options = parser.parse_args()
    with contextlib.ExitStack() as stack:
        # Not in /tmp, which may be in memory.
        folder = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(dir=ROOT / 'build')))
        sessions, pids = {}, {}
        for name, binary in {'counterfoil': options.binary, 'baseline': options.baseline}.items():
            if not binary:
                continue
            port, config = unused_port(), folder / f'{name}.yaml'
            config.write_text(json.dumps({'listen': f'127.0.0.1:{port}', 'admin': '127.0.0.1:0',
                                          'data': f'{folder}/{name}', **RULES}))
            pids[name] = stack.enter_context(running([binary, 'serve', '--config', str(config)],
                                                     folder / f'{name}.log'))
            sessions[name] = Session(port, '/.counterfoil/mcp/bench')
        port = unused_port()
        peer = stack.enter_context(running([NODE, PEER, '--host', '127.0.0.1', '--port', str(port),
                                            '--server', 'stream', '--no-eventStore', '--', *SERVER],
                                           folder / 'peer.log'))
        sessions['mcp-proxy'] = Session(port, '/mcp')
        results = measure(sessions, options.rounds, options.seconds)
        report(results, {'wrapper': wrapper_mib(options.binary, folder),
                         **{name: peak_mib(pid) for name, pid in pids.items()}, 'mcp-proxy': peak_mib(peer)})


if __name__ == '__main__':
    main()
