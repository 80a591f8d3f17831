"""Actions, approvals and `undeclared: deny` on a remote MCP server's host under `run`."""
import contextlib
import gzip
import json
import random

import pytest
import yaml

from harness.gate import ROOT, command
from harness.mcp import operation, outcome, text
from harness.mcp_http import LEGACY, MODERN
from harness.remote_mcp import JSON, SSE, RemoteClient, event, message, respond, returns, tool
from harness.upstream import answer, drop
from harness.waiting import eventually
from harness.walk import blocks, section

from .files import KEYED
from .test_isolation import approve
from .test_writes import states

ALWAYS = {'when': 'always'}
ACTION = {'tool': 'tracker/create_issue', 'fields': {'title': {'type': 'string', 'required': True}},
          'unique': {'by': ['title']}}
RULES = {'unique': {'actions': {'issues.create': {**ACTION, 'unknown_fields': 'keep', 'may_differ': ['body']}}},
         'approval': {'actions': {'issues.create': {**ACTION, 'approval': ALWAYS}}, 'undeclared': 'record',
                      'mcp': {'wait': '10ms'}, 'tokens': {'max_wait': '10ms'}},
         'deny': {'undeclared': 'deny'}}


@pytest.fixture
def declare(shell, remote):
    """Returns a client of `remote`, which the configuration calls `tracker`."""
    def start(rules, revision=LEGACY):
        file = shell.declare(upstreams={'tracker': {'url': remote.url + '/mcp', 'hosts': [remote.host]}},
                             mcp_servers={'tracker': {'upstream': 'tracker', 'read': ['get_issue']}}, **rules)
        return RemoteClient(shell.open(*file), remote, revision).connect()
    return start


def is_refused(pending):
    if pending.status >= 400:
        return True
    [response] = pending.messages()
    return all('error' in each or each['result'].get('isError')
               for each in (response if isinstance(response, list) else [response]))


def test_business_key_stops_a_reworded_call(declare, remote):
    """A field in `may_differ` is new."""
    client = declare(RULES['unique'])
    first = client.call()
    second = client.ask('tools/call', name='create_issue', arguments={'title': 'a', 'body': 'more'}).result()
    assert outcome(second) == 'replayed' and first['content'][0] in second['content']
    assert outcome(client.call(title=5)) == 'command-invalid' and remote.calls() == 1


@pytest.mark.parametrize('revision', [LEGACY, MODERN])
def test_call_runs_once_after_its_approval(declare, shell, remote, revision):
    """It has the client's credential, because the gateway has none."""
    client = declare(RULES['approval'], revision=revision)
    assert [outcome(client.call()) for _ in range(2)] == ['awaiting_approval'] * 2 and remote.calls() == 0
    [pending] = shell.ask('op', 'list')['operations']
    assert approve(shell, pending).returncode == 0
    result = eventually(lambda: operation(retry := client.call())['state'] == 'completed' and retry)
    assert 'result 1' in text(result)
    assert [each.get('Authorization') for each in remote.received('tools/call')] == ['Bearer ann']


def test_business_key_does_not_show_another_accounts_result(declare, remote):
    """Both use the same title."""
    ann = declare(RULES['unique'])
    ann.call()
    assert 'result 1' not in json.dumps(RemoteClient(ann.run, remote, token='bob').connect().call())


def test_approved_call_is_not_sent_as_another_client(declare, shell, remote):
    """That client was the last one to use the server."""
    ann = declare(RULES['approval'])
    ann.call()
    RemoteClient(ann.run, remote, token='bob').connect()
    assert approve(shell, shell.ask('op', 'list')['operations'][0]).returncode == 0
    eventually(lambda: operation(ann.call())['state'] == 'completed')
    [seen] = remote.received('tools/call')
    assert (seen.get('Authorization'), seen.get('Mcp-Session-Id')) == ('Bearer ann', 'session-1')


