"""The example's five writes under faults, directly and with its file. Effects are counted at the APIs."""
import re

import pytest

from harness.walk import section
from support_agent.agents import API_OF, DIRECT, GUIDE, SETUPS, WITH_FOR, WITHOUT_FOR, Agent, id_of

WITHOUT_ID = [tool for tool in API_OF if tool != 'refund']
DUPLICATES_MAX = {DIRECT: 30, WITHOUT_FOR: 16, WITH_FOR: 10}
REWORDED = 'We paid back'
# The order that each row of the guide's table uses.
FAULTS = {'Timeout after the work': 'O-timeout', '500 after the work': 'O-500',
          'Identical call after a success': 'O-identical', 'Reworded retry': 'O-reworded',
          'Restart': 'O-restart', 'Reworded restart': 'O-reworded-restart'}


def shown_column(setup):
    rows = re.findall(r'^\| (.*) \|$', section(GUIDE.read_text(), 'What the file stops').replace('*', ''), re.M)[2:]
    return {name: int(cells[SETUPS.index(setup)]) for name, *cells in (row.split(' | ') for row in rows)}


def inject_faults(agent, tool):
    assert id_of(agent.retry_during_write(tool, 'O-timeout')) == agent.effects(tool, 'O-timeout')[-1]
    late = agent.retry_after_write(tool, 'O-late')
    assert len(agent.effects(tool, 'O-late')) == len(agent.effects(tool, 'O-timeout'))
    assert id_of(late) or tool == 'create_issue'  # see test_silent_timeout

    after_500 = agent.retry_after_500(tool, 'O-500')
    assert 'outcome-unknown' in after_500 if agent.is_protected and tool != 'refund' else id_of(after_500)

    agent.retry_after_write(tool, 'O-reworded', REWORDED)
    for order in 'O-identical', 'O-restart', 'O-reworded-restart':
        assert id_of(agent.call(tool, order))
    agent.call(tool, 'O-identical')


def repeat_on_purpose(agent, tool):
    """Calls a second time if the repeat is refused."""
    first = id_of(agent.call(tool, 'O-wanted'))
    repeat = id_of(agent.call(tool, 'O-wanted'))
    last = repeat or id_of(agent.call(tool, 'O-wanted'))
    assert agent.effects(tool, 'O-wanted') == sorted({first, last})
    return 'replayed' if last == first else 'sent' if repeat else 'sent at its second call'


@pytest.mark.parametrize('setup', SETUPS)
@pytest.mark.parametrize('sdk', ['vercel', 'openai'])
def test_table(shell, apis, sdk, setup):
    # Shows that a column of the guide's table is what the APIs count, and that the report names each dropped repeat.
    agent = Agent(shell, apis, sdk, setup)
    for tool in API_OF:
        inject_faults(agent, tool)
    agent.end()

    agent = Agent(shell, apis, sdk, setup)
    for tool in API_OF:
        agent.call(tool, 'O-restart')
        agent.call(tool, 'O-reworded-restart', REWORDED)
    agent.end()

    agent = Agent(shell, apis, sdk, setup)  # so that the report has only the wanted writes
    repeats = [repeat_on_purpose(agent, tool) for tool in WITHOUT_ID]
    for tool in WITHOUT_ID:
        assert id_of(agent.call(tool, 'O-follow-up')) and id_of(agent.call(tool, 'O-follow-up', 'More about'))
    report = agent.end()

    def second_effects(order, tools=API_OF):
        counts = [len(agent.effects(tool, order)) for tool in tools]
        assert set(counts) <= {1, 2}, order
        return counts.count(2)

    duplicates = {row: second_effects(order) for row, order in FAULTS.items()}
    assert sum(duplicates.values()) <= DUPLICATES_MAX[setup]
    assert {second_effects(order, ['refund']) for order in FAULTS.values()} == {1 if setup == DIRECT else 0}
    assert shown_column(setup) == {
        **duplicates, 'Duplicates, of 30': sum(duplicates.values()),
        'Wanted identical repeats sent, of 4': second_effects('O-wanted', WITHOUT_ID),
        'Wanted follow-ups sent, of 4': second_effects('O-follow-up', WITHOUT_ID)}
    assert repeats == {DIRECT: ['sent'] * 4, WITHOUT_FOR: ['sent'] * 3 + ['sent at its second call'],
                       WITH_FOR: ['replayed', 'replayed', 'sent', 'replayed']}[setup]
    named = re.findall(r'/(\w+): .*replayed under `for`', report)
    assert sorted(named) == (['create_issue', 'emails', 'messages'] if setup == WITH_FOR else [])


@pytest.mark.parametrize('setup', SETUPS)
@pytest.mark.parametrize('client', ['vercel', 'python'])
def test_silent_timeout(shell, apis, client, setup):
    # Shows that a client that times out without cancelling opens one ticket, whenever its retry arrives.
    agent = Agent(shell, apis, client, setup)
    during = agent.retry_during_write('create_issue', 'O-during')
    after = agent.retry_after_write('create_issue', 'O-after')
    agent.retry_after_500('create_issue', 'O-500')
    agent.end()

    effects = [agent.effects('create_issue', order) for order in ('O-during', 'O-after', 'O-500')]
    assert effects == ([[1, 2], [3, 4], [5, 6]] if setup == DIRECT else [[1], [2], [3]])
    assert id_of(during) == effects[0][-1]
    if setup == WITHOUT_FOR:  # after a cancellation, this would be a replay
        assert id_of(after) is None and 'second write' in after and re.search(r'"iid\W+2\b', after)
    else:
        assert id_of(after) == effects[1][-1]
