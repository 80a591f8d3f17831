"""What `run` passes on to a remote MCP server: everything but write calls, and whatever it does not know."""
import json

import pytest

from harness.mcp import text
from harness.mcp_http import LEGACY, MODERN
from harness.remote_mcp import (CAPABILITIES, SSE, RemoteClient, event, message, open_stream, returns, send_chunks,
                                tool)
from harness.upstream import Hold, answer, drop
from harness.waiting import WAIT_SECONDS, eventually

from .files import protect
from .test_remote_mcp_calls import PROGRESS, interrupted_stream, states

HELLO = {'protocolVersion': LEGACY, 'capabilities': {}, 'clientInfo': {'name': 'agent', 'version': '1'}}
OTHER_MESSAGES = [
    message(id=1, method='initialize', params=HELLO), message(method='notifications/initialized'),
    message(id=1, method='ping'), message(id=1, method='tools/list'),
    message(id=1, method='resources/subscribe', params={'uri': 'file:///a'}),
    message(id=1, method='logging/setLevel', params={'level': 'info'}),
    message(id=1, method='tools/call', params={'name': 'get_issue'}),
    message(method='notifications/cancelled', params={'requestId': 1}), message(id=1, result={'action': 'accept'})]


def lines_about_calls(client):
    client.run.end()
    return [line for line in client.run.report if not line.startswith(('action create: matched nothing', 'Routes '))]


def assert_nothing_recorded(client):
    assert lines_about_calls(client) == [] and states(client) == []


def assert_reported_as_duplicate(client):
    eventually(lambda: len(states(client)) == 2)  # the line appears once the call is recorded
    [line] = lines_about_calls(client)
    assert 'possible duplicate' in line and client.server.host in line


@pytest.mark.parametrize('revision, has_sessions', [('2025-03-26', False), (LEGACY, True)])
def test_other_messages_pass_unchanged_after_a_failure(connect, remote, revision, has_sessions):
    """Each is sent three times with the same id, and first gets a 503."""
    remote.has_sessions = has_sessions
    client = connect(revision=revision)
    for content in OTHER_MESSAGES:
        remote.on(content.get('method'), answer(503))
        mark, success = remote.mark(), 200 if {'id', 'method'} <= content.keys() else 202
        assert [client.send(content).status for _ in range(3)] == [503, success, success], content
        assert [each.body for each in remote.seen(since=mark)] == [json.dumps(content).encode()] * 3
    assert_nothing_recorded(client)


def test_session_is_opened_and_ended_by_its_client(connect, remote):
    """The DELETE is not a write, and the end of a run ends no session."""
    kept, ended = connect(), connect()
    kept.call()
    kept.run.end()
    assert ended.send(method='GET').status == 405 and ended.send(method='DELETE').status == 200
    assert_nothing_recorded(ended)
    assert [each.get('Mcp-Session-Id') for each in remote.received('DELETE')] == ['session-2']


@pytest.mark.parametrize('revision, method', [(LEGACY, 'initialize'), (MODERN, 'server/discover')])
def test_three_clients_connect_at_once_after_a_dropped_handshake(file_shell, remote, revision, method):
    """Their identical requests are at the server together."""
    run = file_shell.open('--host', remote.host)
    remote.on(method, drop())
    with pytest.raises(ConnectionError):
        RemoteClient(run, remote, revision).ask(method, **HELLO).head()
    holds = [remote.hold(method) for _ in range(3)]
    pending = [RemoteClient(run, remote, revision).ask(method, **HELLO) for _ in holds]
    for hold in holds:
        hold.wait_entered()
    for hold in holds:
        hold.release()
    assert [each.result()['capabilities'] for each in pending] == [CAPABILITIES] * 3


def test_closing_the_stream_of_a_read_closes_the_servers(connect, remote):
    """That is how revision 2026-07-28 cancels. The next read runs."""
    ends = []

    def work(exchange):
        open_stream(exchange)
        send_chunks(exchange, event(PROGRESS))
        ends.append(exchange.sock.recv(1))

    client = connect(revision=MODERN)
    remote.on('tools/call', work)
    pending = client.begin('get_issue')
    assert next(pending.messages()) == PROGRESS
    pending.close()
    eventually(lambda: ends == [b''])
    assert text(client.call('get_issue')) == 'result 1'
    assert_nothing_recorded(client)


