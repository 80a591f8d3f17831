"""Measures a write with a business key, in a task, through the proxy listener. Use `make bench-declared`.

docs/reference/performance.md describes the method of each part.
"""
import argparse
import base64
import concurrent.futures
import contextlib
import http.client
import json
import os
import signal
import ssl
import tempfile
import time
import uuid
from collections.abc import Callable
from pathlib import Path

import fleet
from fleet import Bench, Sample, Subject
from tables import print_rounds

STORED = 10_000
ARRAYS = 24
ITEMS = json.dumps([{'id': n, 'ok': True} for n in range(36_000)])
COST = {'rate': 'Writes/s', 'p99': 'p99 ms', 'cpu': 'CPU µs', 'store_cpu': 'Store thread µs',
        'written': 'Bytes written'}


class Client(http.client.HTTPSConnection):
    """One connection through the proxy listener."""

    def __init__(self, bench: Bench, subject: Subject, api_key: str = '') -> None:
        super().__init__(subject.service.address, timeout=120, context=ssl.create_default_context(cafile=subject.ca))
        credentials = base64.b64encode(f'{uuid.uuid4()}:{api_key or subject.key}'.encode()).decode()
        self.set_tunnel(bench.target, headers={'Proxy-Authorization': f'Basic {credentials}'})
        self.connect()

    def pay(self, invoice: str = '', items: str = '[]') -> int:
        self.request('POST', '/payments', f'{{"invoice_id":"{invoice or uuid.uuid4()}","items":{items}}}',
                     {'Content-Type': 'application/json', 'Counterfoil-Task': str(uuid.uuid4())})
        response = self.getresponse()
        response.read()
        return response.status

    def longest_write_ms(self, is_done: Callable[[], bool]) -> float:
        """Sends small writes, one after another."""
        longest = 0.0
        while not longest or not is_done():
            began = time.monotonic()
            status = self.pay()
            assert status == 201, status
            longest = max(longest, time.monotonic() - began)
        return 1000 * longest


def gateways(bench: Bench, options: argparse.Namespace, settings: str = '') -> list[Subject]:
    subjects = [bench.gateway('Counterfoil', settings=settings)]
    if options.baseline:
        subjects.append(bench.gateway('Baseline', fleet.NAMED, options.baseline, settings))
    return subjects


def cost(bench: Bench, options: argparse.Namespace) -> None:
    subjects = [*gateways(bench, options), bench.squid()]
    for subject in subjects:
        bench.load(subject, writes=STORED)
    # Rounds have a number of writes instead of a length, so that the stores stay equally full.
    print_rounds(COST, fleet.take_turns(subjects, options.rounds, lambda each: bench.load(each, writes=options.writes)))


def arrays(bench: Bench, options: argparse.Namespace) -> None:
    def burst(subject: Subject) -> Sample:
        small = Client(bench, subject, subject.command('key', 'create', '--account', 'quiet', '--agent', 'bot'))
        small.pay()
        large = [Client(bench, subject) for _ in range(ARRAYS)]
        cpu_us = subject.service.cpu_us()
        with concurrent.futures.ThreadPoolExecutor(ARRAYS) as pool:
            futures = [pool.submit(client.pay, items=ITEMS) for client in large]
            wait = small.longest_write_ms(lambda: all(future.done() for future in futures))
        for client in small, *large:
            client.close()
        statuses = [future.result() for future in futures]
        assert set(statuses) <= {201, 503}, statuses
        return {'wait': wait, 'sent': statuses.count(201), 'cpu': (subject.service.cpu_us() - cpu_us) / 1000}

    print_rounds({'wait': 'Slowest small write, ms', 'sent': f'Arrays accepted, of {ARRAYS}', 'cpu': 'CPU ms in all'},
                 fleet.take_turns(gateways(bench, options, 'threads: 1\n'), options.rounds, burst))


PARTS = {'cost': cost, 'arrays': arrays}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('parts', nargs='*', default=list(PARTS), help=f'any of {", ".join(PARTS)} (default: all)')
    parser.add_argument('--binary', type=Path, default=fleet.ROOT / 'build/counterfoil')
    parser.add_argument('--baseline', type=Path, help='another build, which gets the equivalent version 1 file')
    parser.add_argument('--directory', default='/var/tmp', help='for the data; on a real disk, and open to Squid')
    parser.add_argument('--rounds', type=int, default=5)
    parser.add_argument('--writes', type=int, default=3000, help='in a round on SQLite')
    options = parser.parse_args()
    if not set(options.parts) <= set(PARTS):
        parser.error(f'the parts are {", ".join(PARTS)}')
    os.environ['PATH'] += ':/usr/sbin'
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    for part in options.parts:
        print(f'## {part}\n', flush=True)
        with tempfile.TemporaryDirectory(prefix='counterfoil-bench-', dir=options.directory) as folder, \
                contextlib.ExitStack() as stack:
            PARTS[part](Bench(options.binary, Path(folder).resolve(), stack), options)


if __name__ == '__main__':
    main()
