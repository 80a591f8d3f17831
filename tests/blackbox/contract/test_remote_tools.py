"""Version 2 for MCP over HTTP: an intercepted server, and the gateway's own endpoint."""
import json
from collections.abc import Callable

import pytest

from harness.mcp import operation, text
from harness.mcp_http import LEGACY, MODERN, Site
from harness.people import Person, new_key
from harness.ports import reserve
from harness.remote_mcp import RemoteClient, RemoteServer, message, returns
from harness.run import Shell
from harness.upstream import answer, drop
from harness.waiting import eventually

from .test_local_tools import BY_REF, KEY, one_system_root, verdict  # noqa: F401

BY_TITLE = {'unique': {'by': ['title']}}


@pytest.fixture
def remote():
    server = RemoteServer()
    yield server
    server.stop()


@pytest.fixture
def shell(tmp_path):
    shell = Shell(tmp_path)
    yield shell
    shell.stop()


@pytest.fixture
def start(shell, remote):
    """Returns a client of `remote` in a new run."""
    def start_run(action=BY_TITLE, upstream=(), settings=(), **client):
        file = shell.configure(**{
            'version': 2, 'undeclared': 'record', 'mcp_servers': {'tracker': {'upstream': 'tracker'}},
            'upstreams': {'tracker': {'url': remote.url + '/mcp', **dict(upstream)}},
            'actions': {'create': {'tool': 'tracker/create_issue', **action}}, **dict(settings)})
        return RemoteClient(shell.open(*file), remote, **client).connect()
    return start_run


@pytest.fixture
def site(tmp_path):
    site = Site(tmp_path)
    yield site
    site.stop()


def test_session_and_revision_are_no_part_of_a_call(start, remote):
    """An unknown header and the query are in the fingerprint, and the path is in the key."""
    first, client = start().call(), start(revision=MODERN)
    client.headers['Mcp-Param-Title'] = 'a'
    assert client.call()['content'] == first['content'] and client.tools() == remote.pages[0]
    for client.path, expected in [('/mcp/', 'replayed'), ('/mcp?project=b', 'request-differs'), ('/mcp/b', 'created')]:
        assert verdict(client.call()) == expected
    client.headers['X-Worker'] = 'pod-2'
    assert 'ignore_headers' in text(client.call()) and remote.calls() == 2
    client.run.end()
    assert 'request-differs' in str(client.run.report)


@pytest.mark.parametrize('action, meta', [(BY_TITLE, {}), ({}, KEY)])
def test_other_token_needs_same_user(start, remote, action, meta):
    """With a business key and with the client's key."""
    first = start(action).call(_meta=meta)
    assert verdict(start(action, token='bob').call(_meta=meta)) == 'other-caller'
    assert text(start(action, {'same_user': True}, token='bob').call(_meta=meta)) == text(first) and remote.calls() == 1


@pytest.mark.parametrize('path, headers', [('/mcp/b', {}), ('/mcp?project=b', {}), ('/mcp', {'X-Shop': 'b'})])
def test_clients_key_gives_no_result_of_another_tenant(start, remote, path, headers):
    """The URL or a tenant header selects it."""
    client = start({}, settings={'accounts': {'tenant_headers': ['X-Shop']}})
    client.headers['Idempotency-Key'] = 'key-1'
    assert [verdict(client.call()) for _ in range(2)] == ['created', 'replayed']
    client.path = path
    client.headers.update(headers)
    assert verdict(client.call()) == 'key-reused' and remote.calls() == 1


def test_clients_key_compares_unknown_headers(start, remote):
    """As on the data listener, such a header may be a credential."""
    client = start({})
    for client.headers['X-Login'] in 'ab':
        result = client.call(_meta=KEY)
    assert result['isError'] and 'X-Login' in text(result) and remote.calls() == 1


def test_sender_gets_the_servers_http_error(start, remote):
    """It proves nothing, so the retry is refused."""
    remote.on('tools/call', answer(502))
    client = start()
    assert client.begin().status == 502
    assert verdict(client.call()) == 'outcome-unknown' and len(remote.received('tools/call')) == 1


