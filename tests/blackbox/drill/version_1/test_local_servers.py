"""Version 1 does not drill a local MCP server."""
import shlex

import pytest

from harness.drilled import PAYS_TWO

from .. import test_local_servers
from ..test_local_servers import agent, payments

user = test_local_servers.user


@pytest.mark.slow
def test_version_1_only_warns_about_a_tool_without_an_action(user):
    user.configure({'unique': {'by': ['invoice']}})
    ran = user.drill('restart', script=f'{shlex.join(agent("--name bank --idempotent pay"))}\n{PAYS_TWO}')
    assert (ran.returncode, ran.results, payments(user)) == (0, ['once'], [2])
    assert 'drilled only with a version 2 file' in ran.stderr
