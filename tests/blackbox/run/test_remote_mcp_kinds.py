"""How `run` learns from a remote server's list which of its tools are reads."""
import pytest

from harness.mcp_http import LEGACY, MODERN
from harness.remote_mcp import JSON, SSE, event, tool
from harness.upstream import answer

from .test_remote_mcp_calls import interrupted_stream, states

MISLEADING = [tool('create_preview', readOnlyHint=True), tool('get_ticket_number', readOnlyHint=False)]


def kind_of(client, name):
    """Only a write is recorded."""
    before = len(states(client))
    client.call(name)
    return 'write' if len(states(client)) > before else 'read'


@pytest.mark.parametrize('revision', [LEGACY, MODERN])
@pytest.mark.parametrize('media_type', [JSON, SSE])
@pytest.mark.parametrize('form', ['plain', 'paginated', 'gzip'])
def test_kinds_are_learned_from_the_list(connect, remote, form, media_type, revision):
    """The client gets the server's tools unchanged."""
    tools = [*MISLEADING, tool('get_issue')]
    remote.pages = [[each] for each in tools] if form == 'paginated' else [tools]
    remote.media_type, remote.is_compressed = media_type, form == 'gzip'
    client = connect(revision=revision)
    assert client.tools() == tools
    assert kind_of(client, 'create_preview') == 'read' and kind_of(client, 'get_ticket_number') == 'write'


def test_list_beyond_the_limit_for_stored_responses(connect, remote):
    """It arrives whole and its hints count."""
    remote.pages = [[{**tool('create_issue'), 'description': 'x' * (1 << 20)}, *MISLEADING]]
    client = connect()
    assert client.tools()[:3] == remote.pages[0] and kind_of(client, 'create_preview') == 'read'


def test_list_on_a_resumed_stream(connect, remote):
    """It teaches the kinds too."""
    remote.pages = [MISLEADING]
    client = connect()
    remote.on('tools/list', interrupted_stream)
    pending = client.ask('tools/list')
    assert list(pending.messages()) == []
    remote.on('GET', answer(200, [('Content-Type', SSE)], event(remote.response_to(pending.content), 'e2')))
    [response] = client.send(headers={'Last-Event-ID': 'e1'}, method='GET').messages()
    assert kind_of(client, 'create_preview') == 'read' and len(response['result']['tools']) == 2


def test_newer_list_replaces_a_hint(connect, remote):
    """The tool has become a write."""
    client = connect()
    for is_read, kind in ((True, 'read'), (False, 'write')):
        remote.pages = [[tool('create_preview', readOnlyHint=is_read)]]
        client.tools()
        assert kind_of(client, 'create_preview') == kind


def test_hints_survive_a_token_refresh(connect, remote):
    """A client does not list the tools again after it."""
    remote.pages = [MISLEADING]
    client = connect()
    client.tools()
    client.headers['Authorization'] = 'Bearer refreshed'
    assert kind_of(client, 'create_preview') == 'read' and kind_of(client, 'get_ticket_number') == 'write'


def test_hint_does_not_apply_to_another_server_of_the_host(connect, remote):
    """Its path differs."""
    remote.pages = [MISLEADING]
    client = connect(revision=MODERN)
    client.tools()
    client.path = '/other'
    assert kind_of(client, 'create_preview') == 'write'