def test_rejected_token_leaves_the_key_to_a_new_one(start, remote):
    """The client needs the server's own 401 to sign in again."""
    remote.on('tools/call', answer(401))
    assert start().begin().status == 401
    assert verdict(start(token='new').call()) == 'created'


def test_probe_has_the_newest_token(start, remote):
    """The first run has ended, and its token may have expired."""
    action = {**BY_TITLE, 'fields': {'title': {'type': 'string', 'required': True}}, 'probe': {
        'call': 'get_issue', 'with': {'title': '{title}'}, 'found': {'at': '/structuredContent'}, 'settle': '1h'}}
    remote.on('tools/call', drop(), drop(), returns(result={'structuredContent': {'id': 7, 'title': 'a'}}))
    first = start(action, {'same_user': True})
    assert verdict(first.call()) == 'outcome-unknown'
    first.run.end()
    assert verdict(start(action, {'same_user': True}, token='new').call()) == 'replayed'
    assert [(request.json()['params']['name'], request.get('Authorization'))
            for request in remote.received('tools/call')] == [
        ('create_issue', 'Bearer ann'), ('get_issue', 'Bearer ann'), ('get_issue', 'Bearer new')]


@pytest.mark.parametrize('undeclared, calls, records', [('record', 2, 2), ('pass', 2, 0), ('deny', 0, 0)])
def test_undeclared_tool_is_no_read_by_its_name(start, shell, remote, undeclared, calls, records):
    """Nor is it matched by its content."""
    client = start(settings={'undeclared': undeclared})
    for _ in range(2):
        client.call('get_issue')
    assert remote.calls() == calls
    eventually(lambda: len(shell.ask('op', 'list')['operations']) == records)


def test_approval_through_the_proxy_listener(start_gate, shell, remote):
    """The first `run --gateway` has ended, so the approved call is sent with the token of the second."""
    address = f'127.0.0.1:{reserve()}'
    gate = start_gate(config=json.dumps({
        'version': 2, 'undeclared': 'deny', 'proxy': {'listen': address}, 'tokens': {'max_wait': '100ms'},
        'upstreams': {'tracker': {'url': remote.url + '/mcp', 'same_user': True}},
        'mcp_servers': {'tracker': {'upstream': 'tracker'}},
        'actions': {'create': {'tool': 'tracker/create_issue', 'unique': {'per': 'task'}, 'may_differ': ['title'],
                               'approval': {'when': 'always'}}}}))
    env = {'COUNTERFOIL_KEY': gate.key('shop', 'bot')['key']}

    def attempt(token):
        run = shell.open('--gateway', f'http://{address}', '--task', 't1', env=env)
        return RemoteClient(run, remote, token=token).connect()

    first = attempt('ann')
    pending = first.call()
    first.run.end()
    second = attempt('new')
    assert verdict(pending) == verdict(second.call(title='b')) == 'approval-pending'
    Person(gate).approve(operation(pending)['id'])
    eventually(lambda: verdict(second.call(title='b')) == 'replayed')
    [sent] = remote.received('tools/call')
    assert sent.json()['params']['arguments'] == {'title': 'a'} and sent.get('Authorization') == 'Bearer new'


def serve(site, server, action):
    """Returns an API key."""
    site.start(version=2, actions={'send': {'tool': f'{server}/write', **action}})
    return site.gate.key('shop', 'bot')['key']


@pytest.mark.parametrize('server, revision', [('child', LEGACY), ('remote', MODERN)])
def test_endpoint_takes_the_task_from_headers_or_the_api_key(site, server, revision):
    """Requests without an attempt count as one attempt."""
    client = site.client(server, revision, serve(site, server, {'unique': {'per': 'task'}, 'may_differ': ['memo']}))
    task = {'Counterfoil-Task': 't1'}
    assert verdict(client.call(memo='a')) == 'business-key-missing'
    assert [verdict(client.call(headers=task, memo=memo)) for memo in 'ab'] == ['created', 'request-differs']
    assert verdict(client.call(headers={**task, 'Counterfoil-Attempt': '2'}, memo='b')) == 'replayed'
    bound = site.client(server, revision, site.gate.key('shop', 'bot', task='t2')['key'])
    assert verdict(bound.call(memo='a')) == 'created'
    assert verdict(bound.call(headers={'Counterfoil-Attempt': '2'}, memo='b')) == 'replayed' and site.effects() == 2


