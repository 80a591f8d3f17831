"""Write calls to a remote MCP server under `run`: retries, statuses, accounts, confirmations and tasks."""
import gzip
import json
import uuid

import pytest

from harness.mcp import operation, outcome, text
from harness.mcp_http import LEGACY, MODERN
from harness.remote_mcp import RemoteClient, event, message, open_stream, returns, send_chunks
from harness.upstream import answer, drop, half
from harness.waiting import eventually

from .test_task import without_key

both_eras = pytest.mark.parametrize('revision', [LEGACY, MODERN])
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


@pytest.mark.parametrize('has_sessions', [True, False])
@pytest.mark.parametrize('name', ['create_issue', 'update_issue'])
def test_timeout_that_leaves_its_connection_open(connect, remote, name, has_sessions):
    """The TypeScript SDK only sends a cancellation. The server must not get it, or it would never respond."""
    remote.has_sessions = has_sessions
    client, hold = connect(), remote.hold()
    first = client.begin(name)
    hold.wait_entered()
    params = {'requestId': first.content['id'], 'reason': 'McpError: MCP error -32001: Request timed out'}
    assert client.send(message(method='notifications/cancelled', params=params)).status == 202
    hold.release()
    eventually(lambda: states(client) == ['completed'])
    assert text(client.call(name)) == 'result 1' and remote.calls() == 1
    assert not remote.received('notifications/cancelled')


@pytest.mark.parametrize('fault', [
    answer(500), answer(504), answer(400), answer(200), drop(), half(200), stream_without_result,
], ids=['500', '504', '400', 'no-json-rpc', 'drop', 'half', 'stream'])
def test_failure_is_unknown_and_blocks_the_retry(connect, remote, fault):
    """Both get a tool result. Other calls go on, and the report names the tool."""
    client = connect()
    remote.on('tools/call', fault)
    assert is_unknown(client.call()) and is_unknown(client.call()) and remote.calls() == 1
    assert outcome(client.call(title='b')) == 'created'
    client.run.end()
    [line] = [each for each in client.run.report if 'may have happened' in each]
    assert 'create_issue' in line and 'POST /mcp' not in ' '.join(client.run.report)


@pytest.mark.parametrize('has_sessions', [True, False])
def test_cancellation_that_crosses_the_result_holds_the_retry(connect, remote, has_sessions):
    """The tool is repeatable, but its client may have dropped the result."""
    remote.has_sessions = has_sessions
    client = connect()
    id = client.begin('update_issue').reply()['id']
    assert client.send(message(method='notifications/cancelled', params={'requestId': id})).status == 202
    assert is_held(client.call('update_issue')) and remote.calls() == 1


@pytest.mark.parametrize('place', ['header', 'meta'])
def test_idempotency_key_replaces_the_comparison(connect, remote, place):
    """A new key runs the same call. Another credential never gets the key's result."""
    def call(client, key, title='a'):
        if place == 'header':
            client.headers['Idempotency-Key'] = key
        return client.call(title=title, _meta={'io.counterfoil/token': key} if place == 'meta' else {})

    ann = connect()
    results = [call(ann, key) for key in ('k1', 'k1', 'k2')]
    assert [each['content'][0]['text'] for each in results] == ['result 1', 'result 1', 'result 2']
    assert call(ann, 'k1', 'changed')['isError'] and remote.calls() == 2
    assert 'result 1' not in json.dumps(call(connect(token='bob'), 'k1'))


def test_observe_sends_the_retry_and_reports_it(connect, remote):
    """The list gains no confirmation tool."""
    client = connect('--observe')
    assert client.tools() == remote.pages[0]
    lose_result(client)
    assert text(client.call()) == 'result 2'
    assert client.run.end().endswith(': 2 writes, 1 would have been stopped')
    assert any('create_issue' in line and '--observe' in line for line in client.run.report)


def test_observe_relays_a_failure(connect, remote):
    """The client gets the server's own status, and its retry runs."""
    client = connect('--observe')
    remote.on('tools/call', answer(503, body=b''))
    assert client.begin().status == 503 and text(client.call()) == 'result 1'


def test_tool_error_is_relayed_and_its_retry_is_held(connect, remote):
    """A tool can fail after its effect."""
    client = connect()
    remote.on('tools/call', returns(result={'isError': True, 'content': [{'type': 'text', 'text': 'timed out'}]}))
    assert text(client.call()) == 'timed out'
    assert is_held(client.call()) and remote.calls() == 1