def test_approved_call_keeps_its_own_credential(declare, shell, remote):
    """Another token in the same session may be another person's."""
    client = declare(RULES['approval'])
    client.call()
    client.headers['Authorization'] = 'Bearer refreshed'
    client.call('get_issue')
    assert approve(shell, shell.ask('op', 'list')['operations'][0]).returncode == 0
    eventually(lambda: remote.calls() == 2)
    assert remote.received('tools/call')[1].get('Authorization') == 'Bearer ann'


def test_approved_call_with_an_expired_token_is_replaced(declare, shell, remote):
    """The call with the new token needs its own approval."""
    def check_token(exchange):
        exchange.request.is_effect = exchange.request.get('Authorization') == 'Bearer refreshed'
        (respond if exchange.request.is_effect else answer(401))(exchange)

    client = declare(RULES['approval'])
    remote.on('tools/call', *[check_token] * 100)
    client.call()
    assert approve(shell, shell.ask('op', 'list')['operations'][0]).returncode == 0
    eventually(lambda: remote.received('tools/call'))
    client.headers['Authorization'] = 'Bearer refreshed'
    eventually(lambda: outcome(client.call()) == 'awaiting_approval')
    assert remote.calls() == 0
    assert approve(shell, shell.ask('op', 'list')['operations'][0]).returncode == 0
    eventually(lambda: 'completed' in states(shell))
    assert remote.calls() == 1


def test_approved_call_has_its_parameter_headers(declare, shell, remote):
    """Revision 2026-07-28 rejects a call without those that its schema names."""
    schema = {'type': 'object', 'properties': {'title': {'type': 'string', 'x-mcp-header': 'Title'}}}
    remote.pages = [[{**tool('create_issue'), 'inputSchema': schema}]]
    client = declare(RULES['approval'], revision=MODERN)
    client.tools()
    client.headers['Mcp-Param-Title'] = 'a'
    client.call()
    assert approve(shell, shell.ask('op', 'list')['operations'][0]).returncode == 0
    [seen] = eventually(lambda: remote.received('tools/call'))
    assert (seen.all('Mcp-Name'), seen.all('Mcp-Param-Title')) == (['create_issue'], ['a'])


def test_approved_call_runs_after_its_session_has_expired(declare, shell, remote):
    """The client connects again."""
    def in_new_session(exchange):
        exchange.request.is_effect = exchange.request.get('Mcp-Session-Id') == 'session-2'
        (respond if exchange.request.is_effect else answer(404))(exchange)

    client = declare(RULES['approval'])
    client.call()
    remote.on('tools/call', *[in_new_session] * 100)
    assert approve(shell, shell.ask('op', 'list')['operations'][0]).returncode == 0
    eventually(lambda: remote.received('tools/call'))
    RemoteClient(client.run, remote).connect()
    eventually(lambda: states(shell) == ['completed'])
    assert remote.calls() == 1


def test_example_of_the_manual_asks_for_approval(shell, remote):
    """Only its host is changed."""
    [(_, example)] = blocks(section((ROOT / 'docs/reference/mcp.md').read_text(), 'Remote servers'), 'config')
    example = example.replace('https://mcp.example.com', remote.url)
    assert 'example' not in example
    client = RemoteClient(shell.open(*shell.configure(**yaml.safe_load(example))), remote).connect()
    result = client.ask('tools/call', name='create_contact', arguments={'email': 'a@shop.test'},
                        _meta={'io.counterfoil/wait': 0}).result()
    assert outcome(result) == 'awaiting_approval' and remote.calls() == 0


