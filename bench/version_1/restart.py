"""Measures the restart of a task of 1,000 and of 10,000 writes. Use `make bench-task`.

The first run makes the writes at nginx over HTTPS. The restart sends them again with a new token, to a new gateway, and
must get every result without a further effect. Exits 1 if a write of the larger task costs more, or memory is too high.
With --baseline, an earlier release takes turns with this one, and a restart must not cost more than it does there.
"""
import argparse
import contextlib
import itertools
import os
import pathlib
import statistics
import subprocess
import sys
import tempfile
import time
import typing

from intercept import ROOT, Bench, memory_mib, run_memory_mib

TOLERANCE, BASELINE_TOLERANCE, MEMORY_MAX_MIB = 1.25, 1.05, 64
BODIES = {'distinct': b'{"title":"issue %d"}', 'identical': b'{"title":"issue"}'}


class Variant(typing.NamedTuple):
    name: str
    binary: pathlib.Path
    options: tuple[str, ...] = ()


class Cost(typing.NamedTuple):
    write_ms: float
    cpu_ms: float  # of the gateway, for each write
    peak_mib: float  # of the gateway and the run together


def cpu_ms(pid: int) -> float:
    user, system = pathlib.Path(f'/proc/{pid}/stat').read_text().rpartition(')')[2].split()[11:13]
    return (int(user) + int(system)) * 1000 / os.sysconf('SC_CLK_TCK')


def run_task(bench: Bench, variant: Variant, kind: str, count: int, token: str) -> Cost:
    bench.binary, data, body = variant.binary.resolve(), f'{variant.name}-{kind}{count}', BODIES[kind]
    argv = bench.argv(data, 'sh', '-c', 'env; echo; cat', options=('--task', 'bench', *variant.options))
    with subprocess.Popen(argv, env=bench.env, text=True, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                          stderr=subprocess.DEVNULL) as run:
        assert run.stdout
        env = dict(line.rstrip('\n').split('=', 1) for line in itertools.takewhile(str.strip, run.stdout))
        try:
            with contextlib.closing(bench.connect(bench.api, env)) as connection:
                connection.connect()
                gateway = bench.gateway(data)
                began, cpu_before = time.perf_counter(), cpu_ms(gateway)
                for number in range(count):
                    connection.request('POST', '/issues', body.replace(b'%d', b'%d' % number),
                                       {'Content-Type': 'application/json', 'Authorization': f'Bearer {token}'})
                    response = connection.getresponse()
                    assert (response.status, response.read()) == (201, b'{"id":1}')
                write_ms = (time.perf_counter() - began) * 1000 / count
            return Cost(write_ms, (cpu_ms(gateway) - cpu_before) / count, memory_mib(gateway) + run_memory_mib(run.pid))
        finally:
            bench.stop_gateway(data)


def effects(bench: Bench) -> int:
    return len((bench.folder / 'effects.log').read_text().splitlines())


def measure(bench: Bench, variants: list[Variant], kind: str, count: int, restarts: int) -> dict[str, Cost]:
    """Returns each variant's median over its restarts, with the peak memory of all its runs."""
    before, medians = effects(bench), {}
    rounds = [[run_task(bench, variant, kind, count, f'token{number}') for variant in variants]
              for number in range(restarts + 1)]
    assert effects(bench) - before == count * len(variants), 'a restart repeated a write'
    for variant, runs in zip(variants, zip(*rounds)):
        times, cpu, peaks = zip(*runs)
        cost = medians[variant.name] = Cost(statistics.median(times[1:]), statistics.median(cpu[1:]), max(peaks))
        print(f'{count:,} {kind} writes, {variant.name}: first run {times[0]:.2f} ms each ({cpu[0]:.2f} CPU), '
              f'restart {cost.write_ms:.2f} ms each ({cost.cpu_ms:.2f} CPU), peak memory {cost.peak_mib:.0f} MiB',
              flush=True)
    return medians


def meets_targets(name: str, small: dict[str, Cost], large: dict[str, Cost]) -> bool:
    cost, baseline = large[name], large.get('baseline')
    growth = cost.write_ms / small[name].write_ms
    print(f'  {name}: a write of the larger restart costs {growth:.2f} times as much')
    if baseline:
        time_ratio, cpu_ratio = cost.write_ms / baseline.write_ms, cost.cpu_ms / baseline.cpu_ms
        print(f"  {name}: it takes {time_ratio:.2f} times the baseline's time and {cpu_ratio:.2f} times its CPU")
        if max(time_ratio, cpu_ratio) > BASELINE_TOLERANCE:
            return False
    return growth <= TOLERANCE and cost.peak_mib < MEMORY_MAX_MIB


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('--binary', type=pathlib.Path, default=ROOT / 'build/counterfoil')
    parser.add_argument('--baseline', type=pathlib.Path, help='the program of release 0.4.0 or later, built alike')
    parser.add_argument('--directory', help='where the data directories go; it should be on a real disk')
    parser.add_argument('--writes', type=int, nargs=2, default=(1000, 10000), metavar=('SMALL', 'LARGE'))
    parser.add_argument('--restarts', type=int, default=3)
    options = parser.parse_args()
    variants = [Variant('default', options.binary), Variant('exact', options.binary, ('--exact',))]
    baseline = [Variant('baseline', options.baseline)] if options.baseline else []
    has_passed = True
    with tempfile.TemporaryDirectory(prefix='counterfoil-bench-', dir=options.directory) as folder:
        bench = Bench(options.binary.resolve(), pathlib.Path(folder).resolve())
        bench.rules = ['--host', 'localhost']
        with bench.nginx():
            for kind in BODIES:
                small, large = (measure(bench, baseline + variants, kind, count, options.restarts)
                                for count in options.writes)
                for variant in variants:
                    has_passed &= meets_targets(variant.name, small, large)
    return 0 if has_passed else 1


if __name__ == '__main__':
    sys.exit(main())
