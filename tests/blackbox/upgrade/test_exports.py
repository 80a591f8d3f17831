"""Backups and proofs that earlier releases wrote still restore and verify. record_exports.py made the fixtures."""
import json
import subprocess
import time

import pytest

from harness.fault import Machine, needs_machine
from harness.gate import Gate, command
from harness.rules import ruled
from harness.upstream import Upstream

from .record_exports import ACTIONS, BACKUPS, FIXTURES, send


@pytest.fixture(params=FIXTURES)
def release(request):
    return request.param


@pytest.fixture
def recording(release, tmp_path):
    subprocess.run(['tar', '--no-same-owner', '-xpf', FIXTURES[release], '-C', tmp_path], check=True)
    return json.loads((tmp_path / 'recording.json').read_text())


@pytest.fixture
def upstream():
    server = Upstream()
    yield server
    server.stop()


@pytest.fixture(params=BACKUPS)
def restored(request, release, recording, upstream, tmp_path):
    """A gateway on the restored backup. Its clock is just after the recording, so no key ages out."""
    done = command('restore', tmp_path / request.param, '--data', tmp_path / 'data')
    assert done.returncode == 0, done.stderr
    machine = Machine(tmp_path, tmp_path / 'data')
    machine.clock_ms = int(1000 * (recording['time'] + 600 - time.time()))
    gateway = Gate(tmp_path, config=ruled(upstream, ACTIONS[release]), env=machine.env)
    try:
        yield gateway.start()
    finally:
        gateway.stop()


def verify(proof, recording):
    return command('audit', 'verify', '--proof', proof, '--vkey', recording['vkey']).returncode


@needs_machine
def test_a_backup_restores_whole(restored, upstream, recording):
    # Shows that stored keys are answered during and after the hold, and that the audit log continues.
    def assert_remembered():
        paid, lost = send(restored, '/paid'), send(restored, '/lost')
        assert (paid.outcome, paid.operation, paid.body.decode()) == ('replayed', recording['paid'], recording['body'])
        assert (lost.status, lost.state, lost.operation) == (503, 'unknown', recording['lost'])

    assert_remembered()
    assert send(restored, '/new').slug == 'restore-hold'
    assert command('restore', '--acknowledge', '--data', restored.data).returncode == 0
    assert send(restored, '/new').outcome == 'created'
    assert_remembered()
    assert [upstream.effects(path) for path in ('/paid', '/lost', '/new')] == [0, 0, 1]
    restored.terminate()
    assert restored.wait_exit(60) == 0
    done = command('audit', 'verify', '--state', restored.data, '--vkey', recording['vkey'])
    assert done.returncode == 0, done.stdout + done.stderr


@pytest.mark.parametrize('name', BACKUPS)
def test_a_damaged_backup_is_rejected(recording, tmp_path, name):
    # Shows that the released checksum is still checked.
    archive = bytearray((tmp_path / name).read_bytes())
    archive[len(archive) // 2] ^= 1
    (tmp_path / name).write_bytes(archive)
    assert command('restore', tmp_path / name, '--data', tmp_path / 'data').returncode != 0
    assert not (tmp_path / 'data' / 'counterfoil.db').exists()


def test_a_proof_verifies_unless_altered(recording, tmp_path):
    # Shows that a released proof needs only the public key, and still exposes a changed entry.
    proof = tmp_path / 'proof.json'
    assert verify(proof, recording) == 0
    document = json.loads(proof.read_text())
    entries = [item['entry'] for item in document['counterfoil_evidence']]
    assert {entry['operation'] for entry in entries} == {recording['paid']}
    next(entry for entry in entries if entry.get('status') == 201)['status'] = 402
    proof.write_text(json.dumps(document))
    assert verify(proof, recording) == 1


@pytest.mark.parametrize('release', ['c59dc684'])
def test_a_proof_exposes_a_changed_summary(recording, tmp_path):
    proof = tmp_path / 'proof.json'
    assert 'Pay 100 cents' in proof.read_text()
    proof.write_text(proof.read_text().replace('Pay 100 cents', 'Pay 900 cents'))
    assert verify(proof, recording) == 1


@needs_machine
def test_a_new_proof_has_the_released_entries(restored, recording, tmp_path):
    # Shows that this build explains a released operation with the same entries, keys and summary.
    def disclosed(file):
        items = json.loads(file.read_text())['counterfoil_evidence']
        return [(item['entry'], item['time'], item['key'], item.get('summary'), item.get('salt')) for item in items]

    proof = tmp_path / 'new-proof.json'
    done = command('op', 'explain', recording['paid'], '--proof', proof, '--data', restored.data)
    assert done.returncode == 0, done.stderr
    assert verify(proof, recording) == 0
    assert disclosed(proof) == disclosed(tmp_path / 'proof.json')
