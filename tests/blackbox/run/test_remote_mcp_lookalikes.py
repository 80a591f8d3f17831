"""Traffic that resembles a harmless part of MCP does not remove a write's protection."""
import json

import pytest

from harness.remote_mcp import RemoteClient, message, tool
from harness.upstream import answer

from .files import KEYED, protect


@pytest.fixture
def client(shell, remote):
    """Of a server that the file declares only as an API."""
    options = protect(shell, remote, 'PATCH /mcp', 'DELETE /orders/{order}', **KEYED)
    return RemoteClient(shell.open(*options), remote).connect()


def test_other_api_at_the_same_url(client, remote):
    """Without an MCP header, an unknown method is an HTTP write. With one, it is reported."""
    other = RemoteClient(client.run, remote)
    other.headers['Idempotency-Key'] = 'k'
    remote.on('sendPayment', answer(500))
    assert [other.send(message(id=1, method='sendPayment')).status for _ in range(2)] == [500, 500]
    assert len(remote.received('sendPayment')) == 1 and client.ask('future/pay').result() == {}
    client.run.end()
    assert any('future/pay: passed unprotected' in line for line in client.run.report)


def test_delete_of_a_resource_with_a_session_header(client, remote):
    """Only a DELETE of the server's own URL ends a session."""
    client.path = '/orders/1'
    remote.on('DELETE', answer(500))
    assert [client.send(method='DELETE').status for _ in range(2)] == [500, 503]
    assert len(remote.received('DELETE')) == 1


def test_patch_with_a_session_header(client, remote):
    """Only a POST carries a message."""
    remote.plan('/mcp', answer(500))
    assert [client.send({'add': 1}, method='PATCH').status for _ in range(2)] == [500, 503]
    assert [each.method for each in remote.seen()].count('PATCH') == 1


def test_hint_for_a_read_only_credential(connect, remote):
    """The tool still writes for the first client."""
    remote.pages = [[tool('update_issue')]]
    client = connect({'undeclared': 'deny'})
    client.tools()
    remote.pages = [[tool('update_issue', readOnlyHint=True)]]
    RemoteClient(client.run, remote, token='reader').connect().tools()
    assert client.call('update_issue')['isError'] and remote.calls() == 0


def test_error_about_another_kind_of_session(connect, remote):
    """It is no evidence that the tool did not run."""
    client = connect()
    remote.on('tools/call', answer(400, body=b'{"error": "checkout session created, but email failed"}'))
    assert client.begin().status == 400 and client.call()['isError'] and remote.calls() == 1


def test_accepted_notification_and_byte_order_mark(connect, remote):
    """Neither makes a call unsupported."""
    client = connect()
    assert client.send(message(method='tools/list')).status == 202
    for _ in range(2):
        client.send(json.dumps(client.call_message()).encode('utf-8-sig')).head().read()
    assert remote.calls() == 1
