"""Measures a named and an unnamed write under `run --only`, beside a plain write. Use `make bench-named`.

The plain write goes through the baseline's `run`, without --only. Each kind of write has its own gateway and store,
and they take turns in short batches of the same request. The figures are medians of three rounds.
The upstream is nginx over HTTPS, and its log counts the effects.
"""
import argparse
import contextlib
import http.client
import itertools
import pathlib
import statistics
import subprocess
import tempfile
import time
from collections.abc import Iterator

from intercept import HEADERS, NUMBERS, ROOT, Bench

ROUNDS, BATCH, RATIO_MAX = 3, 100, 1.1
BACKGROUND_S = 1.5  # for the work that follows the last response, such as signing the audit log
OPTIONS = {'plain': (), 'named': ('--only', 'POST /issues by ticket'), 'unnamed': ('--only', 'POST /other by ticket')}


class Client:
    def __init__(self, connection: http.client.HTTPSConnection, gateway: int) -> None:
        self.connection, self.gateway = connection, gateway

    def write_ms(self, ticket: int, title: bytes = b'Pump leaks') -> float:
        body, began = b'{"ticket":"T-%d","title":"%s"}' % (ticket, title), time.perf_counter()
        self.connection.request('POST', '/issues', body, HEADERS)
        response = self.connection.getresponse()
        assert (response.status, response.read()) == (201, b'{"id":1}')
        return (time.perf_counter() - began) * 1000

    def gateway_cpu_ms(self) -> float:
        """Python lacks clock_getcpuclockid(), so this builds Linux's clock ID. /proc counts only whole ticks."""
        return time.clock_gettime(~self.gateway << 3 | 2) * 1000


@contextlib.contextmanager
def open_run(bench: Bench, binary: pathlib.Path, kind: str) -> Iterator[Client]:
    arguments = bench.argv(kind, 'sh', '-c', 'env; echo; cat', options=OPTIONS[kind])[1:]
    with subprocess.Popen([binary, *arguments], env=bench.env, text=True, stdin=subprocess.PIPE,
                          stdout=subprocess.PIPE) as run:
        assert run.stdout
        env = dict(line.rstrip('\n').split('=', 1) for line in itertools.takewhile(str.strip, run.stdout))
        assert env, f'{binary} did not start its command'
        try:
            with contextlib.closing(bench.connect(bench.api, env)) as connection:
                yield Client(connection, bench.gateway(kind))
        finally:
            run.communicate()
            bench.stop_gateway(kind)


def measure_round(clients: dict[str, Client], batches: int) -> dict[str, tuple[float, float]]:
    """For each kind of write, its median latency and its gateway's CPU time per write."""
    cpu_ms = {kind: client.gateway_cpu_ms() for kind, client in clients.items()}
    times: dict[str, list[float]] = {kind: [] for kind in clients}
    for order in itertools.islice(itertools.cycle(itertools.permutations(clients)), batches):
        for kind in order:
            times[kind] += map(clients[kind].write_ms, itertools.islice(NUMBERS, BATCH))
    time.sleep(BACKGROUND_S)
    return {kind: (statistics.median(times[kind]), (client.gateway_cpu_ms() - cpu_ms[kind]) / len(times[kind]))
            for kind, client in clients.items()}


def report(rounds: list[dict[str, tuple[float, float]]]) -> None:
    """Each ratio compares writes of the same round."""
    worst = 0.0
    for (index, measure), kind in itertools.product(enumerate(('latency', 'gateway CPU')), OPTIONS):
        lowest, ratio, highest = sorted(each[kind][index] / each['plain'][index] for each in rounds)
        print(f'{measure}, {kind} write: {statistics.median(each[kind][index] for each in rounds):.3f} ms'
              + ('' if kind == 'plain' else f', {ratio:.2f} times a plain one ({lowest:.2f} to {highest:.2f})'))
        worst = max(worst, ratio)
    print(f'target of at most {RATIO_MAX} times a plain write:', 'met' if worst <= RATIO_MAX else 'missed')


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('--binary', type=pathlib.Path, default=ROOT / 'build/counterfoil')
    parser.add_argument('--baseline', type=pathlib.Path, help='the program for the plain write (default: --binary)')
    parser.add_argument('--directory', help='where the data directories go; it should be on a real disk')
    parser.add_argument('--batches', type=int, default=30, help=f'of {BATCH} writes, for each kind and round')
    options = parser.parse_args()
    baseline = (options.baseline or options.binary).resolve()
    with contextlib.ExitStack() as stack:
        folder = stack.enter_context(tempfile.TemporaryDirectory(prefix='counterfoil-bench-', dir=options.directory))
        bench = Bench(options.binary.resolve(), pathlib.Path(folder).resolve())
        bench.rules = ['--host', 'localhost']
        stack.enter_context(bench.nginx())
        clients = {kind: stack.enter_context(open_run(bench, baseline if kind == 'plain' else bench.binary, kind))
                   for kind in OPTIONS}
        ticket = next(NUMBERS)
        for title in (b'First', b'Reworded'):  # one effect, if the pattern applies
            clients['named'].write_ms(ticket, title)
        measure_round(clients, 1)  # opens the connections
        rounds = [measure_round(clients, options.batches) for _ in range(ROUNDS)]
        assert len((bench.folder / 'effects.log').read_text().splitlines()) == next(NUMBERS)
    print(f'baseline for the plain write: {baseline}')
    report(rounds)


if __name__ == '__main__':
    main()