@both_eras
@pytest.mark.parametrize('state', ['running', 'completed', 'unknown'])
@pytest.mark.parametrize('name', ['create_issue', 'update_issue'])
def test_lost_call_is_held_and_not_quoted_after_a_token_change(connect, remote, name, state, revision):
    """The new token may be another person's."""
    client = connect(revision=revision)
    if state == 'running':
        client.abandon(name)
    elif state == 'completed':
        lose_result(client, name)
    else:
        remote.on('tools/call', answer(500, body=b'result 1'))
        client.call(name)
    client.headers['Authorization'] = 'Bearer refreshed'
    result = client.call(name)
    assert result['isError'] and 'result 1' not in json.dumps(result) and remote.calls() == 1


def test_call_that_is_held_after_a_token_change_can_be_confirmed(connect, remote):
    """It then runs with the new token."""
    lose_result(connect())
    client = connect(token='refreshed')
    assert text(client.confirm(client.call())) == 'result 2'
    assert [each.get('Authorization') for each in remote.received('tools/call')] == ['Bearer ann', 'Bearer refreshed']


@both_eras
@pytest.mark.parametrize('header', ['Authorization', 'X-Api-Key', 'Cookie'])
def test_two_accounts_never_see_each_others_result(file_shell, remote, header, revision):
    """Not by the same call, by its operation id or by confirming the other's held call."""
    run = file_shell.open('--host', remote.host)
    ann, bob = (RemoteClient(run, remote, revision) for _ in range(2))
    for client, secret in ((ann, 'sid=ann'), (bob, 'sid=bob')):
        del client.headers['Authorization']
        client.headers[header] = secret
        client.connect()
    first = ann.call()
    assert 'result 1' not in json.dumps(bob.confirm(ann.call())) and remote.calls() == 1
    assert text(bob.call()) == 'result 2'
    arguments = {'title': 'a', 'counterfoil_operation': operation(first)['id']}
    assert 'result 1' not in json.dumps(bob.ask('tools/call', name='create_issue', arguments=arguments).reply())


@both_eras
@pytest.mark.parametrize('options', [(), ('--guard', 'tool:*'), pytest.param(('--task', 'five', '--exact'),
                                                                             marks=without_key)])
def test_five_users_have_five_effects(connect, remote, revision, options):
    """They connect in turn. The report lists the repeats, and a user's own is still held."""
    run = connect(*options).run
    for number in range(1, 6):
        client = RemoteClient(run, remote, revision, f'user{number}').connect()
        assert text(client.call()) == f'result {number}'
    assert is_held(client.call()) and remote.calls() == 5
    run.end()
    assert any('4 times' in line for line in run.report), run.report


@pytest.mark.slow
def test_five_users_in_five_runs_have_five_effects(connect):
    for number in range(1, 6):
        client = connect(token=f'user{number}')
        assert text(client.call()) == f'result {number}'
        client.run.end()


@both_eras
@pytest.mark.parametrize('is_slow', [True, False])
def test_users_call_in_parallel(connect, remote, revision, is_slow):
    run = connect().run
    clients = [RemoteClient(run, remote, revision, f'user{number}').connect() for number in range(12)]
    holds = [remote.hold() for _ in clients if is_slow]
    calls = [client.begin() for client in clients]
    eventually(lambda: remote.calls() == len(clients))
    for hold in holds:
        hold.release()
    assert {text(call.result()) for call in calls} == {f'result {number + 1}' for number in range(12)}


def test_new_token_in_the_session_of_a_running_call_is_held(connect, remote):
    """Some clients time out without cancelling or disconnecting."""
    client, hold = connect(), remote.hold()
    pending = client.begin()
    hold.wait_entered()
    client.headers['Authorization'] = 'Bearer refreshed'
    assert is_held(client.call())
    hold.release()
    assert text(pending.result()) == 'result 1' and remote.calls() == 1


def pay(client, key):
    return client.ask('tools/call', name='send_payment', arguments={'request': {'idempotency_key': key}}).result()


@without_key
@pytest.mark.parametrize('token', ['ann', 'refreshed'])
@pytest.mark.parametrize('draw', [uuid.uuid4, lambda: uuid.uuid4().hex[:9]], ids=['uuid', 'text'])
def test_new_key_after_an_error_is_held_in_a_retry_and_a_restart(connect, remote, token, draw, request):
    """Another credential does not see the error. An operator can let the call run."""
    task = ('--task', request.node.name, '--exact')
    first = connect(*task)
    remote.on('tools/call', returns(result={'isError': True, 'content': [{'type': 'text', 'text': 'bank is slow'}]}))
    pay(first, str(draw()))
    assert is_held(pay(first, str(draw())))
    first.run.end()
    second = connect(*task, token=token)
    refusal = pay(second, str(draw()))
    assert is_held(refusal) and remote.calls() == 1 and ('bank is slow' in json.dumps(refusal)) == (token == 'ann')
    assert second.run.shell.run('op', 'repeat', operation(refusal)['id'], '--why', 'unpaid').returncode == 0
    assert outcome(pay(second, str(draw()))) == 'created' and remote.calls() == 2


