#!/usr/bin/python3
"""Measure a quiet account's latency beside a busy one, and memory under bursts of large bodies.

The gateway has its default settings, and each scenario gets a new one. The peer is nginx as a
keep-alive proxy; it has no connection limit, does not parse bodies and buffers them on disk.
Exits with 1 if a target is missed.
"""
import argparse
import asyncio
import collections
import json
import pathlib
import resource
import statistics
import sys
import tempfile
import time
import uuid

import services

ROOT = pathlib.Path(__file__).resolve().parent.parent
SLOW_SECONDS = 3
QUIET_WRITES = 40
LATENCY_TARGET_MS = 100
MEMORY_TARGET_MIB = 256
ARRAY = json.dumps([{'id': n, 'ok': True} for n in range(36_000)]).encode()
STRING = json.dumps({'text': 'x' * 1_000_000}).encode()
SCENARIOS = [('800 slow writes', 800, b'{}'), ('100 arrays, 1 MB', 100, ARRAY),
             ('600 strings, 1 MB', 600, STRING)]


async def post(address: str, path: str, account: str, body: bytes) -> str:
    """The response's status code, or 'reset'."""
    reader, writer = await asyncio.open_connection(*address.split(':'))
    try:
        writer.write(f'POST {path} HTTP/1.1\r\nHost: bench\r\nAuthorization: Bearer {account}\r\n'
                     f'Idempotency-Key: {uuid.uuid4()}\r\nContent-Type: application/json\r\n'
                     f'Content-Length: {len(body)}\r\nConnection: close\r\n\r\n'.encode() + body)
        return (await asyncio.wait_for(reader.read(), 120))[9:12].decode() or 'reset'
    except ConnectionError:
        return 'reset'
    finally:
        writer.close()


async def load(address: str, count: int, body: bytes) -> tuple[list[float], dict[str, int]]:
    """The quiet account's latencies in milliseconds, and the busy account's statuses."""
    busy = asyncio.gather(*(post(address, '/slow/', 'busy', body) for _ in range(count)))
    await asyncio.sleep(1)
    latencies, failures = [], []
    for _ in range(QUIET_WRITES):
        began = time.monotonic()
        status = await post(address, '/', 'quiet', b'{}')
        latencies.append((time.monotonic() - began) * 1000)
        if status != '201':
            failures.append(f'quiet {status}')
        await asyncio.sleep(0.025)
    return latencies, dict(collections.Counter([*await busy, *failures]))


def resident_mib(service: services.Service) -> float:
    pages = sum(int(pathlib.Path(f'/proc/{pid}/statm').read_text().split()[1])
                for pid in service.pids)
    return pages * resource.getpagesize() / (1 << 20)


def measure(service: services.Gate | services.Proxy, name: str, count: int, body: bytes) -> bool:
    try:
        service.start()
        latencies, statuses = asyncio.run(load(service.address, count, body))
        time.sleep(2)
        peak: float = service.peak_kib() / 1024
        print(f'| {name} | {service.name} | {statistics.median(latencies):.1f} | '
              f'{max(latencies):.1f} | {peak:.0f} | {resident_mib(service):.0f} | {statuses} |',
              flush=True)
    finally:
        service.stop()
    if body == b'{}':
        return max(latencies) < LATENCY_TARGET_MS and set(statuses) == {'201'}
    return peak < MEMORY_TARGET_MIB and set(statuses) <= {'201', '503'}


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('--binary', type=pathlib.Path, default=ROOT / 'build' / 'counterfoil')
    binary = parser.parse_args().binary.resolve()
    files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (files, files))
    missed = []
    print('| Busy account | Proxy | Quiet median, ms | Quiet maximum, ms | Peak MiB '
          '| MiB afterwards | Statuses |')
    print('| --- ' * 7 + '|')
    with tempfile.TemporaryDirectory(dir=binary.parent) as directory:
        folder = pathlib.Path(directory)
        upstream = services.Upstream(folder / 'upstream', SLOW_SECONDS)
        try:
            upstream.start()
            for n, scenario in enumerate(SCENARIOS):
                measure(services.Proxy(folder / f'nginx{n}', upstream), *scenario)
                gateway = services.Gate('gateway', folder / f'gateway{n}', upstream, binary)
                if not measure(gateway, *scenario):
                    missed.append(scenario[0])
        finally:
            upstream.stop()
    print('Missed targets:', '; '.join(missed) or 'none')
    return 1 if missed else 0


if __name__ == '__main__':
    sys.exit(main())
