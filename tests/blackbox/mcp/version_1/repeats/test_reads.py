"""A tool whose name says that it reads is relayed, unless something else decides."""
import os
import signal

import pytest

from harness.mcp import outcome
from harness.waiting import eventually

from .steps import GUARDED, HELD, lose, offer, runs

READ = 'get_issue'
GO_DEFAULTS = {'readOnlyHint': False, 'destructiveHint': True, 'idempotentHint': False, 'openWorldHint': True}


def treatment(client, tool=READ, **arguments):
    result = client.call(tool, **arguments)
    return outcome(result) if '_meta' in result else 'relayed'


@pytest.mark.parametrize('tool', [READ, 'job_status', 'ticket_get'])
def test_read_runs_in_parallel_and_after_a_timeout(host, client, tool):
    first, second = client.begin(tool, hold=1), client.begin(tool, hold=1)
    eventually(lambda: host.effects() == 2)
    client.send(method='notifications/cancelled', params={'requestId': first, 'reason': 'timed out'})
    host.release()
    assert client.result(second)['content'] != client.call(tool, hold=1)['content'] and host.effects() == 3


def test_interrupted_read_needs_no_operator(host, client):
    server = client.request('ping')['pids'][0]
    id = client.begin(READ, hold=1)
    eventually(host.effects)
    os.kill(server, signal.SIGKILL)
    assert 'server stopped' in client.receive(id)['error']['message']
    host.release()
    assert treatment(host.connect(), hold=1) == 'relayed' and host.effects() == 2
    assert host.console()('/api/operations')['operations'] == []


def test_read_is_not_another_write(host, client):
    lose(host, client, GUARDED)
    client.call(READ, {'claudecode/toolUseId': 'a'})
    assert (outcome(client.call(GUARDED, hold=1)), runs(host, GUARDED)) == ('replayed', 1)


def test_annotation_decides_unless_it_is_only_the_defaults(host):
    hints = {'get_a': GO_DEFAULTS, 'get_b': {'idempotentHint': True}, 'get_c': {'readOnlyHint': False},
             'get_d': {'destructiveHint': True}}
    offer(host, *({'name': name, 'annotations': hint} for name, hint in hints.items()),
          {'name': 'issue_list', 'annotations': {'readOnlyHint': False}})
    client = host.connect()
    assert [treatment(client, name) for name in hints] == ['relayed', 'relayed', 'created', 'created']
    assert [treatment(client, 'issue_list') for _ in range(2)] == ['created', HELD]


@pytest.mark.parametrize('options, settings, expected', [
    (['--guard', 'get_*'], {}, ['created', HELD]),
    (['--repeatable', 'get_*'], {}, ['created', 'created']),
    (['--approve', 'get_*'], {}, ['awaiting_approval'] * 2),
    (['--repeat-window', '1h'], {}, ['relayed'] * 2),
    ([], {'mcp_servers': {'s': {}}, 'actions': {'read': {'tool': f's/{READ}'}}}, ['created', HELD]),
    ([], {'mcp_servers': {'s': {}, 't': {}}, 'undeclared': 'deny'}, ['undeclared'] * 2),
    ([], {'mcp_servers': {'t': {}}, 'actions': {'read': {'tool': f't/{READ}'}}}, ['undeclared'] * 2),
    ([], {'mcp_servers': {'s': {'annotations': 'ignore'}}}, ['created', 'created']),
    ([], {'mcp': {'without_token': 'refuse'}}, ['key-missing'] * 2)])
def test_name_exempts_a_tool_from_no_rule(host, options, settings, expected):
    client = host.connect('--name', 's' if 's' in settings.get('mcp_servers', 's') else 'unlisted', *options,
                          *host.configure(**settings))
    assert [treatment(client) for _ in range(2)] == expected
    assert host.effects() == expected.count('created') + expected.count('relayed')


def test_read_with_an_idempotency_key_is_replayed(host, client):
    results = [client.call(READ, {'io.counterfoil/token': 'a'}) for _ in range(2)]
    assert ([outcome(result) for result in results], host.effects()) == (['created', 'replayed'], 1)