@pytest.mark.parametrize('revision', [LEGACY, MODERN])
def test_probe_recovers_a_lost_result(declare, shell, remote, revision):
    """It has the client's credential and session."""
    probe = {'call': 'get_issue', 'with': {'title': '{title}'}, 'found': {'at': '/structuredContent/items/0'},
             'absent': {'empty': '/structuredContent/items'}, 'settle': '0s', 'every': '100ms'}
    client = declare({'actions': {'issues.create': {**ACTION, 'probe': probe}}}, revision=revision)
    found = {'items': [{'id': 'issue 7', 'title': 'a'}]}
    remote.on('tools/call', drop(), returns(result={'content': [], 'structuredContent': found}))
    client.call()
    eventually(lambda: states(shell) == ['completed'])
    assert 'issue 7' in json.dumps(client.call())
    write, search = remote.received('tools/call')
    assert search.json()['params']['name'] == search.get('Mcp-Name', 'get_issue') == 'get_issue'
    for name in ('Authorization', 'Mcp-Session-Id', 'MCP-Protocol-Version'):
        assert search.all(name) == write.all(name)


def test_deny_allows_only_declared_tools(declare, remote):
    """A name that suggests a read exempts nothing."""
    client = declare({**RULES['unique'], **RULES['deny']})
    assert remote.pages[0][0] in client.tools()
    assert client.call('update_issue')['isError'] and client.call('get_other')['isError']
    assert [text(client.call(name)) for name in ('create_issue', 'get_issue')] == ['result 1', 'result 2']


@pytest.mark.every_case
@pytest.mark.parametrize('rules', RULES)
def test_call_that_cannot_be_protected_is_refused(declare, remote, rules):
    """Without rules, these would pass."""
    client = declare(RULES[rules])
    assert is_refused(client.send([client.call_message()], {'MCP-Protocol-Version': '2025-03-26'}))
    assert is_refused(RemoteClient(client.run, remote, '2099-01-01').begin())
    assert is_refused(client.begin(task={'ttl': 1000}))
    assert remote.calls() == 0
    is_denied = rules == 'deny'  # an extension's method calls no tool
    assert is_refused(client.ask('future/call', name='create_issue')) == is_denied
    assert len(remote.received('future/call')) == (not is_denied)


@pytest.mark.every_case
@pytest.mark.parametrize('rules', ['approval', 'deny'])
def test_other_forms_of_a_call_do_not_escape_a_rule(declare, remote, rules):
    """The server would execute each of them."""
    client = declare(RULES[rules])
    call = client.call_message()
    body = json.dumps(call)
    forms = {
        'gzip': (gzip.compress(body.encode()), {'Content-Encoding': 'gzip'}),
        'media type': (body, {'Content-Type': 'text/plain'}),
        'headers of a read': (body, {'Mcp-Method': 'tools/list', 'Mcp-Name': 'get_issue'}),
        'two methods': ('{"method": "ping", ' + body[1:], {}),
        'two names': (body.replace('"name"', '"name": "get_issue", "name"'), {}),
        'escapes': (body.replace('tools/call', r'tools\/c\u0061ll'), {}),
        'byte order mark': (body.encode('utf-8-sig'), {}),
        'no id': (message(method='tools/call', params=call['params']), {}),
        'no version': (body.replace('"jsonrpc": "2.0", ', ''), {})}
    for name, (content, headers) in forms.items():
        client.send(content, headers).head().read()
        assert remote.calls() == 0, name
    for path in ('/mcp', '/mcp/', '/mcp?a=1', '/MCP', '/%6dcp', '/messages?sessionId=1'):
        RemoteClient(client.run, remote, path=path).begin().head().read()
        assert remote.calls() == 0, path


@pytest.mark.parametrize('rules, status', [
    ({'actions': {'pay': {'route': 'POST /pay', 'approval': ALWAYS, 'client_mode': 'native'}},
      'undeclared': 'record'}, 202),
    ({'actions': {'other': {'route': 'POST /other'}}, 'undeclared': 'deny'}, 403)], ids=['approval', 'deny'])
