"""Write calls to a remote MCP server under `run`: retries, statuses, sessions and accounts."""
import gzip
import json
import signal
import time

import pytest

from harness.mcp import operation, outcome, text
from harness.mcp_http import LEGACY, MODERN
from harness.remote_mcp import (JSON, SSE, RemoteClient, RemoteServer, event, message, open_stream, returns,
                                send_chunks)
from harness.upstream import Hold, answer, drop, half, held
from harness.waiting import WAIT_SECONDS, eventually

from .files import KEYED, tracker

both_eras = pytest.mark.parametrize('revision', [LEGACY, MODERN])
BY_KEY = {**KEYED, 'actions': {}}
PROGRESS = message(method='notifications/progress', params={'progressToken': 'p', 'progress': 1})


def states(client):
    return [each['state'] for each in client.run.shell.ask('op', 'list', '--run', client.run.id)['operations']]


def lose_result(client, name='create_issue'):
    client.abandon(name).release()
    eventually(lambda: states(client) == ['completed'])


def is_unknown(result):
    return result['isError'] and operation(result)['state'] == 'unknown'


def is_held(result):
    return result.get('isError') and outcome(result) == 'possible-repeat'


def interrupted_stream(exchange):
    open_stream(exchange)
    send_chunks(exchange, b'id: e1\nretry: 10\ndata: \n\n', b'')


def stream_without_result(exchange):
    open_stream(exchange)
    send_chunks(exchange, event(PROGRESS), b'')


@pytest.mark.parametrize('media_type', [JSON, SSE])
@pytest.mark.parametrize('revision, has_sessions', [
    ('2025-03-26', True), ('2025-03-26', False), ('2025-06-18', True), (LEGACY, True), (LEGACY, False),
    (MODERN, False)])
def test_retry_of_a_running_call_gets_its_result(connect, remote, revision, has_sessions, media_type):
    """The path says nothing about MCP, and the retry has another id and other metadata."""
    remote.media_type, remote.has_sessions = media_type, has_sessions
    client = connect(revision=revision, path='/v2/agent?team=1')
    hold = client.abandon()
    client.ids = iter(['a "string" id'])
    retry = client.begin(_meta={'progressToken': 7})
    hold.release()
    result = retry.result()
    assert (outcome(result), text(result), remote.calls()) == ('replayed', 'result 1', 1)


def test_retry_over_https_after_a_gateway_restart(shell, certs, request):
    """The new gateway has not seen the session's handshake."""
    server = RemoteServer(certs.server())
    request.addfinalizer(server.stop)
    client = RemoteClient(shell.open(*tracker(shell, server)), server).connect()
    lose_result(client)
    client.run.end()
    shell.stop_gateway()
    client.run = shell.open(*tracker(shell, server))
    assert text(client.call()) == 'result 1' and server.calls() == 1


def test_retry_in_a_new_session_keeps_that_session(connect, remote):
    """The stored result brings no session id with it."""
    lose_result(connect())
    retry = connect().begin()
    assert text(retry.result()) == 'result 1' and remote.calls() == 1
    assert retry.head().headers['Mcp-Session-Id'] in (None, 'session-2')


@pytest.mark.parametrize('has_sessions', [True, False])
def test_timeout_that_leaves_its_connection_open(connect, remote, has_sessions):
    """The TypeScript SDK only sends a cancellation. The server must not get it, or it would never respond."""
    remote.has_sessions = has_sessions
    client, hold = connect(), remote.hold()
    first = client.begin()
    hold.wait_entered()
    params = {'requestId': first.content['id'], 'reason': 'McpError: MCP error -32001: Request timed out'}
    assert client.send(message(method='notifications/cancelled', params=params)).status == 202
    hold.release()
    eventually(lambda: states(client) == ['completed'])
    assert text(client.call()) == 'result 1' and remote.calls() == 1
    assert not remote.received('notifications/cancelled')


