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
import shutil
import signal
import sqlite3
import ssl
import tempfile
import time
import uuid
from collections.abc import Callable
from itertools import pairwise
from pathlib import Path

import fleet
import postgres
import services
from fleet import Bench, Subject, Workload, by_name
from multiply import multiply
from rounds import Sample, print_rounds, take_turns

STORED = 10_000
ARRAYS = 24
OLDEST_INVOICE = 'invoice-1'
REUSED_UPSTREAM = '127.0.0.1:28443'  # a stored business key contains its upstream's address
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
    print_rounds(COST, take_turns(by_name(subjects), options.rounds,
                                  lambda each: bench.load(each, writes=options.writes)))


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


def filled(bench: Bench, folder: Path, count: int) -> Subject:
    """A gateway with at least `count` business keys. It reuses the folder of an earlier run."""
    if not folder.exists():
        seed = bench.gateway('seed')
        with contextlib.closing(Client(bench, seed)) as client:
            client.pay(OLDEST_INVOICE)
        bench.load(seed, writes=STORED)
        seed.service.stop()
        multiply(seed.service.folder / 'data/counterfoil.db', count)
        folder.parent.mkdir(parents=True, exist_ok=True)
        shutil.move(seed.service.folder, folder)
    (folder / 'log').unlink(missing_ok=True)
    with open(folder / 'data/counterfoil.db', 'rb') as file:  # into the page cache, which may have lost any part of it
        while file.read(1 << 20):
            pass
    return bench.gateway(f'{count:,} stored', folder=folder)


def explain(subject: Subject) -> Sample:
    """Reads one operation again and again during `op explain`. Each read waits for the store thread, not the disk."""
    gateway = subject.service
    assert isinstance(gateway, services.Gate)
    headers = {'Authorization': 'Bearer ' + (gateway.folder / 'data/admin-token').read_text().strip()}
    oldest = json.loads(subject.command('op', 'list', '--business-key', OLDEST_INVOICE, '--json'))['operations'][0]
    times, cpu_us = [time.monotonic()], [gateway.thread_cpu_us('store')]
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        command = pool.submit(subject.command, 'op', 'explain', OLDEST_INVOICE)
        while len(times) < 2 or not command.done():
            assert services.get(gateway.admin, f'/api/operations/{oldest["id"]}', headers)[0] == 200
            times.append(time.monotonic())
            cpu_us.append(gateway.thread_cpu_us('store'))
    assert oldest['id'] in command.result()
    return {'wait': 1000 * max(b - a for a, b in pairwise(times)),
            'store_cpu': max(b - a for a, b in pairwise(cpu_us)) / 1000, 'memory': gateway.peak_kib() / 1024}


def growth(bench: Bench, options: argparse.Namespace) -> None:
    subjects = by_name([filled(bench, (options.stores or bench.folder).resolve() / str(count), count)
                        for count in (options.stored, options.stored // 10)])
    for subject in subjects.values():
        bench.load(subject, writes=options.writes)
    print_rounds(COST, take_turns(subjects, options.rounds, lambda each: bench.load(each, writes=options.writes)))
    print_rounds({'wait': 'Slowest read beside op explain, ms',
                  'store_cpu': "Store thread's CPU ms during one read", 'memory': 'Peak MiB'},
                 take_turns(subjects, options.rounds, explain), [])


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
                 'Recorded, in a task': Workload('route: POST /other'),
                 'Version 1': Workload(version=1, is_task=False), 'Version 1, in a task': fleet.NAMED}
    print_rounds({'database': 'Database, GB per million', 'audit': 'Audit log, GB per million', 'days': 'Days kept'},
                 take_turns(workloads, 1, space), [])


TIMED = {'cost': cost, 'arrays': arrays, 'growth': growth, 'postgres': postgres.distance, 'locks': postgres.locks}
PARTS = {**TIMED, 'disk': disk}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('parts', nargs='*', default=list(TIMED), help=f'{", ".join(PARTS)} (default: all but disk)')
    parser.add_argument('--binary', type=Path, default=fleet.ROOT / 'build/counterfoil')
    parser.add_argument('--baseline', type=Path, help='another build, which gets the equivalent version 1 file')
    parser.add_argument('--directory', default='/var/tmp', help='for the data; on a real disk, and open to Squid')
    parser.add_argument('--rounds', type=int, default=3)
    parser.add_argument('--writes', type=int, default=5000, help='in a round on SQLite')
    parser.add_argument('--seconds', type=float, default=2, help='of a round on PostgreSQL')
    parser.add_argument('--stored', type=int, default=3_000_000, help='business keys in the larger store of growth')
    parser.add_argument('--stores', type=Path, help="keep growth's stores (6 GB) in this directory, and reuse them")
    options = parser.parse_args()
    if not set(options.parts) <= set(PARTS):
        parser.error(f'the parts are {", ".join(PARTS)}')
    os.environ['PATH'] += ':/usr/sbin'
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    for part in options.parts:
        print(f'## {part}\n', flush=True)
        with tempfile.TemporaryDirectory(prefix='counterfoil-bench-', dir=options.directory) as folder, \
                contextlib.ExitStack() as stack:
            address = REUSED_UPSTREAM if options.stores and part == 'growth' else ''
            PARTS[part](Bench(options.binary, Path(folder).resolve(), stack, address), options)


if __name__ == '__main__':
    main()
