"""What `run` passes on to a remote MCP server: everything but write calls, and whatever it does not know."""
import json

import pytest

from harness.mcp import text
from harness.mcp_http import LEGACY
from harness.remote_mcp import message
from harness.upstream import answer

from .test_remote_mcp_calls import states

with_route_guard = pytest.mark.parametrize('options', [(), ('--guard', 'POST /mcp')], ids=['plain', 'guarded'])
HELLO = {'protocolVersion': LEGACY, 'capabilities': {}, 'clientInfo': {'name': 'agent', 'version': '1'}}
OTHER_MESSAGES = [
    message(id=1, method='initialize', params=HELLO), message(method='notifications/initialized'),
    message(id=1, method='ping'), message(id=1, method='tools/list'),
    message(id=1, method='resources/subscribe', params={'uri': 'file:///a'}),
    message(id=1, method='logging/setLevel', params={'level': 'info'}),
    message(id=1, method='tools/call', params={'name': 'get_issue'}),
    message(method='notifications/cancelled', params={'requestId': 1}), message(id=1, result={'action': 'accept'})]


def assert_nothing_recorded(client):
    summary = client.run.end()
    assert states(client) == [] and client.run.report == [] and 'repeat' not in summary


@with_route_guard
@pytest.mark.parametrize('revision, has_sessions', [('2025-03-26', False), (LEGACY, True)])
def test_other_messages_pass_unchanged_after_a_failure(connect, remote, options, revision, has_sessions):
    """Each is sent three times with the same id, and first gets a 503."""
    remote.has_sessions = has_sessions
    client = connect(*options, revision=revision)
    for content in OTHER_MESSAGES:
        remote.on(content.get('method'), answer(503))
        mark, success = remote.mark(), 200 if {'id', 'method'} <= content.keys() else 202
        assert [client.send(content).status for _ in range(3)] == [503, success, success], content
        assert [each.body for each in remote.seen(since=mark)] == [json.dumps(content).encode()] * 3
    assert_nothing_recorded(client)


def test_route_guard_leaves_write_calls_protected(connect, remote):
    """They are still compared as tool calls."""
    client = connect('--guard', 'POST /mcp')
    client.abandon().release()
    assert text(client.call()) == 'result 1' and remote.calls() == 1


def test_client_registration_passes_after_a_failure(connect, remote):
    """It is part of signing in. With a credential, the same request is an API's ordinary write."""
    def register_twice(*arguments):
        remote.plan('/register', answer(503), answer(201))
        return [run.curl(*arguments, '--json', '{"redirect_uris": ["http://127.0.0.1/callback"]}',
                         remote.url + '/register')[0] for _ in range(2)]

    run = connect().run
    assert register_twice() == [503, 201]
    register_twice('-H', 'Authorization: Bearer admin')
    assert remote.effects('/register') == 3
