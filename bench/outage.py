"""Counts the BullMQ jobs that finish by themselves when their API has an outage. Use `make bench-outage`.

Each cell of the table has its own worker, gateway, nginx and payments API. Cells mostly wait, so they overlap.
The exit status is 1 if a gateway's cell has a duplicate or a false success, or misses its target.
"""
import argparse
import concurrent.futures
import contextlib
import dataclasses
import json
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time

import services
from outage_api import Payments

ROOT = pathlib.Path(__file__).resolve().parents[1]
JOBS, STRANDED_MAX = 300, 10
SETTLE_SECONDS, SCRAPE_SECONDS, STAGGER_SECONDS, CELL_SECONDS_MAX = 120, 15, 10, 1200


@dataclasses.dataclass(frozen=True)
class Day:
    title: str
    fault: str  # one of the API's, or 'kill' for the gateway
    seconds: int
    starts: tuple[int, ...] = (10,)


# The slowest come first.
DAYS = {
    '502-long': Day('502 for 300 s', 'down', 300),
    '503-long': Day('503 for 300 s', '503', 300),
    'hang-90': Day('90 s hang', 'hang', 90),
    '502': Day('502 for 30 s', 'down', 30),
    '503': Day('503 for 30 s', '503', 30),
    'redeploys': Day('Three 1 s redeploys', 'down', 1, (10, 25, 40)),
    'kills': Day('Three gateway kills', 'kill', 1, (10, 25, 40)),
    'flaky': Day('1% 500s', 'flaky', 60, (0,)),
    'hang-30': Day('30 s hang', 'hang', 30),
    '429': Day('429 for 30 s', '429', 30),
}
COLUMNS = {'direct': 'No gateway', 'key': 'Only a business key', 'probe': 'Probe',
           'both': 'Probe and `downstream_key`', 'downstream': '`downstream_key`'}


@dataclasses.dataclass
class Result:
    finished: int
    duplicates: int
    false_successes: int
    unknown: int

    def __str__(self) -> str:
        faults = {'duplicated': self.duplicates, 'false': self.false_successes, 'unknown': self.unknown}
        notes = ', '.join(f'{count} {name}' for name, count in faults.items() if count)
        return f'{self.finished} ({notes})' if notes else str(self.finished)

    def meets_target(self, day: str, column: str, jobs: int) -> bool:
        if column == 'direct':
            return True
        if self.duplicates or self.false_successes:
            return False
        if column != 'key':
            return self.finished == jobs
        if day in ('502', '503'):
            return self.finished >= jobs - STRANDED_MAX
        return not day.endswith('-long') or self.unknown <= STRANDED_MAX


class Cell(contextlib.ExitStack):
    def __init__(self, options: argparse.Namespace, day: str, column: str, cancelled: threading.Event) -> None:
        super().__init__()
        self.options, self.day, self.column, self.cancelled = options, day, column, cancelled
        self.folder: pathlib.Path = options.output / f'{day}.{column}'
        self.file = self.folder / 'gateway/gate.yaml'
        self.gateway: services.Gate | None = None
        self.series: dict[str, list[float]] = {}

    def run(self, delay: float) -> Result:
        self.sleep(delay)
        self.folder.mkdir()
        began = time.monotonic()
        with self:
            api = self.enter_context(Payments())
            self.callback(api.shutdown)
            nginx = services.Front(self.folder / 'nginx', f'127.0.0.1:{api.server_port}')
            self.callback(nginx.stop)
            nginx.start()
            if self.column != 'direct':
                self.start_gateway(nginx)
            self.follow_day(api, self.start_worker(nginx.address))
            result = self.count(api)
        (self.folder / 'series.json').write_text(json.dumps(self.series))
        print(f'{self.folder.name}: {result} within {time.monotonic() - began:.0f} s', file=sys.stderr)
        return result

    def sleep(self, seconds: float) -> None:
        if self.cancelled.wait(seconds):
            raise concurrent.futures.CancelledError

    def counterfoil(self, *arguments: str) -> str:
        return subprocess.run([self.options.binary, *arguments, '--config', self.file], text=True, check=True,
                              capture_output=True).stdout.strip()

    def start_gateway(self, nginx: services.Front) -> None:
        action: dict[str, object] = {'route': 'POST /v1/payments', 'unique': {'by': ['invoice_id']}}
        if self.column in ('probe', 'both'):
            action['probe'] = {'get': '/v1/payments?invoice_id={invoice_id}',
                               'found': {'status': 200, 'at': '/data/0', 'as': 201},
                               'absent': {'status': 200, 'empty': '/data'},
                               'settle': f'{round(SETTLE_SECONDS * self.options.scale)}s'}
        if self.column in ('downstream', 'both'):
            action['downstream_key'] = 'Idempotency-Key'
        rules = (f'version: 2\naccounts: {{from: {"key" if self.options.proxy else "credential"}}}\n'
                 f'actions:\n  payments.create: {json.dumps(action)}\n')
        self.gateway = services.Gate('gateway', self.file.parent, nginx, self.options.binary, head=rules)
        if self.options.proxy:
            self.gateway.address = services.free_address()
            self.gateway.command += ['--proxy', self.gateway.address]
        self.callback(self.gateway.stop)
        self.gateway.start()

    def start_worker(self, host: str) -> subprocess.Popen[bytes]:
        """Returns when the first job arrives."""
        command = ['node', self.options.output / 'worker/outage_worker.mjs']
        environment = {'PATH': os.environ['PATH'], 'HOME': str(self.folder)}
        if self.gateway and self.options.proxy:
            command[:0] = self.options.binary, 'run', '--gateway', f'http://{self.gateway.address}', '--'
            environment['COUNTERFOIL_KEY'] = self.counterfoil('key', 'create', '--account', 'shop', '--agent', 'bot')
        elif self.gateway:
            host = self.gateway.address
        retries = 'steady' if self.day.endswith('-long') else 'example' if self.column == 'probe' else 'short'
        settings = {'name': self.folder.name, 'redis': self.options.redis, 'host': host, 'retries': retries,
                    'jobs': self.options.jobs, 'scale': self.options.scale, 'results': str(self.folder / 'jobs.json')}
        log = self.folder / 'worker.log'
        worker = self.enter_context(subprocess.Popen([*command, json.dumps(settings)], env=environment,
                                                     stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                                                     stderr=self.enter_context(log.open('w'))))
        self.callback(worker.terminate)
        if not worker.stdout or not worker.stdout.readline():
            raise RuntimeError(f'the worker did not start:\n{log.read_text()}')
        return worker

    def follow_day(self, api: Payments, worker: subprocess.Popen[bytes]) -> None:
        """Injects the faults and scrapes the metrics until every job has finished or used up its attempts."""
        day, began = DAYS[self.day], time.monotonic()
        events = [(start + offset, fault) for start in day.starts
                  for offset, fault in ((0, day.fault), (day.seconds, ''))]
        events += [(second, 'scrape')
                   for second in range(0, round(CELL_SECONDS_MAX / self.options.scale), SCRAPE_SECONDS)]
        for second, event in sorted(events):
            self.sleep(began + second * self.options.scale - time.monotonic())
            if worker.poll() is not None:
                break
            if event == 'scrape':
                for name, value in (self.gateway.metrics() if self.gateway else {}).items():
                    self.series.setdefault(f'counterfoil_{name}', []).append(value)
            elif event == 'kill' and self.gateway:
                self.gateway.stop(signal.SIGKILL)
                self.sleep(day.seconds * self.options.scale)
                self.gateway.start()
            else:
                api.set_fault(event)
        if worker.poll() != 0:
            raise RuntimeError(f'the worker did not finish; see {self.folder}/worker.log')

    def count(self, api: Payments) -> Result:
        """A success is false unless its body is a payment that the API made for that job's invoice."""
        finished = json.loads((self.folder / 'jobs.json').read_text())
        invoices = [payment['invoice_id'] for payment in api.payments.values()]
        confirmed = 0
        for invoice, body in finished.items():
            with contextlib.suppress(ValueError):
                confirmed += json.loads(body) in api.payments_of(invoice)
        unknown = self.gateway.metrics()['operations_open{state="unknown"}'] if self.gateway else 0
        return Result(len(finished), len(invoices) - len(set(invoices)), len(finished) - confirmed, int(unknown))


