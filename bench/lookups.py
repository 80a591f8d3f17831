"""Times an operator's look-ups of the oldest operation in a store that bench_store has filled."""
import json
import pathlib
import statistics
import subprocess
import time
from typing import Any

import services

ROUNDS = 5
INDEX_WAIT_S = 600
INDEX_SEGMENT = 8192
ACTIONS = """actions:
  invoices.pay:
    route: POST /v1/invoices
    fields: {invoice: {type: string, required: true}}
    unique: {by: [invoice]}
"""


def wait_for_index(data: pathlib.Path) -> float:
    """The filler builds no audit index, so the gateway catches up as it does after an upgrade."""
    began = time.monotonic()
    segments = int((data / 'audit/checkpoint').read_text().splitlines()[1]) // INDEX_SEGMENT
    while segments and not (data / 'audit-index' / str(segments - 1)).exists():
        if time.monotonic() - began > INDEX_WAIT_S:
            raise RuntimeError('the audit log was not indexed')
        time.sleep(0.1)
    return time.monotonic() - began


def time_commands(binary: pathlib.Path, data: pathlib.Path) -> dict[str, float]:
    """Median milliseconds of whole commands, including the start of the process."""
    def run(words: list[str]) -> str:
        return subprocess.run([binary, *words, '--data', data, '--json'], capture_output=True, text=True,
                              check=True, timeout=120).stdout

    oldest = json.loads(run(['op', 'list', '--reference', 'charge-0']))['operations'][0]
    medians = {}
    for command, value in (('op list --token', oldest['token']), ('op list --reference', 'charge-0'),
                           ('op list --business-key', 'invoice-0'), ('audit show --op', oldest['id']),
                           ('audit show --token', oldest['token']), ('op explain', 'invoice-0')):
        times = []
        for _ in range(ROUNDS):
            began = time.monotonic()
            if oldest['id'] not in run([*command.split(), value]):
                raise RuntimeError(f'{command} did not find the oldest operation')
            times.append(1000 * (time.monotonic() - began))
        medians[command] = statistics.median(times)
    return medians


def time_searches(gate: Any) -> dict[str, float]:
    """Median milliseconds of the requests that the console's search box makes, one after the other."""
    headers = {'Authorization': 'Bearer ' + (gate.folder / 'data/admin-token').read_text().strip()}

    def search(path: str, name: str, text: str) -> list[dict[str, Any]]:
        found: list[dict[str, Any]] = []
        cursor = ''
        while True:
            page = json.loads(services.get(gate.admin, f'{path}?search={text}{cursor}', headers)[1])
            found += page[name]
            if not page['next']:
                return found
            cursor = f'&cursor={page["next"]}'

    [oldest] = search('/api/operations', 'operations', 'charge-0')
    medians = {}
    for kind, text in (('key', oldest['token']), ('business key', 'invoice-0'), ('customer', 'customer-0')):
        times = []
        for _ in range(ROUNDS):
            began = time.monotonic()
            if search('/api/operations', 'operations', text) != [oldest]:
                raise RuntimeError(f'the search by {kind} did not find the oldest operation')
            search('/api/audit', 'entries', text)
            times.append(1000 * (time.monotonic() - began))
        medians[f'search by {kind}'] = statistics.median(times)
    return medians


def measure(gate: Any, binary: pathlib.Path) -> dict[str, Any]:
    """Starts the stopped gateway with a business key declared, and leaves it stopped and as configured before."""
    config = gate.folder / 'gate.yaml'
    original = config.read_text()
    config.write_text(original + ACTIONS)
    try:
        gate.start()
        index_s = wait_for_index(gate.folder / 'data')
        return {'index_s': index_s, 'ms': {**time_commands(binary, gate.folder / 'data'), **time_searches(gate)}}
    finally:
        gate.stop()
        config.write_text(original)


def report_lines(result: dict[str, Any]) -> list[str]:
    lines = [f'Finding the oldest operation, after {result["index_s"]:.1f} s to index the audit log:', '',
             '| command | median, ms | target, ms | |', '| --- | --- | --- | --- |']
    for command, ms in result['ms'].items():
        target = 100 if command.startswith(('op list', 'search')) else 1000
        lines.append(f'| `{command}` | {ms:.0f} | {target} | {"met" if ms < target else "missed"} |')
    return [*lines, '']
