"""What release 0.4.0 stored in SQLite for repeat detection still replays or holds its retries."""
import contextlib
import pathlib
import sqlite3

from harness.fault import Machine, needs_machine

from . import repeats

pytestmark = needs_machine


def test_tasks_keyless_writes_and_tool_calls_match_their_retries(tmp_path: pathlib.Path) -> None:
    shift = repeats.unpack('sqlite', tmp_path)
    machine = Machine(tmp_path, tmp_path / 'data')
    machine.clock_ms = 1000 * shift
    repeats.check_unpacked(tmp_path, env=machine.env)


def test_rebuilt_reference_index_still_serves_the_query_of_0_4_0(tmp_path: pathlib.Path) -> None:
    repeats.unpack('sqlite', tmp_path)
    with repeats.serving(tmp_path):
        pass
    with contextlib.closing(sqlite3.connect(tmp_path / 'data/counterfoil.db')) as db:
        assert db.execute('PRAGMA user_version').fetchone() == (10,)
        assert [row[2] for row in db.execute('PRAGMA index_info(operation_reference)')] == [None, 'reference']
        assert not db.execute("SELECT op FROM operation INDEXED BY operation_reference"
                              " WHERE reference = 'absent' AND reference <> '' ORDER BY op DESC").fetchall()
