"""What release 0.4.0 stored in SQLite for repeat detection still replays or holds its retries."""
import pathlib

from harness.fault import Machine, needs_machine

from .. import repeats

pytestmark = needs_machine


def test_tasks_keyless_writes_and_tool_calls_match_their_retries(tmp_path: pathlib.Path) -> None:
    shift = repeats.unpack('sqlite', tmp_path)
    machine = Machine(tmp_path, tmp_path / 'data')
    machine.clock_ms = 1000 * shift
    repeats.check_unpacked(tmp_path, env=machine.env)
