"""`init` and the drill cover an MCP server that the command starts through `counterfoil mcp`."""
import pathlib
import sys

import pytest
import yaml

from harness.drilled import User

PROGRAM = str(pathlib.Path(__file__).with_name('local_mcp.py'))
PAY = {'tool': 'bank/pay', 'unique': {'by': ['invoice']}}


@pytest.fixture
def user(tmp_path):
    with User(tmp_path) as user:
        user.reset += '; echo reset >>ledger'
        yield user


def agent(options='--name bank', seconds=60):
    return [sys.executable, '-IS', PROGRAM, str(seconds), *options.split()]


def configure(user, **actions):
    user.file.write_text(yaml.safe_dump({'version': 2, 'mcp_servers': {'bank': {}}, 'actions': actions}))


def payments(user):
    """In each case, after the two runs that learn the writes."""
    return [run.count('\n') for run in (user.home / 'ledger').read_text().split('reset\n')[3:]]


@pytest.mark.parametrize('options', ['--name bank', pytest.param('', marks=pytest.mark.slow)])
def test_init_leads_to_a_passing_strict_drill(user, options):
    ran = user.run('init', '--protect', 'tool:pay by invoice', '--search', 'tool:find {"invoice": "{invoice}"}', '--',
                   *agent(options))
    assert ran.returncode == 0 and '--reset' in ran.stdout
    ran = user.drill('', '--strict', script=agent(options))
    assert (ran.returncode, ran.results, payments(user)) == (0, ['once'] * 6, [1] * 6)


@pytest.mark.slow
def test_a_search_that_answers_in_prose(user):
    """The text lists the write, so `init` must not say that it is missing."""
    ran = user.run('init', '--protect', 'tool:pay by invoice', '--search',
                   'tool:find {"invoice": "{invoice}", "as": "prose"}', '--', *agent())
    assert 'answers in prose' in ran.stderr and '--search-command' in ran.stderr and 'does not find' not in ran.stderr


def test_a_command_probe_that_needs_the_client_is_not_awaited(user):
    """The second start recovers the result, long before `settle` ends."""
    find = """printf '{"found": true, "response": %s}' "$(tail -n 1 ledger)" """
    configure(user, pay={**PAY, 'probe': {'command': ['sh', '-c', find], 'settle': '10m'}})
    ran = user.drill('error-after', '--strict', script=['env', 'NO_RETRY=1', *agent()])
    assert (ran.results, payments(user)) == (['once'], [1])


def test_an_undeclared_tool_runs_twice(user):
    configure(user)
    ran = user.drill('lost-response error-before error-after restart', script=agent())
    assert (ran.returncode, ran.results) == (1, ['twice', 'once', 'twice', 'twice'])
    assert payments(user) == ran.counts == [2, 1, 2, 2]


def test_without_a_probe_an_unknown_outcome_is_held(user):
    configure(user, pay=PAY)
    ran = user.drill('lost-response error-before error-after restart', '--strict', script=agent())
    assert (ran.returncode, ran.results) == (1, ['held', 'held', 'held', 'once'])
    assert payments(user) == ran.counts == [1, 0, 1, 1]


@pytest.mark.slow
@pytest.mark.parametrize('actions, result, count', [({}, 'twice', 2), ({'pay': PAY}, 'once', 1)])
def test_a_client_that_stops_waiting(user, actions, result, count):
    configure(user, **actions)
    assert (user.drill('timeout', script=agent(seconds=2.5)).results, payments(user)) == ([result], [count])


@pytest.mark.slow
def test_a_client_that_retries_without_cancelling_keeps_its_server(user):
    configure(user, pay={**PAY, 'unique': {'per': 'content'}})
    ran = user.drill('timeout', script=['env', 'NO_CANCEL=1', *agent(seconds=2)])
    assert (ran.results, payments(user)) == (['once'], [1]) and 'second start' not in ran.stdout


def test_a_wrapper_with_its_own_store_uses_the_temporary_one(user):
    configure(user, pay=PAY)
    ran = user.drill('restart', script=agent('--name bank --config counterfoil.yaml --data real'))
    assert (ran.results, payments(user)) == (['once'], [1])
    assert not (user.home / 'real').exists()
