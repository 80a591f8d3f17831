"""Real MCP servers whose writes are protected by their content. No retry runs, and every intended repeat does."""
import pytest

from . import scripts
from .agent import Agent


@pytest.mark.parametrize('script', [scripts.playwright, scripts.git, scripts.shell, scripts.sql, scripts.filesystem,
                                    scripts.gitlab])
def test_retries_are_replayed_and_intended_repeats_are_refused_once(host, script):
    agent = Agent(host)
    script(agent)
    agent.disconnect()
    assert agent.retries and agent.held == agent.repeats != []
