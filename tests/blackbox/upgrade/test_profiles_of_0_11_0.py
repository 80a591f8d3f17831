"""The unknown writes that release 0.11.0 stored under a profile are still recovered."""
import json
import pathlib
from collections.abc import Iterator

import pytest

from harness.gate import BINARY
from harness.postgres import ON_POSTGRES
from harness.run import Shell
from harness.upstream import Upstream
from harness.waiting import eventually
from run.test_forge_profiles import SIGNED, GraphQl, mutation

pytestmark = pytest.mark.skipif(ON_POSTGRES, reason='the released program keeps its own schema')


@pytest.fixture
def shell(tmp_path: pathlib.Path, release_0_11_0: pathlib.Path) -> Iterator[Shell]:
    shell = Shell(tmp_path)
    shell.binary = release_0_11_0
    yield shell
    shell.stop()


@pytest.mark.every_case
@pytest.mark.parametrize('name, selection', [
    ('createIssue', 'issue{url}'), ('createPullRequest', 'pullRequest{url}'), ('addComment', 'commentEdge{node{url}}')])
def test_changed_probe_finds_a_marker_after_trailers(shell: Shell, upstream: Upstream, name: str,
                                                     selection: str) -> None:
    """It runs in the background, where a changed probe would not."""
    api = GraphQl(upstream)
    request = mutation(name, selection, repositoryId='R_1', subjectId='I_1', title='A', body=f'B\n\n{SIGNED}')
    file = shell.declare(upstreams={'default': {'url': upstream.url, 'profile': 'github'}})
    options = *file, '--profile', api.profile
    api.is_listed = False
    run = shell.open(*options)
    assert run.curl(api.url, '--json', request)[0] == 504 and api.items[0]['body'].endswith('-->')
    run.end()
    shell.stop_gateway()
    shell.binary, api.is_listed = BINARY, True
    run = shell.open(*options)
    eventually(lambda: shell.ask('op', 'list', '--state', 'completed')['operations'], 60)
    status, body = run.curl(api.url, '--json', request)
    assert status == 200 and 'https://forge.test/1' in json.dumps(json.loads(body)['data']) and len(api.items) == 1
