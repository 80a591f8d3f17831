"""During a tool call, a probe that cannot prove absence searches for a minute before a retry is sent."""
import json
import pathlib
from collections.abc import Iterator

import pytest

from harness.clock import Clock
from harness.fault import IS_STATIC
from harness.forge import Forge
from harness.mcp import text
from harness.postgres import ON_POSTGRES
from harness.run import Shell
from harness.upstream import Upstream, answer, behaviour

from .test_server_http import start
from .test_server_profile import is_refusal, post

pytestmark = pytest.mark.skipif(ON_POSTGRES or IS_STATIC, reason='it moves the clock')
ISSUE = {'title': 'Pump leaks', 'body': 'Since Monday', 'description': 'Since Monday'}
PATHS = {'github': '/repos/o/r/issues', 'gitlab': '/api/v4/projects/1/issues',
         'gitea': '/api/v1/repos/o/r/pulls/1/reviews'}


@pytest.fixture
def shell(tmp_path: pathlib.Path) -> Iterator[Shell]:
    shell = Shell(tmp_path)
    yield shell
    shell.stop()


@pytest.mark.parametrize('profile', PATHS)
@pytest.mark.parametrize('commits', [True, False], ids=['late commit', 'lost write'])
def test_retry_is_held_for_a_minute(shell: Shell, upstream: Upstream, profile: str, commits: bool) -> None:
    """Neither a short `settle` nor an early alert shortens that."""
    shell.use(clock := Clock(shell.home))
    forge = Forge(upstream)
    forge.url = upstream.url + PATHS[profile]
    upstream.always(PATHS[profile], behaviour(lambda exchange: forge.serve(exchange)))
    file, mark = shell.declare(mcp={'wait': '2s'}, notify={'unknown_after': '1s'}), upstream.mark()
    options = '--profile', f'{profile}={forge.host}', '--installed', '--name', 'git'
    client = start(shell, ('mcp', *file, *options, '--wrap', '--'))
    forge.faults.append(answer(502, works=False))
    for seconds in 5, 30, 0:
        assert is_refusal(post(client, forge, ISSUE), 'outcome-unknown')
        clock.advance(seconds)
    if commits:
        forge.add(upstream.seen(PATHS[profile], mark)[0].json())
    clock.advance(26)
    if not commits:
        assert is_refusal(post(client, forge, ISSUE), 'possible-repeat') and forge.posts == 1
    assert json.loads(text(post(client, forge, ISSUE)))['id'] == len(forge.items) == 1
