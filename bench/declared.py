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
import sqlite3
import ssl
import tempfile
import time
import uuid
from collections.abc import Callable
from pathlib import Path

import fleet
import full_store
import postgres
from fleet import Bench, Subject, Workload, by_name
from rounds import Sample, print_rounds, take_turns

ARRAYS = 24
REUSED_UPSTREAM = '127.0.0.1:28443'  # a stored business key contains its upstream's address
ITEMS = json.dumps([{'id': n, 'ok': True} for n in range(36_000)])


class Client(http.client.HTTPSConnection):
    """One connection through the proxy listener."""

    def __init__(self, bench: Bench, subject: Subject, api_key: str = '') -> None:
        super().__init__(subject.service.address, timeout=120, context=ssl.create_default_context(cafile=subject.ca))
        credentials = base64.b64encode(f'{uuid.uuid4()}:{api_key or subject.key}'.encode()).decode()
        self.set_tunnel(bench.target, headers={'Proxy-Authorization': f'Basic {credentials}'})
        self.connect()

    def pay(self, items: str = '[]') -> int:
        self.request('POST', '/payments', f'{{"invoice_id":"{uuid.uuid4()}","items":{items}}}',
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
        subjects.append(bench.gateway('Baseline', fleet.DECLARED, options.baseline, settings))
    return subjects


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
                 take_turns(by_name(gateways(bench, options, 'threads: 1\n')), options.rounds, burst))


def disk(bench: Bench, options: argparse.Namespace) -> None:
    def space(workload: Workload) -> Sample:
        subject = bench.gateway('gateway', workload)
        writes = bench.load(subject, writes=options.writes)['effects']
        subject.service.stop()
        data = subject.service.folder / 'data'
        with contextlib.closing(sqlite3.connect(data / 'counterfoil.db')) as db:
            # `audit` only queues entries for the log. Tables that a write does not fill have one page.
            [(size,)] = db.execute("SELECT sum(pgsize) FROM dbstat WHERE name <> 'audit' AND path <> '/'")
            [(days,)] = db.execute('SELECT avg(expires_ms - updated_ms) / 86400000 FROM operation')
        audit = sum(file.stat().st_size for file in data.glob('audit*/**/*') if file.is_file())
        return {'database': size / writes / 1000, 'audit': audit / writes / 1000, 'days': days}

    workloads = {'Declared': Workload(is_task=False), 'Declared, in a task': fleet.DECLARED, 'Keyed': fleet.KEYED,
                 'Recorded': Workload('route: POST /other', is_task=False),
                 'Recorded, in a task': Workload('route: POST /other')}
    print_rounds({'database': 'Database, GB per million', 'audit': 'Audit log, GB per million', 'days': 'Days kept'},
                 take_turns(workloads, 1, space), [])


TIMED = {'cost': full_store.cost, 'arrays': arrays, 'postgres': postgres.distance, 'locks': postgres.locks}
PARTS = {**TIMED, 'disk': disk}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('parts', nargs='*', default=list(TIMED), help=f'{", ".join(PARTS)} (default: all but disk)')
    parser.add_argument('--binary', type=Path, default=fleet.ROOT / 'build/counterfoil')
    parser.add_argument('--baseline', type=Path, help='another optimised build, of release 0.7.0 or later')
    parser.add_argument('--directory', default='/var/tmp', help='for the data; on a real disk, and open to Squid')
    parser.add_argument('--rounds', type=int, default=3)
    parser.add_argument('--writes', type=int, default=5000, help='in a round on SQLite')
    parser.add_argument('--seconds', type=float, default=2, help='of a round on PostgreSQL')
    parser.add_argument('--jobs', type=int, default=100, help='in a round of one-write jobs')
    parser.add_argument('--stored', type=int, nargs='+', default=[30_000, 1_000_000], help='the store sizes of cost')
    parser.add_argument('--stores', type=Path, help='keep those stores (2 GB) in this directory, for reuse that day')
    options = parser.parse_args()
    if not set(options.parts) <= set(PARTS):
        parser.error(f'the parts are {", ".join(PARTS)}')
    if min(options.rounds, options.writes, options.jobs, *options.stored) < 1:
        parser.error('--rounds, --writes, --jobs and --stored must be positive')
    for program in options.binary, options.baseline:
        if program and not program.is_file():
            parser.error(f'{program} does not exist')
    os.environ['PATH'] += ':/usr/sbin'
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    for part in options.parts:
        print(f'## {part}\n', flush=True)
        with tempfile.TemporaryDirectory(prefix='counterfoil-bench-', dir=options.directory) as folder, \
                contextlib.ExitStack() as stack:
            address = REUSED_UPSTREAM if options.stores and part == 'cost' else ''
            PARTS[part](Bench(options.binary, Path(folder).resolve(), stack, address), options)


if __name__ == '__main__':
    main()
