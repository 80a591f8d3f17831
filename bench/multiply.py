"""Fills a stopped gateway's SQLite store with copies of its operations, far faster than requests would.

Every row that belongs to an operation is copied, with new random values where it has a unique searched one. The copies
are spread evenly over the month before the first real operation. The B-tree indexes stay in place, so their pages split
as under real traffic. The next start rebuilds the batched ones. Copies have no audit entries, and their responses
cannot be decrypted.
"""
import contextlib
import sqlite3
from pathlib import Path

RANDOM_COLUMNS = {'random', 'hash', 'token', 'fingerprint', 'identity', 'reference', 'task', 'run', 'list'}
TIME_COLUMNS = {'created_ms', 'updated_ms', 'expires_ms', 'until_ms', 'sent_ms', 'at_ms'}
REBUILT_TABLES = {'search_block', 'search_hint', 'token_run'}
COUNTER_COMPLETED = 5
SPAN_MS = 29 * 86_400_000  # with a retention of 30 days, nothing expires for a day
HEX = 'lower(hex(randomblob(32)))'
CREATED_MS = '(:start_ms + number * :step_ms)'


def copied(column: str) -> str:
    """The SQL expression for a column of a copy. An operation's key holds its time, and whether it has a rule."""
    if column in ('op', 'position'):
        return f'({CREATED_MS} << 16) + op % 2'
    if column in TIME_COLUMNS:
        return f'{column} - (op >> 16) + {CREATED_MS}'
    if column not in RANDOM_COLUMNS:
        return column
    return (f"iif({column}_count > 1, {column}, CASE typeof({column}) WHEN 'integer' THEN random()"
            f" WHEN 'blob' THEN randomblob(length({column}))"
            f" ELSE substr(iif({column} GLOB 'pay_*', 'pay_', '') || {HEX}, 1, length({column})) END)")


def multiply(file: Path, total: int) -> None:
    with contextlib.closing(sqlite3.connect(file)) as db:
        db.executescript('PRAGMA journal_mode = OFF; PRAGMA cache_size = -1000000; PRAGMA temp_store = MEMORY;'
                         'CREATE TEMP TABLE model AS SELECT op, rank() OVER (ORDER BY op) AS number FROM operation')
        real, first_ms = db.execute('SELECT count(*), min(op) >> 16 FROM operation').fetchone()
        copies, originals = [], []
        for table, in db.execute("SELECT name FROM sqlite_master WHERE type = 'table'").fetchall():
            columns = [row[1] for row in db.execute(f'PRAGMA table_info({table})')]
            if table in REBUILT_TABLES:
                db.execute(f'DELETE FROM {table}')
            elif 'op' in columns:
                counts = ''.join(f', count(*) OVER (PARTITION BY {name}) AS {name}_count'
                                 for name in RANDOM_COLUMNS.intersection(columns))
                db.execute(f'CREATE TEMP TABLE model_{table} AS SELECT *{counts} FROM {table} JOIN model USING (op)'
                           ' ORDER BY op')
                # The originals go back last, so that every row is appended, as a real one is.
                db.execute(f'DELETE FROM {table} WHERE op IN (SELECT op FROM model)')
                originals.append(f'INSERT INTO {table} SELECT {", ".join(columns)} FROM model_{table}')
                copies.append(f'INSERT OR FAIL INTO {table} SELECT {", ".join(map(copied, columns))}'
                              f' FROM model_{table} WHERE number <= :missing')
        step_ms = SPAN_MS // max(1, total - real + 1)
        for missing in range(total - real, 0, -real):
            start_ms = first_ms - (missing + 1) * step_ms
            for insert in copies:
                db.execute(insert, {'start_ms': start_ms, 'step_ms': step_ms, 'missing': missing})
        for insert in originals:
            db.execute(insert)
        db.execute('UPDATE counter SET value = ? WHERE id = ?', (max(real, total), COUNTER_COMPLETED))
        db.commit()
        db.execute('PRAGMA journal_mode = WAL')
