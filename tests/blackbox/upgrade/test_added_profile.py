"""The writes that release 0.10.0 stored under --profile had idempotency keys, which still replay."""
import contextlib
import pathlib

import pytest

from harness.forge import Forge
from harness.gate import BINARY
from harness.postgres import ON_POSTGRES
from harness.run import Shell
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