def install_worker(folder: pathlib.Path) -> None:
    (folder / 'node_modules').symlink_to(ROOT / 'tests/interop/node_modules')
    shutil.copytree(ROOT / 'bindings/npm', folder / 'worker/node_modules/counterfoil')
    for file in 'bench/outage_worker.mjs', 'examples/workers/retries.mjs':
        shutil.copy(ROOT / file, folder / 'worker')


def measure(options: argparse.Namespace) -> dict[tuple[str, str], Result]:
    cells = [(day, column) for day in options.days for column in options.columns]
    cancelled = threading.Event()
    install_worker(options.output)
    with contextlib.ExitStack() as stack:
        options.redis = int(services.free_address().split(':')[1])
        redis = stack.enter_context(subprocess.Popen(
            ['redis-server', '--bind', '127.0.0.1', '--port', str(options.redis), '--save', ''],
            stdout=subprocess.DEVNULL, cwd=options.output))
        stack.callback(redis.terminate)
        pool = stack.enter_context(concurrent.futures.ThreadPoolExecutor(len(cells)))
        stack.callback(cancelled.set)
        runs = {pool.submit(Cell(options, *cell, cancelled).run, number * STAGGER_SECONDS * options.scale): cell
                for number, cell in enumerate(cells)}
        results = {runs[run]: run.result() for run in concurrent.futures.as_completed(runs)}
    return results


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('--binary', type=pathlib.Path, default=ROOT / 'build/counterfoil')
    parser.add_argument('--directory', help="where to make a directory for each cell's data, logs and metrics")
    parser.add_argument('--days', nargs='+', choices=DAYS, default=list(DAYS))
    parser.add_argument('--columns', nargs='+', choices=COLUMNS, default=list(COLUMNS))
    parser.add_argument('--proxy', action='store_true', help='start the workers with `counterfoil run --gateway`')
    parser.add_argument('--scale', type=float, default=1,
                        help='multiplies the jobs, outages, backoff and `settle`, but no timeout; for testing')
    options = parser.parse_args()
    options.binary, options.jobs = options.binary.resolve(), round(JOBS * options.scale)
    if options.jobs < 1:
        parser.error('--scale leaves no jobs')
    options.output = pathlib.Path(tempfile.mkdtemp(prefix='outage-', dir=options.directory)).resolve()
    print(f'Logs and metrics are in {options.output}', file=sys.stderr)
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    results = measure(options)
    print(f'Jobs that finished by themselves, of {options.jobs}. '
          'Any duplicates, false successes and writes left unknown are in parentheses.\n')
    rows = [['Day', *(COLUMNS[column] for column in options.columns)], ['---'] * (1 + len(options.columns))]
    rows += [[DAYS[day].title, *(str(results[day, column]) for column in options.columns)] for day in options.days]
    for row in rows:
        print('|', ' | '.join(row), '|')
    missed = ['.'.join(cell) for cell, result in results.items() if not result.meets_target(*cell, options.jobs)]
    print(f'\nMissed the target: {", ".join(missed)}' if missed else '\nEvery target was met.')
    return bool(missed)


if __name__ == '__main__':
    sys.exit(main())
