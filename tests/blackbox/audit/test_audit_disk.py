"""Pruning leaves only hashes and the entries that verification needs; disk use is exported."""
import pytest

from harness.burst import Burst, metric
from harness.gate import config
from harness.rules import op_json
from harness.waiting import eventually
from audit.test_audit import SOON, close, shown, verify
from audit.test_audit_epochs import audit, erase, report, rotate, wait_erased


def test_bundles_shared_by_epochs_are_pruned(start_gate, upstream, path):
    gate = start_gate(None, config(upstream, audit=SOON))
    bundles = gate.data / 'audit' / 'tile' / 'entries'
    for epoch, key in enumerate(['audit.key', 'audit.1.key', 'audit.2.key']):
        Burst(gate, path, 50, f'epoch{epoch}').responses()
        rotate(gate)
        wait_erased(gate, key)
    last = gate.post(path, 'last')
    erase(gate, 2, '--prune')
    erase(gate, 0, '--prune')
    marks = bundles / '000.expired'
    eventually(lambda: marks.exists() and marks.read_text()[::255] == 'xx')
    assert len(shown(gate, '--token', 'epoch1-0')) == 2
    before = metric(gate, 'disk_used_bytes{part="audit"}')
    assert before > (bundles / '000').stat().st_size > 100_000

    erase(gate, 1, '--prune')
    eventually(lambda: sorted(file.name for file in bundles.glob('000*')) == ['000.kept'])
    eventually(lambda: metric(gate, 'disk_used_bytes{part="audit"}') < before)
    assert 0 < metric(gate, 'disk_free_bytes') < metric(gate, 'disk_size_bytes')
    close(gate)
    gate.restart()
    close(gate)
    assert verify(gate) == ('ok', 0) and not marks.exists()
    assert [report(gate)[name] for name in ('pruned', 'epochs', 'seals')] == [256, 4, 3]
    assert [entry['type'] for entry in shown(gate)].count('certificate') == 3
    assert audit(gate, 'prove', last.operation, '--out', gate.directory).returncode == 0

    kept = (bundles / '000.kept').read_bytes()
    assert len(kept) < 4096
    for damaged in b'', kept[:400], kept + b'x', kept.replace(b'CFA1', b'CFA2', 1):
        (bundles / '000.kept').write_bytes(damaged)
        assert verify(gate) == ('tampered', 1)


@pytest.mark.slow
def test_searches_continue_past_a_pruned_epoch(start_gate, upstream, path):
    gate = start_gate(None, config(upstream, audit=SOON))
    oldest = gate.post(path, 'oldest').operation
    rotate(gate)
    wait_erased(gate, 'audit.key')
    for burst in range(6):
        Burst(gate, path, 50, f'burst{burst}').responses()
    rotate(gate)
    wait_erased(gate, 'audit.1.key')
    bundle = gate.data / 'audit' / 'tile' / 'entries' / '001'
    eventually(bundle.exists)
    erase(gate, 1, '--prune')
    eventually(lambda: not bundle.exists())
    page = gate.operator('/api/audit?token=oldest').json()
    assert [entry['operation'] for entry in page['entries']] == [oldest] * 2 and page['next'] is None
    [explained] = op_json(gate, 'explain', 'oldest', '--proof', gate.directory / 'proof.json')['operations']
    assert explained['attempts'][0]['upstream_status'] == 201
