"""The `postgres` and `locks` parts of bench/declared.py."""
import argparse
import collections
import concurrent.futures
import contextlib
import os
import re
import subprocess
import tempfile
import threading
import time
from pathlib import Path

import fleet
import services
from relay import Relay
from rounds import Sample, print_rounds, take_turns

TOOL = fleet.ROOT / 'tools' / 'postgres'
SERVER_SETTINGS = 'shared_buffers=1GB', 'max_wal_size=8GB'
DISTANCE_S = 0.001
LOG_LOCK_WAITS = 'log_lock_waits=on', 'deadlock_timeout=1ms'


def output(*command: str | Path, stdin: str = '') -> str:
    return subprocess.run(command, input=stdin, stdout=subprocess.PIPE, text=True, check=True).stdout.strip()


class Database:
    def __init__(self, cleanup: contextlib.ExitStack, *settings: str) -> None:
        self.directory = Path(cleanup.enter_context(tempfile.TemporaryDirectory(prefix='counterfoil-bench-')))
        cleanup.callback(output, TOOL, 'crash', self.directory)
        self.url = output(TOOL, 'start', self.directory, *SERVER_SETTINGS, *settings)
        self.pid = int((self.directory / 'data' / 'postmaster.pid').read_text().split()[0])
        key = self.directory / 'master.key'
        key.touch(0o600)
        key.write_bytes(os.urandom(32))
        self.settings = f'store: {self.url}\nmaster_key: {{file: {key}}}\n'

    def sql(self, script: str) -> str:
        return output('psql', '-XqAt', '-v', 'ON_ERROR_STOP=1', self.url, stdin=script)

    def cpu_us(self) -> float:
        """Includes processes that have exited, such as autovacuum workers."""
        ticks = 0
        for pid in [str(self.pid), *Path(f'/proc/{self.pid}/task/{self.pid}/children').read_text().split()]:
            with contextlib.suppress(OSError):
                ticks += sum(map(int, Path(f'/proc/{pid}/stat').read_text().rpartition(')')[2].split()[11:15]))
        return ticks * 1e6 / services.TICKS

    def counters(self) -> dict[str, float]:
        """Waits for the audit log and purging, so that each round pays for its own background work."""
        for _ in range(services.IDLE_TRIES):
            row = self.sql("""SELECT pg_current_wal_lsn() - '0/0', pg_database_size(current_database())
                WHERE NOT EXISTS (SELECT FROM counterfoil.audit_pending)
                AND coalesce((SELECT min(expires_ms) FROM counterfoil.operation WHERE state > 4)
                             > extract(epoch FROM now() + '1 minute') * 1000, true)""")
            if row:
                return dict(zip(('wal', 'disk'), map(float, row.split('|'))), database_cpu=self.cpu_us())
            time.sleep(0.3)
        raise RuntimeError('the database is still busy long after the load')

    def lock_waits(self) -> list[str]:
        """The lock of each wait that LOG_LOCK_WAITS has logged."""
        return re.findall(r'still waiting for \w+ on (.*) after', (self.directory / 'log').read_text(errors='replace'))


class Cluster:
    """Gateways with proxy listeners and one account, on a database of their own."""

    def __init__(self, bench: fleet.Bench, workload: fleet.Workload, binary: Path | None = None, size: int = 1,
                 is_distant: bool = False) -> None:
        self.bench, self.relay = bench, None
        self.database = Database(bench.stack, *(LOG_LOCK_WAITS if size > 1 else ()))
        settings = self.database.settings
        if is_distant:
            port = int((self.database.directory / 'port').read_text())
            self.relay = bench.stack.enter_context(Relay(port, DISTANCE_S))
            bench.stack.callback(self.relay.shutdown)
            settings = settings.replace(f':{port}/', f':{self.relay.server_address[1]}/')
        self.gateways = [bench.gateway('gateway', workload, binary, settings) for _ in range(size)]
        if self.relay:
            self.gateways[0].more_counters = self.relay.counters
        self.waits: collections.Counter[str] = collections.Counter()

    def begin_round(self) -> None:
        self.before, self.earlier_waits = self.database.counters(), len(self.database.lock_waits())

    def measure(self, seconds: float) -> Sample:
        effects, size = self.bench.upstream.count(), len(self.gateways)
        barrier = threading.Barrier(size, self.begin_round, services.START_S)
        with concurrent.futures.ThreadPoolExecutor(size) as pool:
            runs = list(pool.map(lambda each: self.bench.drive(each, fleet.CONNECTIONS // size, seconds,
                                                               when_warm=barrier.wait), self.gateways))
        assert self.bench.upstream.count() - effects == sum(run['effects'] for run in runs)
        writes, waits = sum(run['writes'] for run in runs), self.database.lock_waits()[self.earlier_waits:]
        self.waits.update(waits)
        used = {name: (value - self.before[name]) / writes for name, value in self.database.counters().items()}
        return {**runs[0], **used, 'rate': sum(run['rate'] for run in runs), 'waits': len(waits),
                'hottest': max(collections.Counter(waits).values(), default=0)}


def distance(bench: fleet.Bench, options: argparse.Namespace) -> None:
    far = {'Declared, 1 ms': Cluster(bench, fleet.DECLARED, is_distant=True),
           'Keyed, 1 ms': Cluster(bench, fleet.KEYED, is_distant=True)}
    pairs = [('Declared, 1 ms', 'Keyed, 1 ms')]
    if options.baseline:
        far['Baseline, 1 ms'] = Cluster(bench, fleet.DECLARED, options.baseline, is_distant=True)
        pairs.append(('Declared, 1 ms', 'Baseline, 1 ms'))
    clusters = {'Declared, local': Cluster(bench, fleet.DECLARED), **far}
    print_rounds({'rate': 'Writes/s', 'round_trips': 'Round trips', 'database_cpu': 'Database CPU µs',
                  'disk': 'Database bytes', 'wal': 'WAL bytes'},
                 take_turns(clusters, options.rounds, lambda each: each.measure(options.seconds)), pairs)


def locks(bench: fleet.Bench, options: argparse.Namespace) -> None:
    clusters = {'In a task': Cluster(bench, fleet.DECLARED, size=3),
                'No task': Cluster(bench, fleet.Workload(is_task=False), size=3)}
    if options.baseline:
        clusters['Baseline, no task'] = Cluster(bench, fleet.Workload(is_task=False), options.baseline, 3)
    print_rounds({'rate': 'Writes/s of three gateways', 'waits': 'Lock waits in a round', 'hottest': 'On one lock'},
                 take_turns(clusters, options.rounds, lambda each: each.measure(options.seconds)), [])
    for name, cluster in clusters.items():
        for lock, count in cluster.waits.most_common(3):
            print(f'- {name}: {count} waits in all for {lock}')
    print()