def test_user_can_stop_a_write(connect, remote):
    """The cancellation names the id that the server saw, in the same session."""
    client, hold = connect(), remote.hold()
    pending = client.begin()
    hold.wait_entered()
    params = {'requestId': pending.content['id'], 'reason': 'Stopped by the user'}
    assert client.send(message(method='notifications/cancelled', params=params)).status == 202
    [cancellation] = eventually(lambda: remote.received('notifications/cancelled'))
    assert cancellation.json()['params']['requestId'] == remote.received('tools/call')[0].json()['id']
    assert (cancellation.get('Mcp-Session-Id'), cancellation.get('Authorization')) == ('session-1', 'Bearer ann')


@pytest.mark.every_case
@pytest.mark.parametrize('ending', ['delete', 'exit', 'kill'])
def test_stopped_write_ends_after_its_client_has_gone(shell, remote, clock, ending):
    shell.use(clock)
    client, hold = RemoteClient(shell.open(*tracker(shell, remote)), remote).connect(), remote.hold()
    pending = client.begin()
    hold.wait_entered()
    params = {'requestId': pending.content['id'], 'reason': 'Stopped by the user'}
    assert client.send(message(method='notifications/cancelled', params=params)).status == 202
    eventually(lambda: remote.received('notifications/cancelled'))
    if ending == 'delete':
        client.send(method='DELETE').head()
    elif ending == 'exit':
        client.run.process.stdin.close()
    else:
        client.run.kill()
    clock.advance(20)
    eventually(lambda: states(client) == ['unknown'])
    if ending == 'delete':
        client.run.end()
    client.run.process.wait(WAIT_SECONDS)
    assert shell.run('stop').returncode == 0
    hold.release()


@pytest.mark.parametrize('has_sessions', [True, False])
def test_clients_that_use_the_same_id_get_their_own_results(connect, remote, has_sessions):
    """They share a run and a token."""
    remote.has_sessions = has_sessions
    first, hold = connect(), remote.hold()
    slow = first.begin(title='slow')
    hold.wait_entered()
    assert text(RemoteClient(first.run, remote).connect().call(title='fast')) == 'result 1'
    hold.release()
    assert text(slow.result()) == 'result 2'


@pytest.mark.every_case
@both_eras
def test_call_keeps_its_url_headers_and_parameters(connect, remote, revision):
    """The gateway opens no session of its own."""
    client = connect(revision=revision, path='/a%20b/sse?team=1&x=%2F')
    client.headers.update({'Cookie': 'lb=3', 'X-Workspace': 'w', 'User-Agent': 'agent/1', 'Mcp-Param-Title': 'a'})
    mark = remote.mark()
    pending = client.begin(_meta={'test.example/trace': 't'})
    assert text(pending.result()) == 'result 1'
    [seen] = remote.seen(since=mark)
    assert {each.target for each in remote.seen()} == {client.path}
    assert seen.json()['params'] == pending.content['params']
    expected = {**client.headers, 'MCP-Protocol-Version': revision, 'Host': remote.host}
    del expected['Accept-Encoding']
    if revision == MODERN:
        expected.update({'Mcp-Method': 'tools/call', 'Mcp-Name': 'create_issue'})
    assert {name: ', '.join(seen.all(name)) for name in expected} == expected


@pytest.mark.parametrize('path, token', [('/mcp?api_key=bob-Zk3vQ9', 'ann'), ('/mcp', 'ann'),
                                         ('/mcp?api_key=ann-Xw7pL2', 'bob')])
def test_another_caller_is_not_shown_a_lost_write(connect, remote, path, token):
    lose_result(first := connect(path='/mcp?api_key=ann-Xw7pL2'))
    other = RemoteClient(first.run, remote, path=path, token=token).connect()
    texts = [text(other.call(title='b')) for _ in range(2)]
    assert 'result 2' in texts and not any('result 1' in each or '"title":"a"' in each for each in texts)


def test_another_url_does_not_get_the_result(connect, remote):
    """With another query, the identical call is another write. Another path could hide the declared tool."""
    lose_result(first := connect(path='/mcp?team=1'))
    second = RemoteClient(first.run, remote, path='/mcp?team=2').connect()
    assert is_held(second.call()) and remote.calls() == 1  # the same caller is told once of its lost write
    assert text(second.call()) == 'result 2'
    assert outcome(RemoteClient(first.run, remote, path='/other?team=1').connect().call()) == 'undeclared'
    assert remote.calls() == 2


