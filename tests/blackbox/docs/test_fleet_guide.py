"""The commands of docs/guide/fleet.md."""
from harness.gate import BINARY, ROOT
from harness.ports import reserve
from harness.walk import blocks, walk


def test_walk_through(start_gate, sandbox, tmp_path):
    guide = (ROOT / 'docs/guide/fleet.md').read_text()
    guide = guide.replace(':8082', f':{reserve()}').replace(':9000', f':{sandbox.port}')
    (tmp_path / 'counterfoil').symlink_to(BINARY)
    start_gate(config=blocks(guide, 'config')[0][1], data=tmp_path / 'counterfoil-data')
    assert walk(guide, str, tmp_path) == 3
