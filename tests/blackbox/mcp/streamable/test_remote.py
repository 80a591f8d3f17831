"""The gateway as a client of a remote server."""
import json
import threading

import pytest

from harness.mcp import outcome
from harness.mcp_http import LEGACY, event
from harness.waiting import WAIT_SECONDS, eventually


def test_only_the_upstream_credential_is_sent(site):
    site.start(accounts={'from': 'key'}, upstream={'credential': {'secret': 'crm'}})
    key = site.gate.key('acme', 'bot')['key']
    assert outcome(site.client('remote', key=key).call()) == 'not_sent'
    site.set_secret('crm', 'upstream-secret')
    client = site.client('remote', LEGACY, key)
    assert outcome(client.call(headers={'Cookie': f'a={key}'})) == 'created'
    for path, headers in site.remote.requests:
        assert (path, headers['Authorization']) == ('/mcp', 'Bearer upstream-secret') and key not in str(headers)
    assert site.remote.sessions == {headers['Mcp-Session-Id']} != {client.headers['Mcp-Session-Id']}
    assert headers['MCP-Protocol-Version'] == LEGACY and client.send('DELETE').status == 204
    eventually(lambda: not site.remote.sessions)


@pytest.mark.slow
def test_unclear_responses_are_never_sent_again(site):
    site.start()
    faults = [lambda _: (500, []), lambda _: (202, []), lambda _: (307, []), lambda _: (404, []),
              lambda _: (200, ['data: junk\n\n']), lambda _: (200, ['id: lost\n\n']),
              lambda _: (200, ['<html>'], 'application/json'),
              lambda replies: (200, [event(next(replies))[:-2]]),
              lambda replies: (200, [event({**next(replies), 'id': 'other'})])]
    for n, fault in enumerate(faults):
        site.remote.faults.append(fault)
        assert [outcome(site.client('remote', LEGACY).call(n=n)) for _ in 'ab'] == ['unknown', 'unknown'], n
    assert site.effects() == len(faults)


def test_refusals_can_be_retried(site):
    client = site.start().client('remote')
    site.remote.faults += [lambda _: (401, []), lambda _: (429, [])]
    assert [outcome(client.call()) for _ in 'abc'] == ['not_sent', 'not_sent', 'created']


def test_a_lost_session_is_reported(site):
    client = site.start().client('remote', LEGACY)
    site.remote.sessions.clear()
    assert [client.begin().status for _ in 'ab'] == [404, 404]
    assert outcome(client.connect().call()) == 'created' and site.effects() == 1


def test_a_closed_stream_is_resumed(site):
    def close_early(replies):
        site.remote.streams['first'] = map(event, replies)
        return 200, ['id: first\nretry: 1\ndata:\n\n']

    site.remote.faults.append(close_early)
    assert outcome(site.start().client('remote', LEGACY).call()) == 'created' and site.effects() == 1


def test_the_standalone_stream_is_relayed(site):
    changed = {'jsonrpc': '2.0', 'method': 'notifications/tools/list_changed'}
    site.remote.streams[None] = [event(changed)]
    stream = site.start().client('remote', LEGACY).send('GET')
    assert [stream.next(), stream.next()] == [changed, None]


def test_an_event_can_start_a_request_over_tls(site, certs):
    site.remote.tls = certs.server()
    site.start(upstream={'url': f'https://127.0.0.1:{site.remote.server_port}/mcp', 'ca_file': str(certs.ca)})
    ping = {'jsonrpc': '2.0', 'id': 'still-there', 'method': 'ping'}
    site.remote.faults.append(lambda replies: (200, map(event, [ping, *replies])))
    assert outcome(site.client('remote').call()) == 'created'
    eventually(lambda: site.received('still-there'))


def test_an_echoed_credential_is_masked(site):
    def fault(status, media_type, render, **reply):
        site.remote.faults.append(
            lambda replies: (status, [render({'jsonrpc': '2.0', 'id': next(replies)['id'], **reply})], media_type))

    site.start(upstream={'credential': {'secret': 'crm'}})
    site.gate.operator('/api/secrets/crm', 'PUT', {'value': '9876543210'})
    client = site.client('remote')
    for tool in ('look', 'write'):
        fault(200, 'text/event-stream', event,
              result={'content': [], 'structuredContent': {'sent': '"9876543210\\', 'number': 19876543210}})
        assert client.call(tool)['structuredContent'] == {'sent': '"9999999999\\', 'number': 19999999999}
        fault(400, 'application/json', json.dumps, error={'code': -32000, 'message': 'bad key 9876543210'})
        assert 'bad key 9999999999' in json.dumps(client.begin(tool, n=2).next())
    assert '9999999999' in json.dumps(client.call())


@pytest.mark.slow
def test_an_unanswered_tool_list_is_requested_again(site, clock):
    peer, finished = site.remote.peer, threading.Event()

    def hang_once(*_):
        del peer.respond
        clock.advance(3)
        finished.wait(4 * WAIT_SECONDS)
        yield {}

    def is_read():
        result = client.begin('look').next().get('result')
        return result and '_meta' not in result

    peer.respond = hang_once
    site.use(clock)
    client = site.start(mcp={'timeout': '3s'}).client('remote')
    try:
        eventually(is_read)
    finally:
        finished.set()
