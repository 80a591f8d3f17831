"""A version 1 tool call that awaits approval and had no file, on SQLite. To record it with release 0.10.0:

    COUNTERFOIL_BINARY=../released/build/counterfoil PYTHONPATH=tests/blackbox python3 -m upgrade.pending_calls
"""
import pathlib
import shutil

from .record_stored_v1 import SHOP, Recording, record_all
from .stored_v1 import Site

ARCHIVE = pathlib.Path(__file__).with_name('pending-calls-0.10.0.tar.xz')


def call(site: Site) -> dict:
    return site.client.call('write', {'io.counterfoil/wait': 0}, invoice='A')


def call_without_a_file(site: Site) -> None:
    site.client.request('ping')
    site.end()
    shutil.rmtree(site.data)  # it remembers the site's file
    site.wrap_server('--data', site.data, *SHOP, '--approve', 'write')
    call(site)


RECORDINGS = {'wrapped-approve': Recording({}, SHOP, call_without_a_file, 'awaiting_approval')}

if __name__ == '__main__':
    record_all(RECORDINGS, ARCHIVE)
