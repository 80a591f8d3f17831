"""Measure keyed writes on PostgreSQL beside SQLite, then declared writes. See docs/reference/performance.md."""
import argparse
import collections
import concurrent.futures
import contextlib
import dataclasses
import os
import re
import secrets
import signal
import statistics
import subprocess
import sys
import tempfile
import threading
import time
from pathlib import Path

import fleet
import load
import services
from relay import Relay
from rounds import Sample, print_rounds, take_turns

ROOT = Path(__file__).resolve().parents[1]
TOOL = ROOT / 'tools' / 'postgres'
CONNECTIONS, BATCH = 64, 32
WARM_UP_S = 2
SERVER_SETTINGS = 'shared_buffers=1GB', 'max_wal_size=8GB'
DISTANCE_S = 0.001
LOG_LOCK_WAITS = 'log_lock_waits=on', 'deadlock_timeout=1ms'
QUIET = 'log: {requests: false}\n'

# Copies of one real operation, with random values in the indexed columns. Indexes are built afterwards.
COPIED = {
    'op': 'op - (i << 16)', 'token': "convert_to(md5(i::text), 'UTF8')", 'expires_ms': 'expires_ms - i % 3600000',
    'downstream': "overlay(downstream PLACING convert_to(left(md5(i::text), 7), 'UTF8') FROM 1)",
}
FILL = '''
SET maintenance_work_mem = '256MB';
CREATE TEMP TABLE dropped AS SELECT indexrelid::regclass::text AS name, pg_get_indexdef(indexrelid) AS definition
    FROM pg_index WHERE indrelid = 'counterfoil.operation'::regclass AND NOT indisprimary;
SELECT 'DROP INDEX ' || name FROM dropped \\gexec
INSERT INTO counterfoil.operation SELECT {columns}
    FROM (SELECT * FROM counterfoil.operation ORDER BY op LIMIT 1) model, generate_series({count}::bigint, 1, -1) i;
INSERT INTO counterfoil.name SELECT decode(md5(token), 'hex'), op FROM counterfoil.operation ORDER BY op LIMIT {count};
INSERT INTO counterfoil.writer (slot, completed) VALUES (0, {count});
SELECT definition FROM dropped \\gexec
VACUUM ANALYZE counterfoil.operation, counterfoil.name;
'''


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

    def purge_lag_ms(self) -> float:
        """How long ago the oldest stored operation expired. Purging that has caught up rests for a second."""
        return float(self.sql('SELECT greatest(extract(epoch FROM now()) * 1000 - min(expires_ms), 0)'
                              ' FROM counterfoil.operation WHERE state > 4'))

    def fill(self, count: int) -> None:
        names = self.sql("SELECT attname FROM pg_attribute WHERE attrelid = 'counterfoil.operation'::regclass"
                         ' AND attnum > 0 AND NOT attisdropped ORDER BY attnum').split()
        self.sql(FILL.format(count=count, columns=', '.join(COPIED.get(name, name) for name in names)))
        output(TOOL, 'sql', self.directory, 'CHECKPOINT')


