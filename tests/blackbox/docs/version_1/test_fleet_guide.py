"""docs/version-1/gateway.md against the program."""
from harness.walk import blocks, walk

from .. import test_fleet_guide as current

read = current.read


def test_walk_through(start_gate, sandbox, read, tmp_path):
    # Shows that a task replays a write that has no business key.
    page = read('version-1/gateway.md')
    start_gate(config=blocks(page, 'config')[0][1], data=tmp_path / 'counterfoil-data')
    assert (walk(page, str, tmp_path), sandbox.kinds()['tickets']) == (1, 1)
