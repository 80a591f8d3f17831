"""How `run` finds the kind of a remote tool: by its name, from the server's list or from an option."""
import pytest

from harness.mcp import text
from harness.mcp_http import LEGACY, MODERN
from harness.remote_mcp import JSON, SSE, event, tool
from harness.upstream import answer

from .test_remote_mcp_calls import interrupted_stream

MISLEADING = [tool('create_preview', readOnlyHint=True), tool('get_ticket_number', readOnlyHint=False)]


def kind_of(client, name, title='a'):
    """Makes a call twice. Only a write's result names an operation."""
    before = client.server.calls()
    first, _ = client.call(name, title), client.call(name, title)
    return {(False, 2): 'read', (True, 2): 'repeatable', (True, 1): 'guarded'}[
        '_meta' in first, client.server.calls() - before]


def test_name_decides_until_a_list_has_passed(connect, remote):
    """The gateway does not ask for the list itself."""
    remote.pages = [MISLEADING]
    client = connect()
    assert [kind_of(client, name) for name in ('create_preview', 'get_ticket_number', 'update_issue')] == [
        'guarded', 'read', 'repeatable']
    assert not remote.received('tools/list')


@pytest.mark.parametrize('revision', [LEGACY, MODERN])
@pytest.mark.parametrize('media_type', [JSON, SSE])
@pytest.mark.parametrize('form', ['plain', 'paginated', 'gzip'])
def test_kinds_are_learned_from_the_list(connect, remote, form, media_type, revision):
    """The client gets the server's tools unchanged, and one confirmation tool."""
    tools = [*MISLEADING, tool('get_issue')]
    remote.pages = [[each] for each in tools] if form == 'paginated' else [tools]
    remote.media_type, remote.is_compressed = media_type, form == 'gzip'
    client = connect(revision=revision)
    listed = client.tools()
    assert [each for each in listed if not each['name'].startswith('counterfoil_confirm_')] == tools
    assert len(listed) == len(tools) + 1
    assert kind_of(client, 'create_preview') == 'read' and kind_of(client, 'get_ticket_number') != 'read'


def test_list_beyond_the_limit_for_stored_responses(connect, remote):
    """It arrives whole and its hints count."""
    remote.pages = [[{**tool('create_issue'), 'description': 'x' * (1 << 20)}, *MISLEADING]]
    client = connect()
    assert client.tools()[:3] == remote.pages[0] and kind_of(client, 'create_preview') == 'read'


def test_list_on_a_resumed_stream(connect, remote):
    """It teaches the kinds and gains the confirmation tool too."""
    remote.pages = [MISLEADING]
    client = connect()
    remote.on('tools/list', interrupted_stream)
    pending = client.ask('tools/list')
    assert list(pending.messages()) == []
    remote.on('GET', answer(200, [('Content-Type', SSE)], event(remote.response_to(pending.content), 'e2')))
    [response] = client.send(headers={'Last-Event-ID': 'e1'}, method='GET').messages()
    assert kind_of(client, 'get_ticket_number') != 'read' and len(response['result']['tools']) == 3


def test_newer_list_replaces_a_hint(connect, remote):
    """The tool has become a write."""
    client = connect()
    for is_read, kind in ((True, 'read'), (False, 'guarded')):
        remote.pages = [[tool('create_preview', readOnlyHint=is_read)]]
        client.tools()
        assert kind_of(client, 'create_preview') == kind


def test_hints_survive_a_token_refresh(connect, remote):
    """A client does not list the tools again after it."""
    remote.pages = [MISLEADING]
    client = connect()
    client.tools()
    client.headers['Authorization'] = 'Bearer refreshed'
    assert kind_of(client, 'create_preview') == 'read' and kind_of(client, 'get_ticket_number') != 'read'


def test_hint_does_not_apply_to_another_server_of_the_host(connect, remote):
    """Its path differs."""
    remote.pages = [MISLEADING]
    client = connect(revision=MODERN)
    client.tools()
    client.path = '/other'
    assert kind_of(client, 'create_preview') == 'guarded'


def test_idempotent_tool_runs_again_after_a_failure(connect, remote):
    """Its name alone would block the retry."""
    remote.pages = [[tool('create_folder', idempotentHint=True)]]
    client = connect()
    client.tools()
    remote.on('tools/call', answer(502, body=b''))
    assert client.begin('create_folder').status == 502
    assert text(client.call('create_folder')) == 'result 1' and remote.calls() == 2


@pytest.mark.every_case
@pytest.mark.parametrize('option, pattern, name, kind, default', [
    ('--read', 'tool:create_issue', 'create_issue', 'read', 'guarded'),
    ('--repeatable', 'tool:create_*', 'create_issue', 'repeatable', 'guarded'),
    ('--guard', 'tool:update_issue', 'update_issue', 'guarded', 'repeatable'),
    ('--guard', 'tool:get_*', 'get_issue', 'guarded', 'read')])
def test_option_sets_the_kind_for_its_run(connect, option, pattern, name, kind, default):
    """Other tools and other runs keep theirs."""
    client = connect(option, pattern)
    assert kind_of(client, name) == kind and kind_of(client, 'send_email') == 'guarded'
    assert kind_of(connect(), name, 'b') == default


@pytest.mark.parametrize('pattern', ['create_issue', 'tool:'])
def test_invalid_pattern_names_the_form_for_tools(file_shell, remote, pattern):
    """The command does not start."""
    ran = file_shell.under(('--host', remote.host, '--guard', pattern), ('echo', 'started'))
    assert (ran.returncode, ran.stdout) == (2, '') and 'tool:' in ran.stderr


def test_tool_pattern_matches_no_route(connect, remote):
    """A plain POST stays a write."""
    run = connect('--read', 'tool:*').run
    assert run.curl('--json', '{}', remote.url + '/issues')[0] == 202
    assert run.end().endswith(': 1 write')
