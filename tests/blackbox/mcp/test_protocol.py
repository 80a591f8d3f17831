"""What the gateway relays, edits and rejects between a client and its wrapped server."""
import json

import pytest

from harness.mcp import outcome
from harness.waiting import eventually

VERSION = 'io.modelcontextprotocol/protocolVersion'
MODERN = {VERSION: '2026-07-28', 'io.modelcontextprotocol/clientCapabilities': {}}
CALL = b'{"jsonrpc":"2.0","id":"x","method":"tools/call","params":{"name":"write","arguments":%s}}'
PLAIN = CALL % b'{}'
MESSAGE_MAX = 32 * 2**20


def test_bad_messages_are_never_forwarded(host, client):
    for line, id, code in [
        (b'junk', None, -32700),
        (PLAIN[:-1], 'x', -32700),
        (PLAIN + PLAIN, 'x', -32700),
        (CALL % b'{"a":1,"a":2}', 'x', -32700),
        (CALL % b'{"a":"\xff"}', 'x', -32700),
        (CALL % (b'[' * 100000 + b']' * 100000), 'x', -32700),
        (CALL % (b'"' + b'x' * MESSAGE_MAX + b'"'), 'x', -32600),
        (b'[%s]' % PLAIN, None, -32600),
        (PLAIN.replace(b'"id":"x",', b''), None, -32600),
        (PLAIN.replace(b'"x"', b'null'), None, -32600),
        (PLAIN.replace(b'"x"', b'1.5'), None, -32600),
        (PLAIN.replace(b'"method"', b'"method":"ping","Method"'), 'x', -32600),
        (b'{"jsonrpc":"2.0","id":"x","method":"ping","params":\r%s\r}' % PLAIN, 'x', -32600),
        (PLAIN.replace(b'"name"', b'"name":"look","Name"'), 'x', -32602),
        (PLAIN.replace(b'"name"', b'"task":{},"name"'), 'x', -32602),
        (PLAIN.replace(b'"name"', b'"requestState":"s","name"'), 'x', -32602),
        (PLAIN.replace(b'"write"', b'7'), 'x', -32602),
        (CALL % b'[]', 'x', -32602),
    ]:
        client.send_line(line)
        assert client.receive(id)['error']['code'] == code, line[:200]
    assert outcome(client.call()) == 'created'
    assert len(host.received()) - len(host.received('tools/list')) == 1


def test_values_keep_their_bytes_and_escapes_hide_no_write(host, client):
    values = r'"n": 1.50e0,"s":"\u00e9\"}"'
    line = CALL % ('{%s}' % values).encode()
    client.send_line(line.replace(b'"method":"tools/', rb'"m\u0065thod":"tools\/') + b'\r')
    assert outcome(client.result('x')) == 'created'
    assert host.received('"arguments":{%s}' % values)


def test_ids_are_echoed_and_each_direction_has_its_own(host, client):
    for id in (0, '0', 2**70, 'é'):
        assert outcome(client.result(client.send(
            id=id, method='tools/call', params={'name': 'write', 'arguments': {'id': id}}))) == 'created'
    question = {'jsonrpc': '2.0', 'id': 1, 'method': 'roots/list'}
    assert client.receive(client.begin(print=[json.dumps(question)])) == question
    client.send(id=1, result={'roots': []})
    assert outcome(client.result(1)) == 'created'
    client.request('ping')
    assert host.received('"id": 1, "result": {"roots": []}')


def test_cancelling_a_read_is_forwarded(host, client):
    client.call('look')
    id = client.begin('look', hold=1)
    client.call('look')
    client.send(method='notifications/cancelled', params={'requestId': id})
    client.request('ping')
    assert host.received('cancelled') and not client.unclaimed


def test_read_that_is_cancelled_while_the_tools_are_listed_is_not_sent(host, client):
    call = {'jsonrpc': '2.0', 'id': 'x', 'method': 'tools/call', 'params': {'name': 'look'}}
    cancel = {'jsonrpc': '2.0', 'method': 'notifications/cancelled', 'params': {'requestId': 'x'}}
    client.send_line(f'{json.dumps(call)}\n{json.dumps(cancel)}'.encode())
    client.call('look')
    assert len(host.received('tools/call')) == 1 and not client.unclaimed