@pytest.mark.parametrize('has_sessions', [True, False])
@pytest.mark.parametrize('name', ['get_issue', 'create_issue'])
def test_progress_logs_and_questions_arrive_before_the_result(connect, remote, name, has_sessions):
    """The server waits for the answer."""
    log = message(method='notifications/message', params={'level': 'info', 'data': 'working'})

    def work(exchange):
        call = exchange.request.json()
        progress = {**PROGRESS, 'params': {'progress': 1, 'progressToken': call['params']['_meta']['progressToken']}}
        open_stream(exchange)
        send_chunks(exchange, event(progress), event(log),
                    event(message(id=call['id'], method='elicitation/create', params={'message': 'Sure?'})))
        [reply] = eventually(lambda: remote.received(None))
        assert reply.json() == message(id=call['id'], result={'action': 'accept'})
        send_chunks(exchange, event(remote.response_to(call)), b'')

    remote.has_sessions = has_sessions
    client = connect()
    remote.on('tools/call', work)
    messages = client.begin(name, _meta={'progressToken': 'p'}).messages()
    assert [next(messages), next(messages)] == [PROGRESS, log]
    assert client.send(message(id=next(messages)['id'], result={'action': 'accept'})).status == 202
    assert text(next(messages)['result']) == 'result 1'


def test_gateway_responds_to_the_server_if_the_client_accepts_no_stream(connect, remote):
    def work(exchange):
        open_stream(exchange)
        send_chunks(exchange, event(message(method='notifications/message', params={'data': 'working'})),
                    event(message(id='ping', method='ping')), event(message(id='ask', method='elicitation/create')))
        eventually(lambda: len(remote.received(None)) == 2)
        send_chunks(exchange, event(remote.response_to(exchange.request.json())), b'')

    client = connect()
    client.headers['Accept'] = 'application/json'
    remote.on('tools/call', work)
    [response] = client.begin().messages()
    replies = {each.json()['id']: each.json() for each in remote.received(None)}
    assert text(response['result']) == 'result 1' and replies['ping']['result'] == {} and 'error' in replies['ask']


@pytest.mark.parametrize('method, params', [('tools/call', {'name': 'get_issue'}), ('tools/list', {})])
def test_client_resumes_the_stream_of_a_read(connect, remote, method, params):
    """Event ids pass in both directions."""
    client = connect()
    remote.on(method, interrupted_stream)
    pending = client.ask(method, **params)
    assert list(pending.messages()) == [] and pending.last_event_id == 'e1'
    response = message(id=pending.content['id'], result={})
    remote.on('GET', answer(200, [('Content-Type', SSE)], event(response, 'e2')))
    assert list(client.send(headers={'Last-Event-ID': 'e1'}, method='GET').messages()) == [response]
    assert [each.get('Last-Event-ID') for each in remote.received('GET')] == ['e1']


@pytest.mark.parametrize('name, check', [
    ('get_issue', assert_nothing_recorded), ('update_issue', assert_reported_as_duplicate)])
def test_batch_passes(connect, remote, name, check):
    """Revision 2025-03-26 allows batches. Only one with a write call is reported."""
    client = connect(revision='2025-03-26')
    batch = [message(id='p', method='ping'), client.call_message(name)]
    for expected in ('result 1', 'result 2'):
        [[pong, called]] = client.send(batch).messages()
        assert pong == message(id='p', result={}) and text(called['result']) == expected
    assert remote.last('/mcp').json() == batch
    check(client)


def test_newer_revision_passes(connect, remote):
    """It is not negotiated down for a server without actions."""
    client = connect({'actions': {}}, revision='2099-01-01')
    assert client.greeting['supportedVersions'] == ['2099-01-01', MODERN] and client.tools() == remote.pages[0]
    for number in (1, 2):
        pending = client.begin()
        assert pending.result() == {'content': [{'type': 'text', 'text': f'result {number}'}]}
        assert remote.last('/mcp').json() == pending.content
    assert_reported_as_duplicate(client)


