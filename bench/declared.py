"""Measures a write with a business key, in a task, through the proxy listener. Use `make bench-declared`.

The parts are:

    cost      writes beside Squid, short jobs, `op explain`, `status` and the purge, on SQLite stores of several sizes
    postgres  writes on PostgreSQL, local and 1 ms away
    locks     the waits for PostgreSQL's locks when three gateways write for one account
    search    the search for a business key on PostgreSQL, among 1,000 and 100,000 writes
    disk      the disk space of each kind of write on SQLite
"""
import argparse
import contextlib
import sqlite3

import fleet
import full_store
import host
import key_search
import postgres
from fleet import Bench, Workload
from rounds import Sample, print_rounds, take_turns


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


TIMED = {'cost': full_store.cost, 'postgres': postgres.distance, 'locks': postgres.locks, 'search': key_search.report}
PARTS = {**TIMED, 'disk': disk}


def main() -> None:
    parser = host.parser(__doc__, rounds=3)
    parser.add_argument('parts', nargs='*', default=list(TIMED), help=f'{", ".join(PARTS)} (default: all but disk)')
    parser.add_argument('--seconds', type=float, default=2, help='of a round on PostgreSQL')
    parser.add_argument('--jobs', type=host.positive, default=100, help='in a round of one-write jobs')
    parser.add_argument('--stored', type=host.positive, nargs='+', default=[30_000, 1_000_000],
                        help='the store sizes of cost')
    full_store.add_options(parser)
    options = parser.parse_args()
    if not set(options.parts) <= set(PARTS):
        parser.error(f'the parts are {", ".join(PARTS)}')
    for part in options.parts:
        print(f'## {part}\n', flush=True)
        with host.workspace(options.directory) as (folder, stack):
            address = full_store.upstream_address(options) if part == 'cost' else ''
            PARTS[part](Bench(options.binary, folder, stack, address), options)


if __name__ == '__main__':
    main()