@pytest.mark.parametrize('status, header', [
    (401, ('WWW-Authenticate', 'Bearer resource_metadata="http://127.0.0.1/metadata"')),
    (403, ('WWW-Authenticate', 'Bearer error="insufficient_scope", scope="write"')), (403, ('X-Reason', 'plan')),
    (429, ('Retry-After', '1')), (307, ('Location', '/mcp/')), (308, ('Location', '/mcp/')),
    *((status, ('X-Reason', 'rejected')) for status in (400, 404, 405, 406, 413, 415))])
def test_rejection_is_relayed_and_the_retry_runs(connect, remote, status, header):
    """The client needs the status and the header to sign in, wait or reconnect."""
    client = connect()
    remote.on('tools/call', answer(status, [header], b'Bad session ID', works=False))
    response = client.begin().head()
    assert (response.status, response.headers[header[0]], response.read()) == (status, header[1], b'Bad session ID')
    retry = RemoteClient(client.run, remote, token='new' if status == 401 else 'ann').connect()
    assert text(retry.call()) == 'result 1' and remote.calls() == 1
    client.run.end()
    assert client.run.report == []


@pytest.mark.parametrize('fault, status', [
    (answer(500), 500), (answer(504), 504), (answer(400), 400), (answer(200), 200), (drop(), 200), (half(200), 200),
    (stream_without_result, 200),
], ids=['500', '504', '400', 'no-json-rpc', 'drop', 'half', 'stream'])
def test_failure_is_unknown_and_blocks_the_retry(connect, remote, fault, status):
    """The sender gets the server's error or a tool result. Other calls go on, and the report names the tool."""
    client = connect()
    remote.on('tools/call', fault)
    first = client.begin()
    assert first.status == status and (status != 200 or is_unknown(first.result()))
    assert is_unknown(client.call()) and remote.calls() == 1
    assert [outcome(client.call(title='b')) for _ in range(2)] == ['possible-repeat', 'created']
    client.run.end()
    [line] = [each for each in client.run.report if 'may have happened' in each]
    assert 'create_issue' in line and 'POST /mcp' not in ' '.join(client.run.report)


def test_404_without_a_session_is_unknown(connect, remote):
    """No session can have expired."""
    client = connect(revision=MODERN)
    remote.on('tools/call', answer(404))
    assert client.begin().status == 404 and is_unknown(client.call()) and remote.calls() == 1


def test_waiting_retry_runs_if_the_first_call_is_rejected(connect, remote):
    """The first session has expired, and the retry has a new one."""
    hold = Hold()
    remote.on('tools/call', held(hold, answer(404, body=b'', works=False)))
    first = connect().begin()
    hold.wait_entered()
    first.close()
    client = connect()
    retry = client.begin()
    client.ask('ping').result()
    hold.release()
    assert text(retry.result()) == 'result 1' and remote.last('/mcp').get('Mcp-Session-Id') == 'session-2'


def test_call_to_a_host_that_is_down_is_not_sent(shell, request):
    """The connection is reset, as for any request. The call is reported, and runs once the host is up."""
    server = RemoteServer(listening=False)
    request.addfinalizer(server.stop)
    first, second = (RemoteClient(shell.open(*tracker(shell, server)), server, MODERN) for _ in range(2))
    with pytest.raises(ConnectionError):
        first.call()
    first.run.end()
    [line] = first.run.report
    assert 'create_issue: was never sent' in line
    server.listen()
    assert text(second.call()) == 'result 1' and server.calls() == 1


def test_call_in_flight_at_a_crash_is_unknown(shell, remote):
    """The next gateway blocks its retry."""
    client = RemoteClient(shell.open(*tracker(shell, remote)), remote).connect()
    client.abandon()
    client.run.end()
    shell.stop_gateway(signal.SIGKILL)
    client = RemoteClient(shell.open(*tracker(shell, remote)), remote).connect()
    assert is_unknown(client.call()) and remote.calls() == 1


