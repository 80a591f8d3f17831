"""Repeat detection for clients over HTTP."""
import time

import pytest

from harness import dead_link
from harness.mcp import outcome
from harness.mcp_http import LEGACY, MODERN
from harness.waiting import eventually

from ...version_1.repeats.steps import HELD, REPEATABLE, confirm


@pytest.mark.parametrize('version', [MODERN, LEGACY])
@pytest.mark.parametrize('server', ['child', 'remote'])
def test_repeatable_call_runs_and_guarded_call_is_confirmed(site, server, version):
    client = site.start().client(server, version)
    assert [outcome(client.call(REPEATABLE)) for _ in range(2)] == ['created'] * 2
    first, held = [client.call(headers={'Mcp-Param-Key': 'k'}, key='k') for _ in range(2)]
    assert (outcome(first), outcome(held), site.effects()) == ('created', HELD, 3)
    assert [outcome(confirm(client, held)) for _ in range(2)] == ['created', HELD]
    assert site.effects() == 4
    if (server, version) == ('remote', MODERN):
        assert [headers['Mcp-Param-Key'] for _, headers in site.remote.requests
                if headers['Mcp-Name'] == 'write'] == ['k', 'k']


def test_confirmed_call_can_ask_for_input(site):
    client = site.start().client()

    def finish(question, name, **arguments):
        return client.request('tools/call', name=name, arguments=arguments, requestState=question['requestState'],
                              inputResponses={'question1': {'roots': []}}).result()

    assert outcome(finish(client.call(rounds=1), 'write', rounds=1)) == 'created'
    id = client.call(rounds=1)['_meta']['io.counterfoil/operation']['id']
    name = client.request('tools/list').result()['tools'][-1]['name']
    result = finish(client.call(name, operation=id), name, operation=id)
    assert (outcome(result), len(result['content']), site.effects()) == ('created', 1, 4)


def test_retry_of_an_unacknowledged_result_is_held(site):
    # Shows that a repeatable tool does not run again for a client whose machine has vanished.
    client = site.start().client()
    lost = client.begin(REPEATABLE, hold=True)
    eventually(site.effects)
    dead_link.cut(lost.connection.sock)
    site.release()
    eventually(lambda: site.operations()[0]['state'] == 'completed')
    time.sleep(4)  # the gateway counts 600 ms of silence in turns of its loop, so the clock cannot skip them
    held = client.call(REPEATABLE, hold=True)
    assert (outcome(held), site.effects()) == (HELD, 1)
    assert (outcome(confirm(client, held)), site.effects()) == ('created', 2)
    lost.close()
