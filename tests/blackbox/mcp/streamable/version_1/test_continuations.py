"""A call that the user declined in one of its rounds."""
import pytest

from harness.mcp import outcome

from ..test_continuations import answer


@pytest.mark.parametrize('server', ['child', 'remote'])
def test_declined_call_runs_again_unless_an_earlier_round_was_accepted(site, server):
    client = site.start().client(server)
    for actions in (['decline', 'cancel'], ['accept', 'decline']):
        result = client.call(rounds=2, elicit=1)
        for action in actions:
            responses = {name: {'action': action} for name in result['inputRequests']}
            params = {**answer(result, rounds=2, elicit=1), 'inputResponses': responses}
            result = client.request('tools/call', **params).result()
        assert outcome(result) == 'created'
    assert (outcome(client.call(rounds=2, elicit=1)), site.effects()) == ('possible-repeat', 6)
