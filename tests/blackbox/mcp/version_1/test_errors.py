"""A tool without an action needs no operator after an error."""
import pytest

from harness.mcp import operation, outcome, text
from harness.waiting import eventually


@pytest.mark.parametrize('code', [-32603, -32602, -32000, -32001, 429])
def test_an_error_is_relayed_and_needs_no_operator(host, client, code):
    error = {'code': code, 'message': 'title is required', 'data': {'field': ['title']}}
    assert client.receive(client.begin(reply={'error': error}))['error'] == error
    held = client.call(reply={'error': error})
    assert (outcome(held), operation(held)['state'], host.effects()) == ('possible-repeat', 'failed', 1)
    assert f'error {code}: title is required' in text(held)
    again = client.begin(reply={'error': error}, counterfoil_operation=operation(held)['id'], counterfoil_retry='again')
    assert (client.receive(again)['error'], host.effects()) == (error, 2)


def test_a_lost_error_is_replayed(host, client):
    error = {'code': -32603, 'message': 'broken'}
    first = client.begin(hold=1, reply={'error': error})
    eventually(host.effects)
    client.send(method='notifications/cancelled', params={'requestId': first})
    client.request('ping')
    host.release()
    assert (client.receive(client.begin(hold=1, reply={'error': error}))['error'], host.effects()) == (error, 1)
