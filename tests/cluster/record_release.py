"""Regenerate the database of a release with its binary. From the repository root, for example:

    git worktree add ../released a91b8186 && make -C ../released build
    COUNTERFOIL_BINARY=../released/build/counterfoil PYTHONPATH=tests/blackbox python3 tests/cluster/record_release.py

The archive holds a dump of the database and the data directory as SIGKILL left them, and the responses that the
callers got. The master key in it is generated for the recording and protects nothing else.
"""
import json
import pathlib
import tarfile
import tempfile

from gateways import Cluster
from harness.postgres import run, shared_server
from upgrade.record import record, recorded_release, without_owner
from upgrade.scenario import CONFIG, start_upstream

# By the commit of the release that wrote them.
FIXTURES = {'a91b8186': pathlib.Path(__file__).with_name('released-0.2.0.tar.xz'),
            'c59dc684': pathlib.Path(__file__).with_name('released-0.3.0.tar.xz')}
SCHEMAS = {'a91b8186': '4', 'c59dc684': '5'}


def main():
    fixture = FIXTURES[recorded_release(FIXTURES)]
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
        with tarfile.open(fixture, 'w:xz') as archive:
            for member in ('dump', 'data', 'master.key', 'recording.json'):
                archive.add(directory / member, member, filter=without_owner)


if __name__ == '__main__':
    main()
