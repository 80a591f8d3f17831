"""Regenerate released-0.2.0.tar.xz, a database with schema version 4. From the repository root:

    git worktree add ../released a91b8186 && make -C ../released build
    COUNTERFOIL_BINARY=../released/build/counterfoil PYTHONPATH=tests/blackbox python3 tests/cluster/record_release.py

The archive holds a dump of the database and the data directory as SIGKILL left them, and the responses that the
callers got. The master key in it is generated for the recording and protects nothing else.
"""
import json
import pathlib
import sys
import tarfile
import tempfile

from gateways import Cluster
from harness.gate import command
from harness.postgres import run, shared_server
from upgrade.record import record, without_owner
from upgrade.scenario import CONFIG, start_upstream

FIXTURE = pathlib.Path(__file__).with_name('released-0.2.0.tar.xz')
RELEASE = 'a91b8186'


def main():
    if f'({RELEASE}' not in command('--version').stdout:
        sys.exit(f'COUNTERFOIL_BINARY must be a build of commit {RELEASE}')
    with tempfile.TemporaryDirectory() as name:
        directory, upstream = pathlib.Path(name), start_upstream()
        cluster = Cluster(directory, shared_server().create(), upstream, **json.loads(CONFIG), store_lease='4s')
        try:
            recording = record(directory, cluster.start(data=directory / 'data'), upstream)
        finally:
            cluster.stop()
            upstream.stop()
        (directory / 'recording.json').write_text(json.dumps(recording, indent=1))
        run('pg_dump', '--format=custom', '--compress=0', '--file', directory / 'dump', cluster.url)
        with tarfile.open(FIXTURE, 'w:xz') as archive:
            for member in ('dump', 'data', 'master.key', 'recording.json'):
                archive.add(directory / member, member, filter=without_owner)


if __name__ == '__main__':
    main()