def test_protocol_task_passes(connect, remote):
    """Both sides keep the capability, and a tool that requires a task stays listed."""
    remote.pages = [[{**tool('create_issue'), 'execution': {'taskSupport': 'required'}}]]
    client, created = connect({'actions': {}}), {'task': {'taskId': 't1', 'status': 'working'}}
    assert client.greeting['capabilities'] == CAPABILITIES and remote.pages[0][0] in client.tools()
    assert 'tasks' in remote.received('initialize')[0].json()['params']['capabilities']
    remote.on('tools/call', returns(result=created))
    assert client.call(task={'ttl': 1000}) == created and remote.last('/mcp').json()['params']['task'] == {'ttl': 1000}
    for status in ('working', 'completed'):
        remote.on('tasks/get', returns(result={'status': status}))
        assert client.ask('tasks/get', taskId='t1').result() == {'status': status}
    assert len(states(client)) == 1


def test_extension_passes(connect, remote):
    """In revision 2026-07-28, the server decides whether a call becomes a task."""
    client = connect({'actions': {}}, revision=MODERN)
    created = {'resultType': 'task', 'taskId': 't1', 'status': 'working'}
    remote.on('tools/call', returns(result=created))
    capabilities = {'extensions': {'io.modelcontextprotocol/tasks': {}}}
    pending = client.begin(_meta={'io.modelcontextprotocol/clientCapabilities': capabilities})
    assert {name: value for name, value in pending.result().items() if name != '_meta'} == created
    assert remote.last('/mcp').json()['params'] == pending.content['params']
    assert client.ask('future/method').result() == {}


@pytest.mark.parametrize('revision', ['2024-11-05', LEGACY])
def test_old_sse_transport_passes(file_shell, remote, revision):
    """Each POST gets 202, and its response comes on one GET stream. Current SDKs use it with current revisions."""
    streams, hold = [], Hold()

    def listen(exchange):
        streams.append(exchange)
        open_stream(exchange)
        send_chunks(exchange, b'event: endpoint\ndata: /messages?sessionId=1\n\n')
        hold.released.wait(WAIT_SECONDS)

    def accept(exchange):
        exchange.answer(202, body=b'Accepted')
        send_chunks(streams[0], event(remote.response_to(exchange.request.json())))

    remote.on('GET', listen)
    remote.always('/messages', accept)
    client = RemoteClient(file_shell.open('--host', remote.host), remote, revision, path='/sse')
    stream = client.send(headers={'Accept': SSE}, method='GET')
    assert stream.head().readline() == b'event: endpoint\n'
    client.path, messages = stream.head().readline().split()[1].decode(), stream.messages()
    assert client.ask('initialize', **{**HELLO, 'protocolVersion': revision}).status == 202
    client.headers['MCP-Protocol-Version'] = next(messages)['result']['protocolVersion']
    for expected in ('result 1', 'result 2'):
        pending = client.begin()
        assert pending.status == 202
        response = next(messages)
        assert response['id'] == pending.content['id'] and text(response['result']) == expected
    hold.release()
    assert_reported_as_duplicate(client)


def test_client_registration_passes_after_a_failure(connect, remote):
    """It is part of signing in."""
    run, body = connect().run, '{"redirect_uris": ["http://127.0.0.1/callback"]}'
    remote.plan('/register', answer(503), answer(201))
    assert [run.curl('--json', body, remote.url + '/register')[0] for _ in range(2)] == [503, 201]


@pytest.mark.parametrize('content', [
    message(id=1, method='eth_sendTransaction', params=[]),
    message(id=1, method='message/send', params={}), message(id=1, method='initialize', params={'disk': 'a'}),
    {'method': 'ping', 'title': 'a'}], ids=['ethereum', 'a2a', 'initialize', 'json'])
def test_other_protocols_stay_http_writes(shell, remote, content):
    """The path /mcp makes no difference."""
    client = RemoteClient(shell.open(*protect(shell, remote, 'POST /mcp')), remote)
    remote.plan('/mcp', drop())
    assert [client.send(content).status for _ in range(2)] == [504, 503] and remote.effects() == 1


def test_batch_of_another_protocol_cannot_hide_a_declared_write(shell, remote):
    client = RemoteClient(shell.open(*protect(shell, remote, 'POST /mcp')), remote)
    assert b'operation-ambiguous' in client.send([message(id=1, method='host.create')]).head().read()
    assert not remote.seen()
