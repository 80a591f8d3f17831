"""The journal's credential digest has 64 bits. Entries with the 16 bits of releases up to 0.6.0 stay valid."""
import contextlib
import sqlite3

import pytest

from harness.speakers import ALL, PROGRAM
from harness.upstream import drop

from .test_client_outcomes import execute

pytestmark = [pytest.mark.parametrize('client', ALL, ids=repr), pytest.mark.every_case]
RELEASED_MARK = '3e62?5ae5'  # of `Bearer 0` and `token=0`, and also of the two below
COLLISIONS = {'bearer': 35475}, {'token': 13450}


@pytest.fixture
def journal(tmp_path):
    return tmp_path / 'journal.db'


@pytest.fixture
def send(journal, bare):
    def run(client, bearer=0, token=0, **options):
        return client.ask('send', journal=str(journal), method='POST', url=f'{bare}?token={token}', key='key-1',
                          json={}, headers={'Authorization': f'Bearer {bearer}'}, **{'wait': 0, **options})['outcome']
    return run


def mark(journal):
    with contextlib.closing(sqlite3.connect(journal)) as db:
        return db.execute('SELECT credential FROM entry').fetchone()[0]


def test_credentials_with_one_short_mark_are_told_apart(client, send, upstream, path):
    upstream.plan(path, drop())
    send(PROGRAM)
    for other in COLLISIONS:
        send(client, honours_key=True, wait=20, **other)
    assert upstream.effects(path) == 1
    assert send(client, honours_key=True, wait=20) == 'created'
    assert send(client, **COLLISIONS[1]) == 'conflict'


def test_released_entry_is_resent_widened_and_replayed(client, send, journal, upstream, path):
    upstream.plan(path, drop(works=False))
    send(PROGRAM)
    wide = mark(journal)
    assert wide[32:] == ':' + RELEASED_MARK
    execute(journal, 'UPDATE entry SET credential = ?', RELEASED_MARK)
    assert [send(client, bearer, honours_key=True, wait=20) for bearer in (1, 0)] == ['unknown', 'created']
    assert mark(journal) == wide
    execute(journal, 'UPDATE entry SET credential = ?', RELEASED_MARK)
    assert [send(client, token=token) for token in (1, 0)] == ['conflict', 'replayed'] and upstream.effects(path) == 1
