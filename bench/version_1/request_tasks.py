"""Measures tasks of three writes under `serve`, beside the same writes with idempotency keys.

Each kind has its own gateway and SQLite store, and they take turns after each tenth. nginx counts the effects.
"""
import argparse
import contextlib
import pathlib
import subprocess
import tempfile

import services

CONNECTIONS, WRITES_PER_TASK, PARTS = 64, 3, 10
ACTIONS = 'undeclared: record\nactions:\n' + ''.join(
    f'  {name}: {{route: POST /{name}}}\n' for name in ('charges', 'receipts', 'tickets'))


def send(gateway: services.Gate, first: int, count: int) -> float:
    """Returns the seconds that the writes took."""
    output = subprocess.check_output([
        'wrk', '-t1', f'-c{CONNECTIONS}', '-d600s', '--timeout', '60s', '-s',
        str(pathlib.Path(__file__).with_suffix('.lua')), f'http://{gateway.address}', '--', gateway.name,
        str(first), str(count)], text=True)
    gateway.wait_until_idle()
    return float(output.split()[-1])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('--binary', type=pathlib.Path, required=True)
    parser.add_argument('--directory', help='where the data directories go; it should be on a real disk')
    parser.add_argument('--tasks', type=int, default=100_000, help='a multiple of 1,000')
    options = parser.parse_args()
    writes = options.tasks * WRITES_PER_TASK
    with contextlib.ExitStack() as stack:
        folder = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(dir=options.directory))).resolve()
        upstream = services.Upstream(folder / 'upstream')
        keyed, task = (services.Gate(kind, folder / kind, upstream, options.binary.resolve(), head=ACTIONS)
                       for kind in ('keyed', 'task'))
        for service in (upstream, keyed, task):
            stack.callback(service.stop)
        upstream.start()
        keyed.start()
        task.start()
        before = upstream.count()
        seconds: dict[services.Gate, list[float]] = {keyed: [], task: []}
        for first in range(0, writes, writes // PARTS):
            for gateway, parts in seconds.items():
                parts.append(send(gateway, first, writes // PARTS))
        print('| Writes | Per second | CPU µs each | Last tenth ÷ first | Peak MiB |\n| --- | --- | --- | --- | --- |')
        for gateway, parts in seconds.items():
            print(f'| {gateway.name} | {writes / sum(parts):,.0f} | {gateway.cpu_us() / writes:.0f} '
                  f'| {parts[-1] / parts[0]:.2f} | {gateway.peak_kib() / 1024:.0f} |')
        print(f'\nRate of tasks ÷ rate of keyed writes: {sum(seconds[keyed]) / sum(seconds[task]):.2f}')
        assert upstream.count() - before == 2 * writes


if __name__ == '__main__':
    main()