def test_call_outlives_its_session_and_its_run(connect, remote):
    """The server would abort the call at the DELETE, so that is sent afterwards."""
    first = connect()
    hold = first.abandon()
    assert first.send(method='DELETE').status == 204
    first.run.end()
    retry = connect().begin()
    assert not remote.received('DELETE')
    hold.release()
    assert text(retry.result()) == 'result 1' and remote.calls() == 1
    [delete] = eventually(lambda: remote.received('DELETE'))
    assert (delete.get('Mcp-Session-Id'), delete.get('Authorization')) == ('session-1', 'Bearer ann')


@pytest.mark.parametrize('has_sessions', [True, False])
def test_cancellation_that_crosses_the_result_holds_the_retry(connect, remote, has_sessions):
    """Its client may have dropped the result."""
    remote.has_sessions = has_sessions
    client = connect()
    id = client.begin().reply()['id']
    assert client.send(message(method='notifications/cancelled', params={'requestId': id})).status == 202
    assert is_held(client.call()) and remote.calls() == 1


def test_retry_may_have_new_tracing_headers(connect, remote):
    """A load balancer's cookie changes too."""
    def trace(digit):
        client.headers.update({'traceparent': f'00-{digit * 32}-{digit * 16}-01', 'X-Request-Id': digit,
                               'sentry-trace': digit, 'Cookie': f'AWSALB={digit}'})

    client = connect()
    trace('1')
    lose_result(client)
    trace('2')
    assert text(client.call()) == 'result 1' and remote.calls() == 1


@pytest.mark.parametrize('media_type', [JSON, SSE])
def test_large_call_is_protected(connect, remote, media_type):
    """Its arguments and its result both exceed the default limits."""
    remote.media_type = media_type
    client, large = connect({'limits': {'max_body': '4MiB', 'max_response': '4MiB'}}), 'x' * (1100 << 10)
    remote.on('tools/call', returns(result={'content': [{'type': 'text', 'text': large}]}))
    assert text(client.call(title=large)) == large
    assert is_held(client.call(title=large)) and remote.calls() == 1


@pytest.mark.parametrize('place', ['header', 'meta'])
def test_idempotency_key_protects_an_undeclared_tool(connect, remote, place):
    """A new key runs the same call. Another credential never gets the key's result."""
    def call(client, key, title='a'):
        if place == 'header':
            client.headers['Idempotency-Key'] = key
        return client.call(title=title, _meta={'io.counterfoil/token': 'meta-' + key} if place == 'meta' else {})

    ann = connect(BY_KEY)
    results = [call(ann, key) for key in ('k1', 'k1', 'k2')]
    assert [each['content'][0]['text'] for each in results] == ['result 1', 'result 1', 'result 2']
    assert call(ann, 'k1', 'changed')['isError'] and remote.calls() == 2
    assert 'result 1' not in json.dumps(call(connect(BY_KEY, token='bob'), 'k1'))


def test_resolved_call_runs_again(connect, remote, file_shell):
    """An operator found that it did not happen."""
    client = connect()
    remote.on('tools/call', drop(works=False))
    ran = file_shell.run('op', 'resolve', operation(client.call())['id'], '--did-not', '--why', 'checked')
    assert ran.returncode == 0, ran.stderr
    assert text(client.call()) == 'result 1' and remote.calls() == 1


def test_interrupted_stream_is_resumed(connect, remote):
    """The GET has the client's credential and session."""
    def finish(exchange):
        open_stream(exchange)
        send_chunks(exchange, event(remote.response_to(remote.received('tools/call')[0].json()), 'e2'), b'')

    client = connect()
    remote.on('tools/call', interrupted_stream)
    remote.on('GET', finish)
    assert text(client.call()) == 'result 1'
    [resumed] = remote.received('GET')
    assert [resumed.get(name) for name in ('Last-Event-ID', 'Mcp-Session-Id', 'Authorization')] == [
        'e1', 'session-1', 'Bearer ann']
    assert is_held(client.call()) and remote.calls() == 1