def test_http_write_does_not_escape_a_rule_by_looking_like_mcp(shell, plain, rules, status):
    """The API would ignore the extra fields and headers."""
    run = shell.open(*shell.declare(upstreams={'default': {'url': plain.url}}, **rules), '--host', '127.0.0.1')
    for method in ('initialize', 'ping', 'tools/call'):
        body = message(id=1, method=method, params={'name': 'get_issue', 'protocolVersion': LEGACY}, amount=5)
        assert run.curl('-H', f'MCP-Protocol-Version: {LEGACY}', '-H', 'Authorization: Bearer ann',
                        '-H', f'Idempotency-Key: {method}', '--json', json.dumps(body), plain.url + '/pay')[0] == status
    assert not plain.seen()


@pytest.mark.parametrize('media_type', [JSON, 'text/plain'])
def test_unreadable_call_at_another_path_does_not_escape_approval(declare, remote, media_type):
    """It has no MCP header and no handshake."""
    client = RemoteClient(declare(RULES['approval']).run, remote, path='/messages?sessionId=1')
    client.headers['Content-Type'] = media_type
    body = json.dumps(client.call_message())
    assert is_refused(client.send(body.replace('tools/call', r'tools\/c\u0061ll').encode('utf-32')))
    assert is_refused(client.send([message(method='ping'), client.call_message()]))
    assert is_refused(client.send(body[:-1] + ', "method": "ping"}'))
    assert is_refused(client.send('/* lenient */' + body.replace('"', "'")))
    assert b'declare an action' in client.send(body, {'Content-Encoding': 'br'}).head().read()
    assert is_refused(client.send(gzip.compress(body.encode()), {'Content-Encoding': 'gzip'}))
    assert is_refused(client.send(body.encode('utf-8-sig'))) and is_refused(client.send(body.encode('utf-16')))
    assert is_refused(client.begin(title='a' * 1_500_000)) and remote.calls() == 0


@pytest.mark.parametrize('path', ['', '/mcp'])
def test_ordinary_writes_reach_a_host_with_tool_actions(shell, plain, path):
    """The server's URL may be the root of the API."""
    upstreams = {'tracker': {'url': plain.url + path}, **({'api': {'url': plain.url}} if path else {})}
    file = shell.declare(upstreams=upstreams, mcp_servers={'tracker': {'upstream': 'tracker'}}, **RULES['approval'])
    plain.host = plain.url.removeprefix('http://')
    client = RemoteClient(shell.open(*file, '--host', plain.host), plain, path='/notes')
    writes = [(gzip.compress(b'{"title": "a"}'), {'Content-Encoding': 'gzip'}), ("{'title': 'b',",),
              ({'method': 'card'},), ({'log': client.call_message()},), ({'title': 'c'}, {}, 'PUT')]
    assert [client.send(*each).status for each in writes] == [201] * 5 and plain.effects() == 5


@pytest.fixture
def api_client(shell, plain):
    """Returns a client of an API that shares its host with a tool that needs approval."""
    def start(actions=(), **settings):
        file = shell.declare(upstreams={'tracker': {'url': plain.url + '/mcp'}, 'default': {'url': plain.url}},
                             mcp_servers={'tracker': {'upstream': 'tracker'}}, limits={'max_body': '16KiB'},
                             actions={**RULES['approval']['actions'], **dict(actions)},
                             **{'undeclared': 'record', **settings})
        plain.host = plain.url.removeprefix('http://')
        return RemoteClient(shell.open(*file, '--host', plain.host), plain, path='/notes')
    return start


def large_forms(content):
    """Its fields follow more than the gateway reads before it forwards a request."""
    body = json.dumps({'padding': random.Random(1).randbytes(150_000).hex(), **content}).encode()
    return [(body,), (iter([body[:-90], *(bytes([each]) for each in body[-90:])]),), (body.decode().encode('utf-16'),),
            (gzip.compress(body[:9]) + gzip.compress(body[9:]), {'Content-Encoding': 'gzip'}),
            (body, {'Content-Encoding': 'UTF-8'})]