@dataclasses.dataclass
class Setup:
    name: str
    gateways: list[services.Gate]
    database: Database | None
    connections: int = CONNECTIONS
    retention: str = '24h'
    rounds: list[dict[str, float]] = dataclasses.field(default_factory=list)

    def set_retention(self, gateway: services.Gate) -> None:
        config = gateway.folder / 'gate.yaml'
        config.write_text(config.read_text().partition('tokens:')[0] + f'tokens: {{retention: {self.retention}}}\n')
        reloads = gateway.log.read_text().count('"reloaded"')
        os.kill(gateway.pids[0], signal.SIGHUP)
        for _ in range(services.IDLE_TRIES):
            if gateway.log.read_text().count('"reloaded"') > reloads:
                return
            time.sleep(services.IDLE_S)
        raise RuntimeError(f'{self.name} did not reload')

    def counters(self) -> dict[str, float]:
        metrics = [gateway.wait_until_idle() for gateway in self.gateways]
        names = {'commands': 'batch_commands_sum', 'batches': 'batch_commands_count'}
        return {**{name: sum(each[metric] for each in metrics) for name, metric in names.items()},
                **(self.database.counters() if self.database else {}),
                'gateway_cpu': sum(gateway.cpu_us() for gateway in self.gateways)}

    def measure(self, upstream: services.Upstream, seconds: int) -> dict[str, float]:
        for gateway in self.gateways:
            self.set_retention(gateway)
        before, effects, count = self.counters(), upstream.count(), len(self.gateways)
        with concurrent.futures.ThreadPoolExecutor(count) as pool:
            futures = [pool.submit(load.wrk, gateway.address, (self.connections + i) // count, seconds, 'first',
                                   secrets.token_hex(4)) for i, gateway in enumerate(self.gateways)]
        runs = [future.result() for future in futures]
        purge_lag = self.database.purge_lag_ms() if self.database else 0
        after, effects = self.counters(), upstream.count() - effects
        responses = sum(run['requests'] for run in runs)
        # wrk does not count the requests in flight when it stops.
        if any(run['bad_status'] or run['broken'] for run in runs) or \
                not 0 < responses <= effects <= responses + self.connections:
            raise RuntimeError(f'invalid round of {self.name}: {effects} effects for {runs}')
        result = {name: (after[name] - before[name]) / effects for name in after}
        return {**result, 'batch': result['commands'] / result['batches'], 'purge_lag': purge_lag,
                'rate': sum(run['requests'] * 1e6 / run['microseconds'] for run in runs),
                'p99': max(run['p99_us'] for run in runs) / 1000}

    def median(self, name: str) -> float:
        return statistics.median(each.get(name, 0) for each in self.rounds)

    def peak_mib(self) -> float:
        return float(max(gateway.peak_kib() for gateway in self.gateways) / 1024)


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
            runs = list(pool.map(lambda each: self.bench.drive(each, CONNECTIONS // size, seconds,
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


def print_table(setups: list[Setup]) -> None:
    print('| Store | Connections | Writes/s | p99, ms | Batch | Gateway CPU, µs | Database CPU, µs | WAL, bytes '
          '| Peak memory, MiB |\n' + '| --- ' * 9 + '|')
    for setup in setups:
        figures = [setup.connections, *map(setup.median, (
            'rate', 'p99', 'batch', 'gateway_cpu', 'database_cpu', 'wal')), setup.peak_mib()]
        print(f'| {setup.name} |', *(f'{figure:,.0f} |' for figure in figures))


def compare(current: Setup, baseline: Setup, upstream: services.Upstream, options: argparse.Namespace) -> None:
    for setup in (current, baseline):
        setup.measure(upstream, WARM_UP_S)
    for number in range(options.rounds):
        for setup in (baseline, current) if number % 2 else (current, baseline):
            setup.rounds.append(setup.measure(upstream, options.seconds))
    print_table([current, baseline])
    print('\nCurrent ÷ baseline:\n')
    for name in ('rate', 'p99', 'gateway_cpu', 'database_cpu'):
        ratios = [ours[name] / theirs[name] for ours, theirs in zip(current.rounds, baseline.rounds)]
        print(f'- {name}: {statistics.median(ratios):.2f}')


def report(setups: list[Setup]) -> None:
    sqlite, single, batched, *_, large = setups
    print_table(setups)
    print(f'\nCPU and WAL are per write. The database grew by {single.median("disk"):,.0f} bytes per write. '
          f'When the load ended, purging (once a second) was {large.median("purge_lag"):,.0f} ms behind.\n')
    print('| Measure | Target | Result | |\n| --- | --- | --- | --- |')
    for name, relation, target, value in [
        ('First-write rate, relative to SQLite', '≥', 0.4, single.median('rate') / sqlite.median('rate')),
        (f'Database CPU at batches of {batched.median("batch"):.0f}, µs', '≤', 250, batched.median('database_cpu')),
        ('Peak memory of a gateway, MiB', '≤', 64, max(setup.peak_mib() for setup in setups[1:])),
        (f'{large.name}, relative to a new database', '≥', 0.8, large.median('rate') / single.median('rate')),
    ]:
        is_met = value >= target if relation == '≥' else value <= target
        print(f'| {name} | {relation} {target} | {value:.{2 if target < 1 else 0}f} | '
              f'{"met" if is_met else "missed"} |')


def run(cleanup: contextlib.ExitStack, options: argparse.Namespace) -> None:
    directory = Path(cleanup.enter_context(tempfile.TemporaryDirectory(prefix='counterfoil-bench-')))
    upstream = services.Upstream(directory / 'upstream')
    cleanup.callback(upstream.stop)
    upstream.start()

    def gateway(name: str, settings: str = '', binary: Path = options.binary) -> services.Gate:
        started = services.Gate(name, directory / name, upstream, binary.absolute(), QUIET + settings)
        cleanup.callback(started.stop)
        started.start()
        return started

    if options.baseline:
        ours, theirs = Database(cleanup), Database(cleanup)
        compare(Setup('PostgreSQL', [gateway('current', ours.settings)], ours),
                Setup('PostgreSQL, baseline', [gateway('baseline', theirs.settings, options.baseline)], theirs),
                upstream, options)
        return
    small, shared, large = (Database(cleanup) for _ in range(3))
    print(f'Storing {options.stored:,} operations', file=sys.stderr)
    seeder = gateway('large', large.settings)
    load.open_connections(seeder.address, 'seed', 1)[0].close()
    seeder.stop()
    large.fill(options.stored)
    single = Setup('PostgreSQL', [gateway('single', small.settings)], small)
    batched = Setup(f'PostgreSQL, aiming at batches of {BATCH}', single.gateways, small)
    stored = Setup(f'PostgreSQL, {options.stored:,} stored', [gateway('large', large.settings)], large)
    setups = [Setup('SQLite', [gateway('sqlite')], None), single, batched,
              Setup('PostgreSQL, three gateways', [gateway(f'shared{i}', shared.settings) for i in range(3)], shared),
              stored, Setup(f'{stored.name} and purging', stored.gateways, large, retention='100ms')]
    for number in range(options.rounds + 1):
        print(f'Round {number} of {options.rounds}' if number else 'Warming up', file=sys.stderr)
        for setup in setups:
            result = setup.measure(upstream, options.seconds if number else WARM_UP_S)
            if number:
                setup.rounds.append(result)
            elif setup is batched:
                setup.connections = round(CONNECTIONS * BATCH / result['batch'])
    print(f'PostgreSQL {small.sql("SHOW server_version")}, {os.cpu_count()} cores, '
          f'medians of {options.rounds} rounds of {options.seconds} s.\n')
    report(setups)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('--binary', type=Path, default=ROOT / 'build' / 'counterfoil')
    parser.add_argument('--baseline', type=Path, help='only compare with this build, each on a new database')
    parser.add_argument('--rounds', type=int, default=3)
    parser.add_argument('--seconds', type=int, default=5, help='length of a round')
    parser.add_argument('--stored', type=int, default=1_000_000, help='operations in the large database')
    options = parser.parse_args()
    if min(options.rounds, options.seconds, options.stored) < 1:
        parser.error('--rounds, --seconds and --stored must be at least 1')
    if not options.binary.is_file():
        parser.error(f'{options.binary} does not exist: run `make build` first')
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    with contextlib.ExitStack() as cleanup:
        run(cleanup, options)
    print()
    for part in distance, locks:
        with tempfile.TemporaryDirectory(prefix='counterfoil-bench-') as folder, contextlib.ExitStack() as cleanup:
            part(fleet.Bench(options.binary, Path(folder), cleanup), options)


if __name__ == '__main__':
    main()
