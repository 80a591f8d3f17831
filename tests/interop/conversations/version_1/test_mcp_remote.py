"""Version 1 protects every tool that it sees, also both in a wrapped mcp-remote and in its requests."""
import pytest

from ..test_mcp_remote import remote, sign_in
from .agent import Agent

__all__ = ['remote']


@pytest.mark.parametrize('remote', ['oauth'], indirect=True)
def test_bridge_whose_host_is_intercepted(host, remote):
    """The gateway sees each call twice, but adds one confirmation tool and needs one confirmation."""
    agent = sign_in(Agent(host), remote, '--host', '127.0.0.1')
    agent.lose_and_retry('send_mail', to='ann')
    agent.call('send_mail', to='bob')
    agent.repeat('send_mail', to='bob')
    assert len(agent.tools) == 2 and agent.held == ['send_mail']
    assert remote.ask('/state')['sent'] == ['ann', 'bob', 'bob']