@pytest.mark.parametrize('server', ['child', 'remote'])
def test_status_tool_shows_a_result_only_to_its_caller(site, server):
    """The gateway holds the server's secrets, so the account is all that tells callers apart."""
    site.start(version=2, child={'env': {'API_URL': 'http://mail.test', 'MAIL_TOKEN': 'a'}}, undeclared='deny',
               actions={'send': {'tool': f'{server}/write', **BY_REF}})
    own, other = (site.gate.key(account, 'bot')['key'] for account in ('shop', 'rival'))
    first = site.client(server, key=own).call(ref='a')
    assert verdict(site.client(server, key=other).call(ref='a')) == 'other-caller'
    for key in (own, other):
        status = site.client('', key=key).call('counterfoil_status', operation=operation(first)['id'])
        assert (text(first) in json.dumps(status)) == (key == own)


def test_stored_credential_counts_by_its_name(site):
    """A new value is a renewal, and another secret is another caller."""
    def settings(secret):
        return {'version': 2, 'undeclared': 'deny', 'upstream': {'credential': {'secret': secret}, 'accounts': 'all'},
                'actions': {'send': {'tool': 'remote/write', **BY_REF}}}

    client = site.start(**settings('test')).client('remote', key=site.gate.key('shop', 'bot')['key'])
    for value, expected in [('first-token', 'created'), ('second-token', 'replayed')]:
        site.set_secret('test', value)
        assert verdict(client.call(ref='a')) == expected
    site.set_secret('live', 'third-token')
    site.gate.reload(site.settings(**settings('live')))
    eventually(lambda: verdict(client.call(ref='a')) == 'other-caller')
    assert site.effects() == 1


@pytest.mark.parametrize('action, meta, memo', [({**BY_REF, 'may_differ': ['memo']}, {}, 'b'), ({}, KEY, 'a')])
def test_call_that_asks_for_input_is_one_write(site, action, meta, memo):
    """A restarted client gets the open question. Its answers need no idempotency key."""
    client = site.client(key=serve(site, 'child', action))
    client.call(meta=meta, ref='a', memo='a', rounds=2)
    arguments = {'ref': 'a', 'memo': memo, 'rounds': 2}
    result = client.call(meta=meta, **arguments)
    for _ in range(2):
        reply = {'name': 'write', 'arguments': arguments, 'requestState': result['requestState'],
                 'inputResponses': dict.fromkeys(result['inputRequests'], {'roots': []})}
        result = client.request('tools/call', **reply).result()
    assert verdict(result) == 'created'
    for retry in client.request('tools/call', **reply).result(), client.call(meta=meta, **arguments):
        assert retry['content'][0]['text'] == text(result) and ('discarded' in text(retry)) == (memo == 'b')
    assert site.effects() == 3


@pytest.mark.parametrize('rule', ['failed_when', 'unknown_when'])
def test_last_round_gets_its_own_failure(site, rule):
    """It must not pass for a retry, and start the call again."""
    client = site.client(key=serve(site, 'child', {**BY_REF, rule: [{'at': '/resultType', 'is': 'complete'}]}))
    question = client.call(ref='a', rounds=1)
    result = client.request('tools/call', name='write', arguments={'ref': 'a', 'rounds': 1},
                            requestState=question['requestState'], inputResponses={'question1': {}}).result()
    assert 'pids' in result['structuredContent'] and operation(result)['state'] != 'completed' and site.effects() == 2


