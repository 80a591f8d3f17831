"""Markers that release 0.4.0 wrote are still found and hidden.

To regenerate markers-0.4.0.tar.xz, build that release as repeats.py describes, and run this module in its place.
"""
import contextlib
import json
import pathlib
import subprocess
import tarfile
import tempfile
import time

import pytest

from harness.fault import Machine, needs_machine
from harness.gate import Gate
from harness.postgres import ON_POSTGRES
from harness.rules import said
from harness.upstream import drop
from harness.waiting import eventually

from .record import recorded_release, without_owner
from .scenario import start_upstream

pytestmark = [needs_machine, pytest.mark.skipif(ON_POSTGRES, reason='the recording is of SQLite')]
FIXTURE = pathlib.Path(__file__).with_name('markers-0.4.0.tar.xz')
DOWNTIME_SECONDS = 30
WRITES = {  # the path of a write, that of its list, and its body
    'github': ('/repos/a/b/issues', '/repos/a/b/issues', {'title': 'Pump leaks', 'body': 'Badly'}),
    'slack': ('/api/chat.postMessage', '/api/conversations.history', {'channel': 'C1', 'text': 'Pump leaks'}),
}


@pytest.mark.parametrize('profile', WRITES)
def test_an_unknown_write_is_found_by_its_marker(tmp_path: pathlib.Path, profile: str) -> None:
    subprocess.run(['tar', '--no-same-owner', '--strip-components=1', '-xpf', FIXTURE, '-C', tmp_path, profile],
                   check=True)
    (path, listed, body), item = WRITES[profile], json.loads((tmp_path / 'item.json').read_text())
    assert 'counterfoil' in json.dumps(item)
    with contextlib.ExitStack() as stack:
        api = start_upstream()
        stack.callback(api.stop)
        api.always(listed, said([item] if profile == 'github' else {'ok': True, 'messages': [item]}, works=False))
        machine = Machine(tmp_path, tmp_path / 'data')
        machine.clock_ms = 1000 * int(float(item['ts']) + DOWNTIME_SECONDS - time.time())
        gate = Gate(tmp_path, api, options=['--profile', profile], env=machine.env)
        stack.callback(gate.stop)
        gate.start()
        eventually(lambda: gate.operator('/api/operations').json()['operations'][0]['state'] == 'completed')
        assert gate.post(path, json=body).slug == 'upgrade-repeat'  # it had no idempotency key
        shown = gate.get(listed).body
        assert b'Pump leaks' in shown and b'counterfoil' not in shown
        assert 'POST' not in [seen.method for seen in api.seen(path)]


def record(home: pathlib.Path, profile: str) -> None:
    (path, _, body), api = WRITES[profile], start_upstream()
    gate = Gate(home, api, options=['--profile', profile])
    api.plan(path, drop())
    try:
        assert gate.start().post(path, json=body).state == 'unknown'
    finally:
        gate.stop()
        api.stop()
    (home / 'item.json').write_text(json.dumps({**api.seen(path)[0].json(), 'id': 1, 'ts': f'{time.time():.6f}'}))


def main() -> None:
    recorded_release(['bafe7cc0'])
    with tarfile.open(FIXTURE, 'w:xz') as archive:
        for profile in WRITES:
            with tempfile.TemporaryDirectory() as home:
                record(pathlib.Path(home), profile)
                for member in ('data', 'item.json'):
                    archive.add(f'{home}/{member}', f'{profile}/{member}', filter=without_owner)


if __name__ == '__main__':
    main()
