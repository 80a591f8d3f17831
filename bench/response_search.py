#!/usr/bin/python3
"""Time an operator's search of 10,000 stored responses, and the writes that run beside it, on both stores.

Exits with 1 if a search takes a second or more.
"""
import argparse
import concurrent.futures
import contextlib
import http.client
import json
import statistics
import sys
import tempfile
import time
import uuid
from pathlib import Path

import load
import postgres
import services

RESPONSES = 10_000
WRITERS = 16
ROUNDS = 9
TARGET_MS = 1000


def time_write(connection: http.client.HTTPConnection) -> float:
    began = time.monotonic()
    if load.post(connection, str(uuid.uuid4())) != 201:
        raise RuntimeError('a write failed')
    return 1000 * (time.monotonic() - began)


def time_writes(address: str) -> list[float]:
    with contextlib.closing(http.client.HTTPConnection(address)) as connection:
        return [time_write(connection) for _ in range(RESPONSES // WRITERS)]


def time_search(gate: services.Gate) -> float:
    headers = {'Authorization': 'Bearer ' + (gate.folder / 'data/admin-token').read_text().strip()}
    began = time.monotonic()
    result = json.loads(services.get(gate.admin, '/api/responses?search=INV-7', headers)[1])
    if result['read'] != RESPONSES or not result['next']:
        raise RuntimeError(f'the search did not stop at its limit: {result}')
    return 1000 * (time.monotonic() - began)


def measure(gate: services.Gate) -> bool:
    """Prints one row. True if the target is met."""
    with concurrent.futures.ThreadPoolExecutor(WRITERS) as pool:
        list(pool.map(time_writes, [gate.address] * WRITERS))
        alone, beside = time_writes(gate.address), []
        search = pool.submit(lambda: statistics.median(time_search(gate) for _ in range(ROUNDS)))
        with contextlib.closing(http.client.HTTPConnection(gate.address)) as connection:
            while not search.done():
                beside.append(time_write(connection))
    writes = ' | '.join(f'{statistics.median(times):.1f} ({max(times):.0f})' for times in (alone, beside))
    print(f'| {gate.name} | {search.result():.0f} | {writes} |')
    return search.result() < TARGET_MS


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('--binary', type=Path, default=postgres.ROOT / 'build' / 'counterfoil')
    binary = parser.parse_args().binary.absolute()
    print('| Store | Search, median ms | Write alone, median (max) ms | Write during searches |')
    print('| --- | --- | --- | --- |')
    is_met = True
    with contextlib.ExitStack() as cleanup:
        directory = Path(cleanup.enter_context(tempfile.TemporaryDirectory(prefix='counterfoil-bench-')))
        upstream = services.Upstream(directory / 'upstream')
        cleanup.callback(upstream.stop)
        upstream.start()
        for name, settings in (('SQLite', ''), ('PostgreSQL', postgres.Database(cleanup).settings)):
            gate = services.Gate(name, directory / name, upstream, binary, settings)
            cleanup.callback(gate.stop)
            gate.start()
            is_met &= measure(gate)
    return 0 if is_met else 1


if __name__ == '__main__':
    sys.exit(main())
