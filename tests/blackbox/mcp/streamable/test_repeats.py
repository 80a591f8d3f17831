"""Repeat detection for clients over HTTP."""
import pytest

from harness.mcp import outcome
from harness.mcp_http import LEGACY, MODERN

from ..repeats.steps import HELD, REPEATABLE, confirm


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
