"""Counts the requests that fail during routine maintenance. Use `make bench-maintenance`.

Python's Requests (through the proxy) and Node.js (under `run --gateway`) each offer 20 HTTPS writes a second, and
never retry. Clients count failures, and the API counts effects. The exit status is 1 if --binary misses a target.
"""
import argparse
import collections
import concurrent.futures
import contextlib
import dataclasses
import functools
import json
import os
import pathlib
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterator
from typing import Any

import requests  # type: ignore[import]

from harness.activation import Activated
from harness.certs import Certificates
from harness.fleet import Proxy
from harness.gate import Gate
from harness.ports import reserve
from harness.postgres import Server, write_key
from harness.upstream import Upstream, delayed
from harness.waiting import eventually
from proxies import haproxy

ROOT = pathlib.Path(__file__).resolve().parents[1]
CLIENT_RATE, ROLLING_RUNS = 20, 10
IN_FLIGHT_MAX = 16  # for each client; without a limit, one delay leads to more handshakes than a small host can make
API_SECONDS, SLOW_SECONDS, OUTAGE_SECONDS, TIMEOUT_SECONDS, LOAD_SECONDS_MAX = 0.25, 12, 5, 60, 600
STREAM_PAUSES = (4, 1, 6, 1)  # seconds before each piece


@dataclasses.dataclass(frozen=True)
class Result:
    name: str
    status: str  # or the client's error
    seconds: float

    @property
    def has_failed(self) -> bool:
        return self.status not in ('200', '201')


class Site:
    """The API, a tunnelled host, the gateways and the clients of one event."""

    def __init__(self, stack: contextlib.ExitStack, binary: pathlib.Path) -> None:
        self.stack, self.binary = stack, binary
        self.directory = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(prefix='maintenance-')))
        self.certificates = Certificates(self.directory)
        self.api, self.model = (Upstream(self.certificates.server()) for _ in range(2))
        stack.callback(self.api.stop)
        stack.callback(self.model.stop)
        self.api.default = delayed(API_SECONDS)
        self.results: list[Result] = []
        self.settings: dict[str, Any] = {
            'version': 2, 'accounts': {'from': 'key'},
            'upstreams': {'default': {'url': self.api.url, 'ca_file': str(self.certificates.ca)}},
            'actions': {name: {'route': f'POST /{name}', 'unique': {'by': ['invoice']}} for name in ('pay', 'slow')}}
        self.roots, self.proxy_url = self.directory / 'roots.pem', ''
        self.pool = concurrent.futures.ThreadPoolExecutor(IN_FLIGHT_MAX + 1)  # and one for offer()
        self.session = stack.enter_context(requests.Session())
        self.session.trust_env = False
        self.session.mount('https://', requests.adapters.HTTPAdapter(pool_maxsize=IN_FLIGHT_MAX))

    def add_database(self) -> Any:
        server = Server()
        self.stack.callback(server.remove)
        self.settings.update(store=server.start('fsync=on').url, master_key={'file': write_key(self.directory / 'key')})
        return server

    def add_gateway(self, is_activated: bool = False) -> Any:
        port = reserve()
        settings = {**self.settings,
                    'proxy': {'listen': f'127.0.0.1:{port}', 'tunnel': [f'localhost:{self.model.port}']}}
        gate = (Activated if is_activated else Gate)(self.directory / str(port), config=settings,
                                                     env={'FAULT_PROGRAM': str(self.binary)})
        self.stack.callback(gate.stop)
        if is_activated:
            gate.sockets = [self.stack.enter_context(socket.create_server(('127.0.0.1', n))) for n in (0, 0, port)]
            gate.env['LISTEN_FDNAMES'] = 'data:admin:proxy'
        gate.start()
        return Proxy(gate, settings)

    def add_balancer(self, gateways: list[Any]) -> int:
        variables: dict[str, str] = {}
        for n, each in enumerate(gateways, 1):
            variables |= {f'GATEWAY{n}': f'127.0.0.1:{each.port}', f'ADMIN_PORT{n}': str(each.gate.admin_port)}
        return int(self.stack.enter_context(haproxy(ROOT / 'examples/fleet/haproxy.cfg', **variables)))

    def post(self, url: str, name: str, proxy_url: str = '') -> None:
        began = time.monotonic()
        try:
            status = str(self.session.post(url, json={'invoice': name}, proxies={'https': proxy_url or self.proxy_url},
                                           verify=str(self.roots), timeout=TIMEOUT_SECONDS).status_code)
        except requests.RequestException as error:
            status = 'ECONNREFUSED' if 'Connection refused' in str(error) else type(error).__name__
        self.results.append(Result(name, status, time.monotonic() - began))

    def offer(self, done: threading.Event) -> None:
        began = time.monotonic()
        for n in range(CLIENT_RATE * LOAD_SECONDS_MAX):
            if done.wait(began + n / CLIENT_RATE - time.monotonic()):
                return
            self.pool.submit(self.post, self.api.url + '/pay', f'python-{n}')

    @contextlib.contextmanager
    def load(self, gateways: list[Any]) -> Iterator[None]:
        """Writes from two seconds before the block until two seconds after it, and awaits every result."""
        port = self.add_balancer(gateways) if len(gateways) > 1 else gateways[0].port
        key, done, output = gateways[0].agent().key['key'], threading.Event(), self.directory / 'node.jsonl'
        self.roots.write_text(gateways[0].ca() + pathlib.Path(self.certificates.ca).read_text())
        self.proxy_url = f'http://python:{key}@127.0.0.1:{port}'
        argv = [str(self.binary), 'run', '--gateway', f'http://127.0.0.1:{port}', '--', 'node',
                str(ROOT / 'bench/maintenance_client.mjs'), self.api.url + '/pay', str(CLIENT_RATE), str(IN_FLIGHT_MAX)]
        env = {'PATH': os.environ['PATH'], 'HOME': str(self.directory), 'COUNTERFOIL_KEY': key}
        with self.pool, output.open('w') as file, subprocess.Popen(
                argv, env=env, cwd=self.directory, stdin=subprocess.PIPE, stdout=file, stderr=subprocess.PIPE) as node:
            try:
                eventually(output.read_text, what='the first result from Node.js')
                self.pool.submit(self.offer, done)
                time.sleep(2)
                yield
                time.sleep(2)
                assert node.poll() is None, 'Node.js ended early'
            finally:
                done.set()
                node.communicate()
        self.results += [Result(*json.loads(line)) for line in output.read_text().splitlines()]


