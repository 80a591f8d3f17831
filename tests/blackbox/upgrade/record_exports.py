"""Regenerate the exported files of a release with its binary. From the repository root, for example:

    git worktree add ../released a91b8186 && make -C ../released build
    COUNTERFOIL_BINARY=../released/build/counterfoil PYTHONPATH=tests/blackbox python3 -m upgrade.record_exports

The archive holds files that users keep outside the data directory: backups of a running and a stopped
gateway, and the proof that `op explain` wrote. recording.json has the responses and the log's public
key. The keys in the backups are generated for the recording and protect nothing else.
"""
import json
import pathlib
import tarfile
import tempfile
import time

from harness.gate import Gate, command
from harness.rules import ruled, said
from harness.upstream import Upstream, drop

from .record import recorded_release, without_owner

# By the commit of the release that wrote them. Proofs have a summary since 0.3.0.
FIXTURES = {'a91b8186': pathlib.Path(__file__).with_name('exports.tar.xz'),
            'c59dc684': pathlib.Path(__file__).with_name('exports-0.3.0.tar.xz')}
ACTIONS = {'a91b8186': {},
           'c59dc684': {'pay': {'route': 'POST /paid', 'summary': 'Pay {amount} cents',
                                'fields': {'amount': {'type': 'integer'}}}}}
BACKUPS = ['running.bak', 'stopped.bak']
HEADERS = {'Authorization': 'Bearer upgrade-test-bearer'}


def send(gateway, path, key=None):
    return gateway.post(path, key or f'key{path}', headers=HEADERS, json={'amount': 100})


def export(*arguments):
    done = command(*arguments)
    assert done.returncode == 0, done.stderr


def record(directory, gateway, upstream):
    upstream.plan('/paid', said({'id': 'ch_1'}, 201))
    upstream.plan('/lost', drop())
    paid, lost = send(gateway, '/paid'), send(gateway, '/lost')
    assert (paid.outcome, send(gateway, '/paid').outcome, lost.outcome) == ('created', 'replayed', 'unknown')
    export('op', 'explain', paid.operation, '--proof', directory / 'proof.json', '--data', gateway.data)
    export('backup', directory / 'running.bak', '--data', gateway.data)
    gateway.stop()
    export('backup', directory / 'stopped.bak', '--data', gateway.data)
    return {'time': time.time(), 'paid': paid.operation, 'body': paid.body.decode(), 'lost': lost.operation,
            'vkey': (gateway.data / 'keys' / 'audit.vkey').read_text().strip()}


def main():
    release = recorded_release(FIXTURES)
    with tempfile.TemporaryDirectory() as name:
        directory, upstream = pathlib.Path(name), Upstream()
        gateway = Gate(directory, config=ruled(upstream, ACTIONS[release]))
        try:
            recording = record(directory, gateway.start(), upstream)
        finally:
            gateway.stop()
            upstream.stop()
        (directory / 'recording.json').write_text(json.dumps(recording, indent=1))
        with tarfile.open(FIXTURES[release], 'w:xz') as archive:
            for member in (*BACKUPS, 'proof.json', 'recording.json'):
                archive.add(directory / member, member, filter=without_owner)


if __name__ == '__main__':
    main()