def test_newer_revision_is_negotiated_down(start: Callable[..., RemoteClient], remote: RemoteServer) -> None:
    """The gateway hides it in a result and in the server's own error, even if the server would compress them."""
    remote.is_compressed = True
    client = start(revision=MODERN)
    assert client.greeting['supportedVersions'] == [MODERN]

    refused = RemoteClient(client.run, remote, '2099-01-01').ask('server/discover')
    [reply] = refused.messages()
    assert (refused.status, reply['error']['code']) == (400, -32022) and MODERN in reply['error']['data']['supported']
    assert len(remote.received('server/discover')) == 1

    error = {'code': -32022, 'message': '', 'data': {'supported': ['2099-01-01', LEGACY]}}
    remote.on('server/discover', answer(400, body=json.dumps(message(id=1, error=error)).encode()))
    [reply] = client.ask('server/discover').messages()
    assert reply['error']['data']['supported'] == [LEGACY]


def test_status_names_a_tool_that_a_remote_server_lacks(start: Callable[..., RemoteClient], shell: Shell) -> None:
    start({**BY_TITLE, 'tool': 'tracker/open_ticket'}).tools()
    assert [(each['tool'], each['nearest']) for each in shell.ask('status')['unmatched_actions']] == [
        ('open_ticket', None)]


def test_serve_shows_idle_rules_only_to_operators_of_all_accounts(site: Site) -> None:
    """The warnings have the file's path and a tool's name."""
    site.start(version=2, undeclared='deny', actions={'send': {'tool': 'child/writes', **BY_REF}})
    site.client('child', key=site.gate.key('shop', 'bot')['key']).call('writes', ref='a')
    with site.gate.config_file.open('a') as file:
        file.write('\n# edited\n')
    warnings = site.gate.operator('/api/warnings').json()
    assert [each['nearest'] for each in warnings['unmatched_actions']] == ['write']
    assert [each['loaded_by'] for each in warnings['edited_files']] == ['reload']
    limited = Person(site.gate, new_key(site.gate, 'approver', 'ann', 'shop')[1]).ask('/api/warnings').json()
    assert 'shared_results' in limited and not {'unmatched_actions', 'edited_files'} & limited.keys()
    site.gate.signal_reload()
    eventually(lambda: not site.gate.operator('/api/warnings').json()['edited_files'])


def test_cancellation_of_another_request_leaves_a_write_alone(start, remote):
    client, hold = start(), remote.hold()
    pending = client.begin()
    hold.wait_entered()
    assert client.send(message(method='notifications/cancelled', params={'requestId': 'other'})).status == 202
    hold.release()
    assert text(pending.result()) == 'result 1'


def test_result_of_an_extension_leaves_the_outcome_unknown(start, remote):
    client, created = start(revision=MODERN), {'resultType': 'task', 'taskId': 't1', 'status': 'working'}
    remote.on('tools/call', returns(result=created))
    assert [verdict(client.call()) for _ in range(2)] == ['outcome-unknown'] * 2 and remote.calls() == 1


def test_batch_with_a_key_passes_where_undeclared_writes_do(start, remote):
    client = start(settings={'undeclared': 'pass', 'actions': {}, 'mcp_servers': {}})
    [response] = client.send([client.call_message()], {'Idempotency-Key': 'k1'}).messages()
    assert text(response[0]['result']) == 'result 1' and remote.calls() == 1


def test_further_round_of_a_call_is_no_second_write(start, remote):
    client = start(revision=MODERN)
    remote.on('tools/call', returns(result={'resultType': 'input_required', 'requestState': 's'}))
    assert text(client.call(requestState=client.call()['requestState'])) == 'result 1'
    assert verdict(client.call()) == 'replayed' and remote.calls() == 2


def test_result_after_a_refused_round_is_not_listed_as_lost(start, remote):
    """The client gets the 401 for its input, sends that again, and gets the result. So it knows the write."""
    client = start({'unique': {'per': 'content'}}, revision=MODERN)
    remote.on('tools/call', returns(result={'resultType': 'input_required', 'requestState': 's'}),
              answer(401, works=False))
    state = client.call()['requestState']
    assert client.begin(requestState=state).status == 401
    assert text(client.call(requestState=state)).startswith('result')
    assert text(client.call(title='another')).startswith('result')