@pytest.mark.parametrize('status', [401, 403, 404, 429])
def test_rejected_resumption_is_unknown(connect, remote, status):
    """The server had accepted the call, so this status must not invite a retry."""
    client = connect()
    remote.on('tools/call', interrupted_stream)
    remote.on('GET', *[answer(status, [('WWW-Authenticate', 'Bearer')])] * 100)
    assert is_unknown(client.call()) and is_unknown(connect().call()) and remote.calls() == 1


@both_eras
@pytest.mark.parametrize('header', ['Authorization', 'X-Api-Key', 'Cookie'])
def test_two_callers_never_see_each_others_result(connect, remote, header, revision):
    """Neither one that no client has had, nor one that would be quoted in a refusal."""
    run = connect().run
    ann, bob = (RemoteClient(run, remote, revision) for _ in range(2))
    for client, secret in ((ann, 'sid=ann'), (bob, 'sid=bob')):
        del client.headers['Authorization']
        client.headers[header] = secret
        client.connect()
    lose_result(ann)
    refusal = bob.call()
    assert refusal['isError'] and 'result 1' not in json.dumps(refusal) and remote.calls() == 1
    assert text(ann.call()) == 'result 1' and text(bob.call()) == 'result 2'


@both_eras
@pytest.mark.parametrize('is_slow', [True, False])
def test_users_call_in_parallel(connect, remote, revision, is_slow):
    run = connect().run
    clients = [RemoteClient(run, remote, revision, f'user{number}').connect() for number in range(12)]
    holds = [remote.hold() for _ in clients if is_slow]
    calls = [client.begin(title=client.headers['Authorization']) for client in clients]
    eventually(lambda: remote.calls() == len(clients))
    for hold in holds:
        hold.release()
    assert {text(call.result()) for call in calls} == {f'result {number + 1}' for number in range(12)}


@pytest.mark.parametrize('token, forwarded', [('bob', 1), ('refreshed', 0)])
def test_cancellation_without_a_session_spares_another_clients_write(connect, remote, token, forwarded):
    """Bob connected before the call. A token that is new since then may be its own client's."""
    remote.has_sessions = False
    ann, hold = connect(), remote.hold()
    RemoteClient(ann.run, remote, token='bob').connect()
    pending = ann.begin()
    hold.wait_entered()
    time.sleep(0.01)  # the gateway orders clients and calls by the millisecond
    cancellation = message(method='notifications/cancelled', params={'requestId': pending.content['id']})
    assert RemoteClient(ann.run, remote, token=token).send(cancellation).status == 202
    hold.release()
    assert text(pending.result()) == 'result 1' and len(remote.received('notifications/cancelled')) == forwarded
    assert 'result 1' in text(ann.call()) and remote.calls() == 1


def test_wrong_token_neither_ends_nor_stops_a_call(connect, remote):
    """The server gets the DELETE afterwards, with that token."""
    client, hold, wrong = connect(), remote.hold(), {'Authorization': 'Bearer wrong'}
    pending = client.begin()
    hold.wait_entered()
    params = {'requestId': pending.content['id'], 'reason': 'Stopped by the user'}
    client.send(message(method='notifications/cancelled', params=params), wrong).head()
    client.send(headers=wrong, method='DELETE').head()
    hold.release()
    assert text(pending.result()) == 'result 1' and remote.calls() == 1
    assert eventually(lambda: remote.received('DELETE'))[0].get('Authorization') == 'Bearer wrong'
    assert not remote.received('notifications/cancelled')


