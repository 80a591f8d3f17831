"""Measures what a case of `counterfoil drill -- COMMAND` adds to the command's own time. Use `make bench-drill`.

curl makes one payment at the sandbox, directly and in each case. The timeout case is left out, because its fault is a
wait. Exits 1 if a case adds a second or more.
"""
import argparse
import collections
import json
import pathlib
import re
import statistics
import subprocess
import sys
import tempfile
import time

ROUNDS, ADDED_MAX_SECONDS = 5, 1.0
BODY = '{"amount": 4900, "currency": "EUR", "invoice_id": "INV-7"}'
FILE = """version: 2
upstreams: {default: {url: "http://%s"}}
actions: {payments: {route: POST /v1/payments, unique: {by: [invoice_id]}}}
"""


def measure(binary: pathlib.Path, host: str, data: str) -> dict[str, list[float]]:
    """The seconds that each case took beyond the starts of its command."""
    command = ['curl', '-fs', f'http://{host}/v1/payments', '--json', BODY]
    file = pathlib.Path(data, 'counterfoil.yaml')
    file.write_text(FILE % host)
    added = collections.defaultdict(list)
    for _ in range(ROUNDS):
        began = time.monotonic()
        subprocess.run(command, check=True, capture_output=True)
        direct = time.monotonic() - began
        report = subprocess.run([binary, 'drill', '--json', '--config', file, '--skip', 'timeout', '--', *command],
                                check=True, capture_output=True).stdout
        for route in json.loads(report)['scenarios']:
            for case in route['cases']:
                starts = sum(event['text'] == 'the command starts' for event in case['events'])
                added[case['name']].append(case['duration_us'] / 1e6 - starts * direct)
    return added


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('--binary', type=pathlib.Path, default=pathlib.Path('build/counterfoil'))
    binary = parser.parse_args().binary.resolve()
    with tempfile.TemporaryDirectory() as data, subprocess.Popen(
            [binary, 'sandbox', '--listen', '127.0.0.1:0'], stdout=subprocess.PIPE, text=True) as sandbox:
        try:
            assert sandbox.stdout
            added = measure(binary, re.findall(r'127\.0\.0\.1:\d+', sandbox.stdout.readline())[0], data)
        finally:
            sandbox.terminate()
    medians = {name: statistics.median(seconds) for name, seconds in added.items()}
    for name, median in medians.items():
        print(f'{name:14} adds {median:.2f} s')
    return int(max(medians.values()) >= ADDED_MAX_SECONDS)


if __name__ == '__main__':
    sys.exit(main())