@pytest.mark.slow
def test_server_junk_goes_to_the_log(host, client):
    assert outcome(client.call(print=['Listening...', '{"level":"info"}', '[' * 10000])) == 'created'
    assert outcome(client.call(pad=MESSAGE_MAX)) == 'unknown'
    assert [outcome(client.call()) for _ in range(2)] == ['possible-repeat', 'created'] and not client.unclaimed
    host.stop_gateway()
    assert 'Listening...' in (host.data / 'gate.log').read_text()


def test_tasks_and_newer_revisions_are_not_offered(host, client):
    capabilities = {'tools': {}, 'extensions': {}}
    assert client.request('server/discover', _meta=MODERN) == {
        'supportedVersions': ['2026-07-28'], 'capabilities': capabilities}
    for asked, agreed in [('2099-01-01', '2025-11-25'), ('2024-11-05', '2024-11-05')]:
        assert client.request('initialize', protocolVersion=asked, capabilities={'tasks': {}}) == {
            'protocolVersion': agreed, 'capabilities': capabilities}
    error = client.receive(client.begin(meta={VERSION: '2099-01-01'}))['error']
    assert error['code'] == -32022 and '2026-07-28' in error['data']['supported']
    assert not host.received('tasks') and not host.effects()


def test_legacy_result_replays_to_a_modern_client(host, client):
    key = {'io.counterfoil/token': 'a'}
    assert 'resultType' not in client.call(meta=key)
    replay = host.wrap().call(meta={**key, **MODERN})
    assert (outcome(replay), replay['resultType']) == ('replayed', 'complete')
    assert json.loads(host.received('tools/list')[-1])['params']['_meta'] == MODERN


def test_hung_server_is_bounded_and_stalls_nobody(host, client):
    client.request('test/hang')
    for id in range(1025):
        client.send(id=id, method='ping', params={'pad': 'x' * 100})
    assert 'Too many' in client.receive(1024)['error']['message']
    assert outcome(host.wrap().call()) == 'created'
    assert client.shut_down() == 0


@pytest.mark.slow
def test_oversized_message_that_ends_with_its_id_gets_a_response(host, client):
    params = {'name': 'write', 'arguments': {'pad': 'x' * MESSAGE_MAX, 'id': 'nested'}}
    for id in ({'id': 'last'}, {}):
        assert client.receive(client.send(method='tools/call', params=params, **id))['error']['code'] == -32600
    assert '32 MiB' in client.receive(client.begin('look', pad=MESSAGE_MAX, id_last=1))['error']['message']
    assert outcome(client.call(pad=MESSAGE_MAX, id_last=1)) == 'unknown'
    assert host.effects() == 2


def test_open_server_requests_fail_when_the_client_dies(host, client):
    messages = [{'id': id, 'method': 'elicitation/create'} for id in (7, 'answered', 'cancelled')]
    messages += [{'method': 'notifications/cancelled', 'params': {'requestId': 'cancelled'}},
                 {'id': 'last', 'method': 'roots/list'}]
    client.call(print=[json.dumps({'jsonrpc': '2.0', **message}) for message in messages])
    client.send(id='answered', result={})
    client.begin(hold=1)
    eventually(lambda: host.received('hold'))
    client.process.kill()
    eventually(lambda: len(host.received('disconnected."}}')) >= 2)
    assert [json.loads(line)['id'] for line in host.received('"error"')] == [7, 'last']


@pytest.mark.parametrize('tool', ['look', 'write'])
def test_a_version_error_offers_no_newer_revision(client, tool):
    error = {'code': -32022, 'message': '', 'data': {'supported': ['2099-01-01', '2025-11-25']}}
    assert client.receive(client.begin(tool, reply={'error': error}))['error']['data'] == {'supported': ['2025-11-25']}
