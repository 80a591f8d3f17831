"""Fills a stopped gateway's SQLite store with copies of its operations, far faster than requests would.

Every row that belongs to an operation is copied, with new random values where it has a unique searched one. The
indexes stay in place, so their pages split as under real traffic. The next start builds the key index and the search
blocks. Copies have no audit entries, and their responses cannot be decrypted.
"""
import contextlib
import sqlite3
from pathlib import Path

RANDOM_COLUMNS = {'random', 'hash', 'token', 'fingerprint', 'identity', 'reference', 'task', 'run'}
COUNTER_COMPLETED, COUNTER_LAST_OP = 5, 9
HEX = 'lower(hex(randomblob(32)))'


def copied(column: str) -> str:
    """The SQL expression for a column of a copy. An operation's lowest bit says whether it has a rule."""
    if column == 'op':
        return ':last / 2 * 2 + 2 * position + op % 2'
    if column == 'expires_ms':
        return ':expires_ms'
    if column not in RANDOM_COLUMNS:
        return column
    return (f"iif({column}_count > 1, {column}, CASE typeof({column}) WHEN 'integer' THEN random()"
            f" WHEN 'blob' THEN randomblob(length({column}))"
            f" ELSE substr(iif({column} GLOB 'pay_*', 'pay_', '') || {HEX}, 1, length({column})) END)")


def multiply(file: Path, total: int) -> None:
    with contextlib.closing(sqlite3.connect(file)) as db:
        db.executescript('PRAGMA journal_mode = OFF; PRAGMA cache_size = -1000000; PRAGMA temp_store = MEMORY;'
                         'CREATE TEMP TABLE model AS SELECT op, rank() OVER (ORDER BY op) AS position FROM operation')
        real, last, expires_ms = db.execute('SELECT count(*), max(op), max(expires_ms) FROM operation').fetchone()
        inserts = []
        for table, in db.execute("SELECT name FROM sqlite_master WHERE type = 'table'").fetchall():
            columns = [row[1] for row in db.execute(f'PRAGMA table_info({table})')]
            if 'op' in columns:
                counts = ''.join(f', count(*) OVER (PARTITION BY {name}) AS {name}_count'
                                 for name in RANDOM_COLUMNS.intersection(columns))
                db.execute(f'CREATE TEMP TABLE model_{table} AS SELECT *{counts} FROM {table} JOIN model USING (op)'
                           ' ORDER BY op')
                inserts.append(f'INSERT OR FAIL INTO {table} SELECT {", ".join(map(copied, columns))}'
                               f' FROM model_{table} WHERE position <= :missing')
        for stored in range(real, total, real):
            for insert in inserts:
                db.execute(insert, {'last': last, 'expires_ms': expires_ms, 'missing': total - stored})
            last += 2 * real
        db.executemany('UPDATE counter SET value = ? WHERE id = ?',
                       [(max(real, total), COUNTER_COMPLETED), (last, COUNTER_LAST_OP)])
        db.commit()
        db.execute('PRAGMA journal_mode = WAL')
