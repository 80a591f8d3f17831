"""Refusals of remote servers, and progress and cancellations over HTTP."""
import json
import sys

import pytest

from harness import mcp_steps
from harness.mcp import outcome, text
from harness.mcp_http import LEGACY, MODERN, HttpClient, RemoteHandler
from harness.waiting import eventually


def respond_with(site, status, pieces=(), **headers):
    """From now on the remote server responds so to every POST."""
    class Handler(RemoteHandler):
        def do_POST(self):
            self.server.peer.record(self.rfile.read(int(self.headers['Content-Length'])))
            self.send_response(status)
            for name, value in headers.items():
                self.send_header(name.replace('_', '-'), value)
            self.end_headers()
            self.wfile.write(''.join(pieces).encode())
            if pieces:
                self.rfile.read(1)  # the stream stays open until the gateway closes it

    site.remote.RequestHandlerClass = Handler


def start_steps(site):
    return site.start(child={'command': [sys.executable, '-IS', mcp_steps.__file__, str(site.home)]},
                      limits={'drain_timeout': '0s'})  # a stopped write never gets a response


def test_a_bare_403_may_follow_the_effect(site):
    client = site.start().client('remote')
    site.remote.faults.append(lambda _: (403, []))
    results = [client.call() for _ in 'ab']
    assert [outcome(result) for result in results] == ['unknown'] * 2 and 'HTTP 403' in text(results[0])
    assert site.effects() == 1


def test_a_403_with_a_challenge_was_not_processed(site):
    client = site.start().client('remote', LEGACY)
    respond_with(site, 403, WWW_Authenticate='Bearer error="insufficient_scope"')
    assert outcome(client.call()) == 'not_sent'
    site.remote.RequestHandlerClass = RemoteHandler
    assert outcome(client.call()) == 'created'


def test_statuses_decide_what_a_refusal_proves(site):
    client = site.start(statuses={'not_sent': [403], 'unknown': [429]}).client('remote')
    site.remote.faults += [lambda _: (403, []), lambda _: (429, [])]
    assert [outcome(client.call()) for _ in 'abc'] == ['not_sent', 'unknown', 'unknown']


def test_a_challenge_names_the_fix(site):
    respond_with(site, 401, WWW_Authenticate='Bearer resource_metadata="http://127.0.0.1/metadata"')
    message = HttpClient(site.start().gate, 'remote', LEGACY).initialize().next()['error']['message']
    assert all(part in message for part in ('401', '`credential`', 'OAuth', 'mcp-remote'))


@pytest.mark.parametrize('status, pieces', [(404, []), (405, []), (200, ['event: endpoint\ndata: /messages\n\n'])])
def test_the_old_transport_names_the_fix(site, status, pieces):
    respond_with(site, status, pieces, Content_Type='text/event-stream')
    message = HttpClient(site.start().gate, 'remote', LEGACY).initialize().next()['error']['message']
    assert 'HTTP+SSE' in message and 'mcp-remote' in message


@pytest.mark.parametrize('version', [MODERN, LEGACY])
def test_progress_follows_the_retry(site, version):
    client = start_steps(site).client(version=version)
    first = client.begin(meta={'progressToken': 'first'})
    assert first.next()['params']['progressToken'] == 'first'
    first.response.close()
    second = client.begin(meta={'progressToken': 'second'})
    assert second.next()['params']['progressToken'] == 'second'
    site.release()
    eventually(lambda: 'result' in second.next())
    assert (site.effects(), site.received('cancelled')) == (1, [])


def test_a_stop_is_forwarded_after_the_request_was_closed(site):
    client = start_steps(site).client(version=LEGACY)
    first = client.begin(meta={'progressToken': 1})
    first.next()
    first.response.close()
    stop = {'requestId': client.last_id, 'reason': 'AbortError: user-cancel'}
    client.request('ping').result()
    assert client.post(method='notifications/cancelled', params=stop).status == 202
    eventually((site.home / 'stopped').exists)


def test_a_stop_reaches_a_remote_server(site):
    client = site.start().client('remote', LEGACY)
    pending = client.begin(hold=1)
    eventually(site.effects)
    assert client.post(method='notifications/cancelled', params={'requestId': client.last_id, 'reason': 'user'}).status
    [cancellation] = eventually(lambda: site.received('cancelled'))
    assert json.loads(cancellation)['params']['requestId'] == json.loads(site.received('tools/call')[0])['id']
    assert pending.next() is None
    assert (outcome(client.call(meta={'io.counterfoil/wait': 0}, hold=1)), site.effects()) == ('running', 1)