def test_large_json_passes_unless_it_contains_a_call(api_client, plain):
    """A client that is still sending may see the refusal as a closed connection."""
    client = api_client()
    assert [client.send(*each).status for each in large_forms({'method': 'card'})] == [201] * 5
    for form in large_forms(client.call_message()):
        with contextlib.suppress(ConnectionError):
            assert b'declare an action' in client.send(*form).head().read()
    assert client.send({'title': 'a'}).status == 201 and plain.effects() == 6


def test_natural_action_admits_a_body_that_cannot_be_decoded(api_client, plain):
    """The refusal names this remedy."""
    client = api_client({'metrics': {'route': 'POST /metrics', 'natural': True}})
    assert b'natural: true' in client.send(b'data', {'Content-Encoding': 'zstd'}).head().read()
    client.path = '/metrics'
    assert client.send(b'data', {'Content-Encoding': 'zstd'}).status == 201 and plain.effects() == 1


def test_large_write_that_must_be_protected_is_rejected(api_client, plain):
    """Its start has already been read in search of a call."""
    client = api_client(**KEYED)
    assert client.send(b'x' * 300_000, {'Idempotency-Key': 'k'}).status == 413 and plain.effects() == 0


@pytest.mark.parametrize('media_type', [JSON, SSE])
def test_messages_that_pass_hide_the_gateways_credential(shell, remote, media_type):
    """The server echoes it."""
    upstream = {'url': remote.url + '/mcp', 'hosts': [remote.host], 'credential': {'secret': 'tracker'},
                'accounts': 'all'}
    file = shell.declare(accounts={'from': 'key'}, upstreams={'tracker': upstream}, undeclared='record',
                         mcp_servers={'tracker': {'upstream': 'tracker'}})
    shell.open(*file)
    assert command('secret', 'set', 'tracker', '--data', shell.data, stdin='own-s3cret').returncode == 0
    key = shell.ask('key', 'create', '--account', 'team')['key']
    client = RemoteClient(shell.open(*file, env={'COUNTERFOIL_KEY': key}), remote).connect()
    remote.media_type, echo = media_type, {'sent': 'own-s3cret'}
    for method in ('tools/call', 'tools/list', 'future/method'):
        remote.on(method, returns(result=echo), answer(401, body=b'bad key own-s3cret'))
        assert client.ask(method, name='get_issue').result() == {'sent': '[redacted]'}
        assert client.ask(method, name='get_issue').head().read() == b'bad key [redacted]'
        assert [each.get('Authorization') for each in remote.received(method)] == ['Bearer own-s3cret'] * 2
    remote.on('GET', answer(200, [('Content-Type', SSE)], event(echo)))
    remote.on('DELETE', answer(204, body=b''))
    assert list(client.send(method='GET').messages()) == [{'sent': '[redacted]'}]
    assert client.send(method='DELETE').status == 204


def test_url_of_two_servers_is_refused(shell, remote):
    """The first entry lacks the second one's approval."""
    file = shell.declare(upstreams={'tracker': {'url': remote.url + '/mcp', 'hosts': [remote.host]}},
                         mcp_servers={name: {'upstream': 'tracker'} for name in ('a', 'tracker')},
                         **RULES['approval'])
    assert b'two entries' in RemoteClient(shell.open(*file), remote).begin().head().read() and remote.calls() == 0


def test_unsupported_call_keeps_the_limits_of_an_api_key(shell, remote):
    """The server has no actions, so such a call would otherwise pass."""
    file = shell.declare(accounts={'from': 'key'}, mcp_servers={'tracker': {'upstream': 'tracker'}},
                         upstreams={'tracker': {'url': remote.url + '/mcp', 'hosts': [remote.host]}})
    shell.open(*file)
    key = shell.ask('key', 'create', '--account', 'team', '--actions', 'other.*')['key']
    client = RemoteClient(shell.open(*file, env={'COUNTERFOIL_KEY': key}), remote).connect()
    assert client.send([client.call_message()]).status == client.begin(task={}).status == 403
    assert remote.calls() == 0
