#!/usr/bin/python3
"""Time an operator's search for the oldest business key on PostgreSQL, among 1,000 and 100,000 writes.

Each store has two real writes, and newer copies of the second's rows. The stores and programs take turns.
Exits with 1 if the larger store takes more than twice as long.
"""
import argparse
import contextlib
import http.client
import json
import statistics
import sys
import tempfile
import time
from pathlib import Path

import postgres
import services

SIZES = 1_000, 100_000
ROUNDS = 21
RATIO_MAX = 2
SEARCHES = {'`op list --business-key`': 'business_key', "The console's search": 'search'}
FILE = '''version: 2
accounts: {from: credential}
undeclared: deny
actions:
  payments: {route: POST /payments, unique: {by: [invoice]}}
'''
RANDOM = "convert_to(md5(random()::text), 'UTF8')"
# A row key starts with its time in milliseconds. Copies keep the terms that the real writes share.
COPIED = {'op': 'op + (i << 16)', 'token': RANDOM, 'downstream': RANDOM, 'identity': f'sha256({RANDOM})',
          'hash': 'CASE WHEN uses > 1 THEN hash ELSE hash # hashtextextended(i::text, 0) END'}
MODELS = {'operation': 'counterfoil.operation', 'rule': 'counterfoil.rule',
          'term': '(SELECT *, count(*) OVER (PARTITION BY hash) AS uses FROM counterfoil.term) term'}


class Store:
    def __init__(self, cleanup: contextlib.ExitStack, folder: Path, upstream: services.Upstream, binary: Path,
                 size: int) -> None:
        database = postgres.Database(cleanup, 'shared_buffers=128MB', 'fsync=off')
        self.gate = services.Gate('gateway', folder, upstream, binary, database.settings, head=FILE)
        cleanup.callback(self.gate.stop)
        self.gate.start()
        self.pay('INV-7')
        self.pay('INV-8')
        second = database.sql('SELECT max(op) FROM counterfoil.operation')
        for table, model in MODELS.items():
            names = database.sql(f"SELECT attname FROM pg_attribute WHERE attrelid = 'counterfoil.{table}'::regclass"
                                 ' AND attnum > 0 AND NOT attisdropped ORDER BY attnum').split()
            database.sql(f'INSERT INTO counterfoil.{table} SELECT {", ".join(COPIED.get(n, n) for n in names)}'
                         f' FROM {model}, generate_series(1::bigint, {size - 2}) i WHERE op = {second};'
                         f' VACUUM ANALYZE counterfoil.{table}')
        self.headers = {'Authorization': 'Bearer ' + (self.gate.data / 'admin-token').read_text().strip()}

    def pay(self, invoice: str) -> None:
        with contextlib.closing(http.client.HTTPConnection(self.gate.address)) as connection:
            connection.request('POST', '/payments', json.dumps({'invoice': invoice}),
                               {'Authorization': 'Bearer shop', 'Content-Type': 'application/json'})
            if (status := connection.getresponse().status) != 201:
                raise RuntimeError(f'a write got {status}')

    def search_ms(self, parameter: str) -> float:
        began = time.monotonic()
        page = json.loads(services.get(self.gate.admin, f'/api/operations?{parameter}=INV-7', self.headers)[1])
        if len(page['operations']) != 1 or page['next']:
            raise RuntimeError(f'the search did not find exactly the oldest write: {page}')
        return 1000 * (time.monotonic() - began)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('--binary', type=Path, default=postgres.ROOT / 'build' / 'counterfoil')
    parser.add_argument('--baseline', type=Path, help='another program to measure beside it')
    options = parser.parse_args()
    programs = {'This': options.binary} | ({'Baseline': options.baseline} if options.baseline else {})
    is_met = True
    with contextlib.ExitStack() as cleanup:
        directory = Path(cleanup.enter_context(tempfile.TemporaryDirectory(prefix='counterfoil-bench-')))
        upstream = services.Upstream(directory / 'upstream')
        cleanup.callback(upstream.stop)
        upstream.start()
        stores = {(name, size): Store(cleanup, directory / f'{name}-{size}', upstream, binary.absolute(), size)
                  for name, binary in programs.items() for size in SIZES}
        print(f'| Search | Program | {SIZES[0]:,} writes, median ms | {SIZES[1]:,} writes | Ratio |')
        print('| --- | --- | ---: | ---: | ---: |')
        for title, parameter in SEARCHES.items():
            rounds = [{key: store.search_ms(parameter) for key, store in stores.items()} for _ in range(ROUNDS)]
            for name in programs:
                small, large = (statistics.median(times[name, size] for times in rounds) for size in SIZES)
                print(f'| {title} | {name} | {small:.1f} | {large:.1f} | {large / small:.2f} |')
                is_met &= name != 'This' or large <= RATIO_MAX * small
    return 0 if is_met else 1


if __name__ == '__main__':
    sys.exit(main())