def restart(*gateways: Any) -> None:
    for each in gateways:
        each.gate.terminate()
        assert each.gate.wait_exit(TIMEOUT_SECONDS) == 0, each.gate.tail()
        each.gate.restart().wait_ready()
        time.sleep(1)  # for the balancer's next check


def rolling_restarts(site: Site) -> None:
    site.add_database()
    gateways = [site.add_gateway(), site.add_gateway()]
    with site.load(gateways):
        for _ in range(ROLLING_RUNS):
            restart(*gateways)


def activated_restart(site: Site) -> None:
    gateway = site.add_gateway(is_activated=True)
    site.api.plan('/slow', delayed(SLOW_SECONDS))
    with site.load([gateway]):
        site.pool.submit(site.post, site.api.url + '/slow', 'slow')
        site.api.wait_seen('/slow')
        restart(gateway)


def stream(exchange: Any) -> None:
    head = b'HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\nConnection: close\r\n\r\n'
    for seconds, piece in zip(STREAM_PAUSES, (head, b'1\r\na\r\n', b'1\r\nb\r\n', b'0\r\n\r\n')):
        exchange.wait(seconds)
        exchange.send(piece)


def restart_during_streams(site: Site) -> None:
    """The streams bypass the balancer, so that the stopping gateway has them all."""
    site.add_database()
    gateways = [site.add_gateway(), site.add_gateway()]
    site.model.default = stream
    with site.load(gateways):
        proxy_url = gateways[0].agent().url
        for n in range(5):
            time.sleep(1)
            site.pool.submit(site.post, site.model.url + '/stream', f'stream-{n}', proxy_url)
            site.model.wait_seen('/stream', n + 1)
        restart(gateways[0])


def database_restarts(site: Site, gateway_count: int) -> None:
    database = site.add_database()
    gateways = [site.add_gateway() for _ in range(gateway_count)]
    with site.load(gateways):
        for shutdown in 'stop', 'crash':
            database.tool(shutdown)
            time.sleep(OUTAGE_SECONDS)
            database.start('fsync=on')
            for each in gateways:
                each.gate.wait_ready()
            time.sleep(3)


@dataclasses.dataclass(frozen=True)
class Event:
    title: str
    run: Callable[[Site], None]
    may_fail: Callable[[str], bool] = lambda status: False  # for a write that the API never gets


EVENTS = {
    'rolling': Event('Ten rolling restarts of two gateways', rolling_restarts),
    'activation': Event('A restart under socket activation, during a 12 s write', activated_restart,
                        lambda status: status == 'UND_ERR_CONNECT_TIMEOUT'),  # fetch() waits for only 10 s
    'tunnel': Event('SIGTERM during five tunnelled streams', restart_during_streams),
    'database': Event('Two PostgreSQL restarts, one gateway',
                      functools.partial(database_restarts, gateway_count=1), lambda status: True),
    'cluster': Event('Two PostgreSQL restarts, two gateways',
                     functools.partial(database_restarts, gateway_count=2), lambda status: True),
}


def measure(event: Event, label: str, binary: pathlib.Path) -> bool:
    """Prints the event's row. Returns whether it met its target."""
    with contextlib.ExitStack() as stack:
        site = Site(stack, binary)
        event.run(site)
    effects = collections.Counter(seen.json()['invoice'] for seen in site.api.seen() + site.model.seen())
    failed = [each for each in site.results if each.has_failed]
    executed = sum(each.name in effects for each in failed)
    duplicates = effects.total() - len(effects)
    false_successes = sum(not each.has_failed and each.name not in effects for each in site.results)
    errors = ', '.join(f'{count} × {name}' for name, count in collections.Counter(e.status for e in failed).items())
    print(f'| {event.title} | {label} | {len(site.results)} | {len(failed)} | {executed} | {duplicates} | '
          f'{false_successes} | {max(each.seconds for each in site.results):.1f} | {errors} |', flush=True)
    return not (executed or duplicates or false_successes) and all(event.may_fail(each.status) for each in failed)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('--binary', type=pathlib.Path, default=ROOT / 'build/counterfoil')
    parser.add_argument('--baseline', type=pathlib.Path, help='another release, which also runs each event')
    parser.add_argument('--events', nargs='+', choices=EVENTS, default=list(EVENTS))
    options = parser.parse_args()
    for binary in options.binary, options.baseline:
        if binary and not os.access(binary, os.X_OK):
            parser.error(f'{binary} is not a program')
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    print('| Event | Program | Requests | Failed | Failed, but executed | Duplicates | False successes | Slowest, s '
          '| Errors |\n' + '| --- ' * 9 + '|')
    missed = []
    for name in options.events:
        if not measure(EVENTS[name], 'current', options.binary.resolve()):
            missed.append(name)
        if options.baseline:
            measure(EVENTS[name], 'baseline', options.baseline.resolve())
    print(f'\nMissed the target: {", ".join(missed)}' if missed else '\nEvery target was met.')
    return bool(missed)


if __name__ == '__main__':
    sys.exit(main())
