"""`init` leads to a passing drill for a script on Gitea, and for agent libraries with a remote MCP server."""
import pathlib

import pytest

from harness.certs import Certificates
from harness.drilled import User, command_of
from harness.mcp import Client
from servers import Gitea, installed

REMOTE = pathlib.Path(__file__).parent / 'remote_mcp'
SCRIPT = '''post /api/v1/repos/alice/pumps/issues '{"title": "Pump leaks"}' -H "Authorization: token $TOKEN"'''


@pytest.fixture
def user(tmp_path):
    with User(tmp_path) as user:
        yield user


def test_script_on_gitea(user):
    """Its profile finds a lost write. To prove one absent takes a minute, so that case is left out."""
    with Gitea('http://127.0.0.1') as gitea:
        gitea.api('POST', '/user/repos', {'name': 'pumps'})
        user.variables.update(API=f'http://127.0.0.1:{gitea.port}', TOKEN=gitea.token)
        user.run('init', '--profile', f'gitea=127.0.0.1:{gitea.port}', '--protect',
                 'POST /api/v1/repos/*/*/issues by title', '--', *command_of(SCRIPT))
        ran = user.drill('', '--skip', 'error-before', script=SCRIPT)
        assert (ran.returncode, ran.results) == (0, ['once'] * 5)
        assert len(gitea.api('GET', '/repos/alice/pumps/issues')) == 3 + sum(ran.counts) == 8


@pytest.mark.parametrize('library, sessions, format',
                         [('aiSdk', 'sessions', 'sse'), ('openaiAgents', 'stateless', 'json')])
def test_agent_library(user, tmp_path_factory, library, sessions, format):
    """The server has HTTPS, and an ID in its URL."""
    certs, node = Certificates(tmp_path_factory.mktemp('certs')), installed('node')
    user.variables.update(NODE_EXTRA_CA_CERTS=str(certs.ca), OPENAI_AGENTS_DISABLE_TRACING='1')
    server = Client([node, REMOTE / 'servers.mjs', certs.certificate, certs.key], env=user.variables, cwd=user.home)
    try:
        url = server.request('start', server='v1', revision='2025-06-18', sessions=sessions, format=format,
                             auth='token')
        command = [node, REMOTE / 'filer.mjs', library, url]
        user.run('init', '--host', 'localhost', '--protect', 'tool:create_issue by title', '--', *command)
        ran = user.drill('timeout error-before restart', script=command)
        assert (ran.returncode, ran.results) == (0, ['once', 'held', 'once'])
        assert len(server.request('state')['issues']) == 3 * 2 + sum(ran.counts) == 11
    finally:
        server.close()
