"""Actions, approvals and `undeclared: deny` on a remote MCP server's host under `run`."""
import re

import pytest

from harness.mcp import outcome, text
from harness.mcp_http import LEGACY, MODERN
from harness.remote_mcp import RemoteClient, respond
from harness.upstream import answer
from harness.waiting import eventually

from .test_isolation import approve
from .test_writes import states

ALWAYS = {'when': 'always'}
ACTION = {'tool': 'tracker/create_issue', 'fields': {'title': {'type': 'string', 'required': True}}}
RULES = {'unique': {'actions': {'issues.create': {**ACTION, 'unique': {'by': ['title']}}}},
         'approval': {'actions': {'issues.create': {**ACTION, 'approval': ALWAYS}}},
         'deny': {'undeclared': 'deny'}}


@pytest.fixture
def declare(shell, remote):
    """Returns a client of `remote`, which the configuration calls `tracker`."""
    def start(rules, *options, revision=LEGACY):
        file = shell.configure(upstreams={'tracker': {'url': remote.url + '/mcp', 'hosts': [remote.host]}},
                               mcp_servers={'tracker': {'upstream': 'tracker', 'read': ['get_issue']}}, **rules)
        return RemoteClient(shell.open(*file, *options), remote, revision).connect()
    return start


def is_refused(pending):
    if pending.status >= 400:
        return True
    [response] = pending.messages()
    return all('error' in each or each['result'].get('isError')
               for each in (response if isinstance(response, list) else [response]))


def test_approved_call_with_an_expired_token_names_the_way_out(declare, shell, remote):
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
    advice = eventually(lambda: re.search('`counterfoil (op cancel .*?)`', text(client.call())))
    eventually(lambda: shell.run(*advice[1].split()).returncode == 0)
    assert outcome(client.confirm(client.call())) == 'awaiting_approval' and remote.calls() == 0
    assert approve(shell, shell.ask('op', 'list')['operations'][0]).returncode == 0
    eventually(lambda: 'completed' in states(shell))
    assert remote.calls() == 1


def test_key_of_a_call_that_was_stored_as_an_http_write_still_replays(shell, remote):
    """A run that requires keys stores every call that way."""
    for mode in ('refuse', 'generate'):
        file = shell.configure(upstreams={'default': {'url': remote.url, 'without_token': mode}})
        client = RemoteClient(shell.open(*file, '--host', remote.host), remote, MODERN)
        client.headers['Idempotency-Key'] = 'k1'
        assert client.call() == {'content': [{'type': 'text', 'text': 'result 1'}]}
        client.run.end()
    assert remote.calls() == 1


def test_unsupported_call_is_refused_if_keys_are_required(declare, remote):
    """No key could protect it."""
    assert is_refused(declare({'mcp': {'without_token': 'refuse'}}).begin(task={})) and remote.calls() == 0
