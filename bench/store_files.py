"""Prepares a SQLite gateway's files for a round."""
import contextlib
import os
import sqlite3
from pathlib import Path


def expire_oldest(data: Path, count: int, begins: float, rate: float) -> None:
    """In a stopped gateway's store, lets `rate` operations a second expire from the time `begins` on."""
    with contextlib.closing(sqlite3.connect(data / 'counterfoil.db')) as db, db:
        oldest = db.execute('SELECT op FROM operation ORDER BY op LIMIT ?', [count])
        db.executemany('UPDATE operation SET expires_ms = ? WHERE op = ?',
                       [(int(1000 * (begins + n / rate)), op) for n, (op,) in enumerate(oldest)])


def drop_from_cache(data: Path) -> None:
    """Evicts these files, and no others, from the page cache."""
    for path in filter(Path.is_file, data.rglob('*')):
        # A running gateway replaces some of its audit files.
        with contextlib.suppress(FileNotFoundError), path.open('rb') as file:
            os.fsync(file.fileno())
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def read_into_cache(data: Path) -> None:
    with open(data / 'counterfoil.db', 'rb') as file:
        while file.read(1 << 20):
            pass