def test_new_key_is_blocked_only_by_a_doubtful_call(connect, remote):
    client = connect()
    remote.on('tools/call', returns(error={'code': -32600, 'message': 'Invalid request'}))
    client.ask('tools/call', name='send_payment', arguments={'request': {'idempotency_key': 'a'}}).reply()
    assert [outcome(pay(client, key)) for key in 'bc'] == ['created'] * 2
    remote.on('tools/call', answer(500))
    assert is_unknown(pay(client, 'd')) and is_unknown(pay(client, 'e')) and remote.calls() == 4


@pytest.mark.parametrize('token, forwarded, effects', [('bob', 1, 2), ('refreshed', 0, 1)])
def test_cancellation_without_a_session_spares_another_clients_write(connect, remote, token, forwarded, effects):
    """Bob connected before the call. A token that is new since then may be its own client's."""
    remote.has_sessions = False
    ann, hold = connect(), remote.hold()
    RemoteClient(ann.run, remote, token='bob').connect()
    pending = ann.begin('update_issue')
    hold.wait_entered()
    cancellation = message(method='notifications/cancelled', params={'requestId': pending.content['id']})
    assert RemoteClient(ann.run, remote, token=token).send(cancellation).status == 202
    hold.release()
    assert text(pending.result()) == 'result 1' and len(remote.received('notifications/cancelled')) == forwarded
    assert text(ann.call('update_issue')) == f'result {effects}' and remote.calls() == effects


@pytest.mark.parametrize('name', ['create_issue', 'update_issue'])
@pytest.mark.parametrize('loss, way', [
    ('disconnect', 'confirm'), ('disconnect', 'permit'), ('unknown', 'confirm'), ('cancel', 'permit')])
def test_calls_of_another_client_do_not_hide_a_lost_one(connect, remote, file_shell, name, loss, way):
    """Bob has his results, but Ann's retry with a new token still needs a confirmation."""
    first = connect()
    if loss == 'disconnect':
        lose_result(first, name)
    elif loss == 'unknown':
        remote.on('tools/call', answer(500))
        assert is_unknown(first.call(name))
    else:
        params = {'requestId': first.begin(name).reply()['id']}
        assert first.send(message(method='notifications/cancelled', params=params)).status == 202
    ann, bob = (RemoteClient(first.run, remote, token=token).connect() for token in ('refreshed', 'bob'))
    refusal = bob.call(name)
    if way == 'permit':
        assert file_shell.run('op', 'repeat', operation(refusal)['id'], '--why', 'for Bob').returncode == 0
    assert outcome(bob.call(name) if way == 'permit' else bob.confirm(refusal)) == 'created'
    assert is_held(bob.call(name)) if name == 'create_issue' else outcome(bob.call(name)) == 'created'
    calls = remote.calls()
    retry = ann.call(name)
    assert is_held(retry) and 'result 1' not in json.dumps(retry) and remote.calls() == calls
    assert operation(retry)['id'] == operation(refusal)['id']
    assert outcome(ann.confirm(retry)) == 'created' and remote.calls() == calls + 1
    if name == 'update_issue':  # each client confirms only once
        assert [outcome(client.call(name)) for client in (bob, ann)] == ['created', 'created']


@pytest.mark.slow
def test_lost_call_outlasts_the_calls_of_many_clients(connect, remote):
    """It holds each new credential until its own client has fetched the result."""
    ann = connect()
    lose_result(ann, 'update_issue')
    for number in range(12):
        other = RemoteClient(ann.run, remote, token=f'user{number}').connect()
        refusal = other.call('update_issue')
        assert is_held(refusal) and text(other.confirm(refusal)) == f'result {number + 2}'
    assert text(ann.call('update_issue')) == 'result 1'
    assert text(RemoteClient(ann.run, remote, token='last').connect().call('update_issue')) == 'result 14'


def test_lost_confirmation_is_not_repeated_with_a_new_token(connect, remote):
    """Bob's call comes between the two."""
    first = connect()
    lose_result(first, 'update_issue')
    ann, bob, again = (RemoteClient(first.run, remote, token=token).connect() for token in ('new', 'bob', 'newer'))
    refusal = ann.call('update_issue')
    remote.on('tools/call', answer(500))
    assert is_unknown(ann.confirm(refusal))
    bob.confirm(bob.call('update_issue'))
    assert again.confirm(refusal)['isError'] and is_held(again.call('update_issue')) and remote.calls() == 3


