"""The writes that release 0.10.0 stored under --profile had idempotency keys, which still replay."""
import contextlib
import pathlib

import pytest

from harness.forge import Forge
from harness.gate import BINARY
from harness.postgres import ON_POSTGRES
from harness.run import Run, Shell
from harness.upstream import Upstream, answer


@pytest.mark.skipif(ON_POSTGRES, reason='the released program keeps its own schema')
def test_keyed_writes_replay(tmp_path: pathlib.Path, upstream: Upstream, release_0_10_0: pathlib.Path) -> None:
    forge = Forge(upstream)
    forge.faults += [answer(422, works=False), answer(504, works=False)]
    with contextlib.ExitStack() as cleanup:
        cleanup.callback((shell := Shell(tmp_path)).stop)
        for shell.binary in release_0_10_0, BINARY:
            run = shell.open(*shell.declare(tokens={'max_wait': '1s'}), '--profile', f'gitea={forge.host}')
            assert [run.curl(forge.url, '--json', '{"title": "Pump leaks"}', f'-HIdempotency-Key: {key}')[0]
                    for key in ('refused', 'unknown', 'made')] == [422, 504, 201]
            run.end()
            shell.stop_gateway()
    assert forge.posts == 3 and len(forge.items) == 1


@pytest.mark.skipif(ON_POSTGRES, reason='a run without a file has SQLite')
@pytest.mark.parametrize('then', ['no file', 'file'])
@pytest.mark.parametrize('first', ['--profile=gitea=', '--host='])
def test_writes_of_version_1_are_not_sent_again(tmp_path: pathlib.Path, upstream: Upstream,
                                                release_0_10_0: pathlib.Path, first: str, then: str) -> None:
    """Two writes are made, and two are unknown. One of each has an idempotency key."""
    made, lost = Forge(upstream), Forge(upstream)
    lost.faults += [answer(504)] * 2
    lost.list_status = 500

    def send(run: Run, forge: Forge, title: str, *options: str) -> int:
        return int(run.curl(forge.url, '--json', f'{{"title": "{title}"}}', '-HPrefer: wait=0', *options)[0])

    def send_both(run: Run, forge: Forge, key: str) -> list[int]:
        return [send(run, forge, 'Pump leaks'), send(run, forge, 'Belt slips', f'-HIdempotency-Key: {key}')]

    with contextlib.ExitStack() as cleanup:
        cleanup.callback((shell := Shell(tmp_path)).stop)
        shell.binary, options = release_0_10_0, ('--data', shell.data)
        run = shell.open(*options, first + made.host)
        assert send_both(run, made, 'a') + send_both(run, lost, 'b') == [201, 201, 504, 504]
        run.end()
        shell.stop_gateway()
        shell.binary = BINARY
        run = shell.open(*(shell.declare() if then == 'file' else options), '--profile', f'gitea={made.host}')
        assert send_both(run, made, 'a') == [410, 201] and send_both(run, lost, 'b') == [503, 504]
        assert send(run, made, 'Valve sticks') == 201
    assert (made.posts, lost.posts) == (3, 2)
