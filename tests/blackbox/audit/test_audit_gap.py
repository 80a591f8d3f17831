"""A deferred audit entry that cannot be written is counted, and leaves a gap entry."""
import json

import pytest

from harness.fault import FOREVER, Machine, needs_machine
from harness.gate import command
from harness.metrics import sample
from harness.waiting import eventually

pytestmark = [needs_machine, pytest.mark.idempotency_keys]


@pytest.fixture
def gate(start_gate, upstream, tmp_path):
    machine = Machine(tmp_path, tmp_path / 'data')
    gate = start_gate(upstream, data=tmp_path / 'data', env=machine.env)
    gate.machine = machine
    return gate


def entries(gate, event):
    done = command('audit', 'show', gate.data, '--json')
    assert done.returncode == 0, done.stderr
    return [entry for entry in map(json.loads, done.stdout.splitlines()) if event in entry['events']]


@pytest.mark.parametrize('stops_at_once', [False, True])
def test_lost_replays_are_counted_and_recorded(gate, path, token, stops_at_once):
    # Shows that each replay has its entry or is counted in one gap entry, even if the gateway stops right away.
    gate.post(path, token)
    assert gate.post(path, token).outcome == 'replayed'
    gate.operation(gate.post(path, token).operation)  # a status read flushes the deferred entries
    assert sample(gate, 'audit_entries_lost_total') == 0
    gate.machine.arm('error', times=FOREVER)
    assert [gate.post(path, token).outcome for _ in range(3)] == ['replayed'] * 3
    eventually(lambda: sample(gate, 'audit_entries_lost_total') == 3)
    gate.wait_log('audit_gap')
    before = sample(gate, 'audit_entries_total')
    gate.machine.disarm()
    if not stops_at_once:
        eventually(lambda: sample(gate, 'audit_entries_total') > before)
    gate.stop()
    assert [entry['reason'] for entry in entries(gate, 'audit_gap')] == ['3 deferred entries could not be written']
    assert len(entries(gate, 'replayed')) == 2
    key = (gate.data / 'keys' / 'audit.vkey').read_text().strip()
    assert command('audit', 'verify', gate.data, '--vkey', key).returncode == 0


def test_a_broken_store_does_not_prevent_shutdown(gate, path, token):
    # Shows that the gap entry is not retried for ever, and that the process log then has the count.
    gate.post(path, token)
    gate.machine.arm('error', times=FOREVER)
    assert gate.post(path, token).outcome == 'replayed'
    gate.terminate()
    gate.wait_exit()
    gate.wait_log('1 deferred entry could not be written')
