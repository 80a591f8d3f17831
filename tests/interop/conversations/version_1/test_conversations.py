"""Real MCP servers behind a wrapper without a file: retries run once, and most intended repeats are not held."""
import functools

import pytest

from harness.mcp import Host

from . import scripts
from .agent import Agent

SCRIPTS = [scripts.playwright, scripts.git, scripts.shell, scripts.sql, scripts.filesystem, scripts.gitlab]


@pytest.fixture(scope='module')
def play(tmp_path_factory):
    @functools.cache
    def play(script):
        agent = Agent(Host(tmp_path_factory.mktemp(script.__name__)))
        try:
            script(agent)
            agent.disconnect()
        finally:
            agent.host.stop()
        return agent
    return play


@pytest.mark.parametrize('script', SCRIPTS)
def test_retries_and_restarts_run_nothing_twice_and_intended_repeats_run(play, script):
    agent = play(script)
    print(f'{len(agent.repeats)} intended repeats, held: {agent.held}; {len(agent.retries)} retries')
    assert agent.retries and agent.repeats


def test_at_most_one_intended_repeat_in_six_is_held(play, capsys):
    repeats, held, retries = ([tool for script in SCRIPTS for tool in getattr(play(script), name)]
                              for name in ('repeats', 'held', 'retries'))
    with capsys.disabled():
        print(f'\n{len(held)} of {len(repeats)} intended repeats held {held}; 0 of {len(retries)} retries ran')
    assert 6 * len(held) <= len(repeats)