@pytest.mark.parametrize('method, deletes', [('elicitation/create', True), ('sampling/createMessage', False)])
def test_reconnecting_fails_an_open_question(connect, remote, method, deletes):
    """The tool may have written before it asked, so the retry is held."""
    def ask(exchange):
        open_stream(exchange)
        send_chunks(exchange, event(message(id='q', method=method, params={})))
        [reply] = eventually(lambda: remote.received(None))
        assert (reply.json()['id'], reply.get('Mcp-Session-Id')) == ('q', 'session-1') and not remote.received('DELETE')
        result = {'isError': True, 'content': [{'type': 'text', 'text': reply.json()['error']['message']}]}
        send_chunks(exchange, event(message(id=exchange.request.json()['id'], result=result)), b'')

    first = connect()
    remote.on('tools/call', ask)
    pending = first.begin()
    assert next(pending.messages())['method'] == method
    pending.close()
    if deletes:
        assert first.send(method='DELETE').status == 204
        eventually(lambda: remote.received('DELETE'))
    client = RemoteClient(first.run, remote).connect()
    retry = client.call()
    assert is_unknown(retry) and 'The client has disconnected.' in text(retry) and remote.calls() == 1


def test_repeat_of_a_redirected_call_is_reported(connect, remote):
    """The server redirects /mcp to /mcp/."""
    client = connect()
    for _ in range(2):
        remote.on('tools/call', answer(307, [('Location', '/mcp/')], works=False))
        client.path = '/mcp'
        client.path = client.begin('update_issue').head().headers['Location']
        client.call('update_issue')
    client.run.end()
    [line] = [each for each in client.run.report if 'possible duplicate' in each]
    assert 'update_issue' in line and remote.calls() == 2


def test_lost_result_that_was_too_large_to_store(connect, remote):
    """Its retry learns that the call succeeded."""
    client, hold = connect(), Hold()
    remote.on('tools/call', held(hold, returns(result={'content': [{'type': 'text', 'text': 'x' * (1100 << 10)}]})))
    pending = client.begin()
    hold.wait_entered()
    pending.close()
    hold.release()
    eventually(lambda: states(client) == ['completed'])
    assert 'the tool returned a result' in text(client.call()) and remote.calls() == 1


def test_compressed_call_is_protected(connect, remote):
    """Its plain retry matches it."""
    client = connect()
    [response] = client.send(gzip.compress(json.dumps(client.call_message()).encode()),
                             {'Content-Encoding': 'gzip'}).messages()
    assert text(response['result']) == 'result 1' and is_held(client.call()) and remote.calls() == 1


@pytest.mark.parametrize('settings, effects', [({'actions': {}}, 2), ({}, 0)], ids=['no action', 'action'])
def test_action_refuses_an_unreadable_message(connect, remote, settings, effects):
    """One has an unknown encoding, and the other is too large once it is decoded."""
    client = connect(settings)
    remote.always('/mcp', answer(200))
    mark = remote.mark()
    for coding, body in (('br', b'call'), ('gzip', gzip.compress(b' ' * (33 << 20), 1))):
        assert client.send(body, {'Content-Encoding': coding}).status == (200 if effects else 400)
    assert len(remote.seen(since=mark)) == effects


def test_another_tenant_does_not_get_a_lost_result(connect):
    """The token is the same, and a header selects the tenant."""
    client = connect()
    client.headers['X-Workspace'] = 'a'
    lose_result(client)
    client.headers['X-Workspace'] = 'b'
    assert text(client.call()) != 'result 1'


def test_summary_counts_only_write_calls(connect):
    """One call is lost, replayed and then refused once."""
    client = connect()
    client.tools()
    client.call('get_issue')
    lose_result(client)
    client.call()
    client.call()
    assert client.run.end().endswith(': 3 writes, 1 replayed, 1 refused; 1 made')


def test_report_lists_a_result_that_no_client_got(connect):
    """The line names the tool and the operation."""
    client = connect()
    lose_result(client)
    client.run.end()
    [line] = client.run.report
    assert 'create_issue' in line and 'op show op_' in line


def test_credentials_are_not_stored_or_shown(connect, remote, file_shell):
    """Some servers take their key in the URL."""
    client = connect(token='header-s3cret', path='/mcp?api_key=query-s3cret')
    remote.on('tools/call', drop())
    shown = file_shell.ask('op', 'show', operation(client.call())['id'])
    assert '-s3cret' not in json.dumps([shown, client.run.end(), client.run.report])
    assert not [file for file in file_shell.data.glob('*.*') if file.is_file() and b'-s3cret' in file.read_bytes()]
