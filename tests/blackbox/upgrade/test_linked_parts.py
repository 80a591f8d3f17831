"""Release 0.10.0's keys and fingerprints have the labels of a multipart body's linked parts, and still match.

To regenerate linked-parts-0.10.0.tar.xz, whose keys protect nothing else, run from the repository root:

    COUNTERFOIL_BINARY=../released/build/counterfoil PYTHONPATH=tests/blackbox python3 -m upgrade.test_linked_parts
"""
import contextlib
import json
import pathlib
import subprocess
import tarfile
import tempfile
from collections.abc import Callable, Iterator
from typing import Any

import pytest

from harness.fault import IS_STATIC
from harness.gate import Gate, command
from harness.multipart import Body, field, video
from harness.postgres import ON_POSTGRES
from harness.upstream import Upstream, drop

from .record import without_owner
from .test_data_of_0_8_0 import RECORDED_AT, clock_and_upstream

pytestmark = pytest.mark.skipif(ON_POSTGRES or IS_STATIC, reason='it sets the clock to the time of the recording')

FIXTURE = pathlib.Path(__file__).with_name('linked-parts-0.10.0.tar.xz')
ACTIONS: dict[str, dict[str, Any]] = {
    'content': {'unique': {'per': 'content', 'for': '1d'}, 'may_differ': ['caption']},
    'header': {'unique': {'by': ['header:X-Ref']}, 'may_differ': ['caption']},
    'keyed': {'other_bodies': True},
}
PATHS = [f'/{name}/{case}' for name in (*ACTIONS, 'undeclared') for case in ('made', 'lost', 'unquoted')]


def upload(path: str, content: str = 'clip') -> Body:
    """That release could not read a file name without quotes, so only the same boundary made it a retry."""
    if 'unquoted' in path:
        return video('aaa', content, file_name='my clip.mp4', boundary='same')
    return video('aaa', content)


@contextlib.contextmanager
def serving(home: pathlib.Path, now: int, **changes: object) -> Iterator[tuple[Callable[..., Any], Upstream, Gate]]:
    actions = {name: {'route': f'POST /{name}/{{case}}', **action} for name, action in ACTIONS.items()}
    actions['content'].update(changes)
    clock, upstream = clock_and_upstream(home, now)
    gate = Gate(home, env=clock.env, config=json.dumps({
        'version': 2, 'undeclared': 'keyed', 'upstreams': {'default': {'url': upstream.url, 'pause': False}},
        'actions': actions}))
    try:
        headers = {'Counterfoil-Key': gate.start().key('shop', 'bot')['key'], 'X-Ref': '1'}

        def post(path: str, body: Body) -> Any:
            key = None if path.startswith(('/content', '/header')) else f'key-of-{path}'
            return gate.post(path, key, headers={**headers, 'Content-Type': body[0]}, body=body[1])

        yield post, upstream, gate
    finally:
        gate.stop()
        upstream.stop()


@pytest.mark.every_case
@pytest.mark.parametrize('changes', [{}, {'may_differ': ['caption', 'title']}], ids=['same', 'edited'])
def test_stored_uploads_are_not_sent_again(tmp_path: pathlib.Path, changes: dict[str, object]) -> None:
    (tmp_path / 'data').mkdir(0o700)
    subprocess.run(['tar', '--no-same-owner', '-xpf', FIXTURE, '-C', tmp_path / 'data'], check=True)
    with serving(tmp_path, RECORDED_AT + 60, **changes) as (post, upstream, _):
        for path in PATHS:
            retry = post(path, upload(path))
            assert retry.slug == 'outcome-unknown' if 'lost' in path else retry.outcome == 'replayed', path
        for path in '/content/made', '/header/made':
            assert post(path, video('aaa', 'clip', field('caption', 'Reworded'))).outcome == 'replayed'
        assert [post(path, upload(path, 'other')).status for path in ('/header/made', '/keyed/made')] == [422, 422]
        assert not [seen for seen in upstream.seen() if seen.method == 'POST']


def main() -> None:
    assert ' 0.10.0' in command('--version').stdout
    with tempfile.TemporaryDirectory() as directory, tarfile.open(FIXTURE, 'w:xz') as archive:
        with serving(pathlib.Path(directory), RECORDED_AT) as (post, upstream, gate):
            for path in PATHS:
                if 'lost' in path:
                    upstream.plan(path, drop())
                assert post(path, upload(path)).state == ('unknown' if 'lost' in path else 'completed')
        for member in ('counterfoil.db', 'keys', 'audit'):
            archive.add(gate.data / member, member, filter=without_owner)


if __name__ == '__main__':
    main()