@pytest.mark.parametrize('method, deletes', [('elicitation/create', True), ('sampling/createMessage', False)])
def test_reconnecting_fails_an_open_question(connect, remote, method, deletes):
    """The tool may have written before it asked, so the retry gets its result and needs a confirmation."""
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
    assert text(client.call()) == 'The client has disconnected.' and remote.calls() == 1
    assert text(client.confirm(client.call())) == 'result 1' and remote.calls() == 2


def test_redirected_calls_count_once_and_their_repeat_is_reported(connect, remote):
    """The server redirects /mcp to /mcp/."""
    client = connect()
    for _ in range(2):
        remote.on('tools/call', answer(307, [('Location', '/mcp/')], works=False))
        client.path = '/mcp'
        client.path = client.begin('update_issue').head().headers['Location']
        client.call('update_issue')
    assert ': 2 writes' in client.run.end() and remote.calls() == 2
    [line] = client.run.report
    assert 'update_issue' in line and '--guard' in line


@pytest.mark.parametrize('options, effects', [((), 2), (('--guard', 'POST /mcp'), 0), (('--guard', 'tool:a'), 0)])
def test_guard_refuses_an_unreadable_message(connect, remote, options, effects):
    """One has an unknown encoding, and the other is too large once it is decoded."""
    client = connect(*options)
    remote.always('/mcp', answer(200))
    mark = remote.mark()
    for coding, body in (('br', b'call'), ('gzip', gzip.compress(b' ' * (33 << 20), 1))):
        assert client.send(body, {'Content-Encoding': coding}).status == (200 if effects else 400)
    assert len(remote.seen(since=mark)) == effects


@pytest.mark.parametrize('revision, has_sessions', [(LEGACY, True), (LEGACY, False), (MODERN, False)])
def test_confirmation_tool_runs_a_held_call_once(connect, remote, revision, has_sessions):
    """The tool is listed, and the server sees only the confirmed call."""
    remote.has_sessions = has_sessions
    client = connect(revision=revision)
    [added] = [each['name'] for each in client.tools() if each not in remote.pages[0]]
    client.call()
    refusal = client.call()
    assert is_held(refusal) and added in text(refusal) and 'result 1' in text(refusal)
    assert text(client.confirm(refusal)) == 'result 2'
    client.confirm(refusal)
    first, second = remote.received('tools/call')
    assert second.json()['params'] == first.json()['params'] and second.get('Mcp-Name') == first.get('Mcp-Name')


@without_key
@both_eras
def test_restarted_task_gets_its_results_with_a_new_token(connect, remote, revision, request):
    """A reworded call is held until the earlier one has been repeated. Another task is not affected."""
    task = ('--task', request.node.name)
    first = connect(*task, revision=revision)
    first.call()
    first.run.end()
    second = connect(*task, revision=revision, token='second')
    assert is_held(second.call(title='reworded'))
    assert text(second.call()) == 'result 1' and text(second.call(title='next')) == 'result 2'
    second.run.end()
    assert any(f'replayed from {first.run.id}' in line for line in second.run.report)
    third = connect('--task', 'another', revision=revision, token='third')
    assert text(third.call(title='reworded')) == 'result 3' and 'result 1' not in json.dumps(third.call())


@without_key
@pytest.mark.parametrize('name, effects', [('update_order', 3), ('patch_page', 3), ('update_issue', 6)])
def test_restarted_task_replays_a_tool_that_may_create(connect, remote, name, effects):
    """Within each run, it still sets a value back."""
    for _ in range(2):
        client = connect('--task', name)
        results = [text(client.call(name, value)) for value in 'ABA']
        client.run.end()
    assert results == [f'result {effects - back}' for back in (2, 1, 0)] and remote.calls() == effects


@without_key
def test_restarted_task_gives_each_account_its_own_result(connect, remote, request):
    results = []
    for tokens in (('alice', 'bob'), ('bob', 'alice')):
        first = connect('--task', request.node.name, token=tokens[0])
        clients = first, RemoteClient(first.run, remote, token=tokens[1]).connect()
        results.append({token: text(client.call()) for token, client in zip(tokens, clients)})
        first.run.end()
    assert results == [{'alice': 'result 1', 'bob': 'result 2'}] * 2


def test_summary_counts_only_write_calls(connect):
    """One call is lost, replayed and then held."""
    client = connect()
    client.tools()
    client.call('get_issue')
    lose_result(client)
    client.call()
    client.call()
    assert client.run.end().endswith(': 3 writes, 1 replayed, 1 held')
    [line] = client.run.report
    assert ': held, because' in line
