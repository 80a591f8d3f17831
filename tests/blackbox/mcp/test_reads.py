"""Which tools are reads, as the gateway treats them and as `counterfoil mcp tools` prints it."""
import os
import re
import signal
import sys

import pytest

from harness.mcp import PER_CONTENT, SERVER, outcome
from harness.waiting import eventually

from .approvals import APPROVED, NO_WAIT

RECORDED = ['recorded', 'it has no action, so every call runs']


def treatment(client, tool='look', **arguments):
    result = client.call(tool, **arguments)
    return outcome(result) if '_meta' in result else 'relayed'


def test_reads_pass_until_the_tool_changes(host):
    client = host.wrap(mcp_servers={'mail': {'read': ['other', 'search_*']}}, undeclared='deny')
    assert [treatment(client, tool) for tool in ['look', 'search_mail'] * 2] == ['relayed'] * 4
    assert (host.effects(), len(host.received('tools/list'))) == (4, 2)
    client.call(make_look_write=1)
    assert (treatment(client), host.effects()) == ('undeclared', 5)


def test_read_runs_in_parallel_and_after_a_timeout(host, client):
    first, second = client.begin('look', hold=1), client.begin('look', hold=1)
    eventually(lambda: host.effects() == 2)
    client.send(method='notifications/cancelled', params={'requestId': first, 'reason': 'timed out'})
    host.release()
    assert client.result(second)['content'] != client.call('look', hold=1)['content'] and host.effects() == 3


def test_interrupted_read_needs_no_operator(host, client):
    server = client.request('ping')['pids'][0]
    id = client.begin('look', hold=1)
    eventually(host.effects)
    os.kill(server, signal.SIGKILL)
    assert 'server stopped' in client.receive(id)['error']['message']
    host.release()
    assert treatment(host.wrap(), hold=1) == 'relayed' and host.effects() == 2
    assert host.console()('/api/operations')['operations'] == []


@pytest.mark.every_case
@pytest.mark.parametrize('settings, expected', [
    ({'actions': {'look': {'tool': 'mail/look', **PER_CONTENT}}}, ['created', 'possible-repeat']),
    ({'actions': {'look': {'tool': 'mail/look'}}}, ['key-missing'] * 2),
    ({'mcp_servers': {'mail': {'annotations': 'ignore'}}, 'undeclared': 'deny'}, ['undeclared'] * 2),
    ({'mcp_servers': {'mail': {'annotations': 'ignore', 'read': ['look']}}, 'undeclared': 'deny'}, ['relayed'] * 2)])
def test_file_outranks_the_hint(host, settings, expected):
    client = host.wrap(**settings)
    assert [treatment(client) for _ in range(2)] == expected
    assert host.effects() == expected.count('created') + expected.count('relayed')


def test_approval_outranks_the_hint_and_read(host):
    client = host.wrap(mcp_servers={'mail': {'read': ['*']}},
                       actions={tool: {'tool': f'mail/{tool}', **APPROVED} for tool in ('look', 'search_mail')})
    assert [treatment(client, tool, meta=NO_WAIT) for tool in ('look', 'search_mail')] == ['awaiting_approval'] * 2
    assert host.effects() == 0


def list_kinds(host, *command, **server):
    return host.run('mcp', 'tools', *host.declare(mcp_servers={'mail': server}), '--name', 'mail', *command)


@pytest.mark.parametrize('annotations, look', [('trust', ['read', 'it has readOnlyHint']), ('ignore', RECORDED)])
def test_mcp_tools_prints_each_kind_and_calls_nothing(host, annotations, look):
    ran = list_kinds(host, '--', sys.executable, '-IS', SERVER, host.home, read=['typed'], annotations=annotations)
    assert ran.returncode == 0, ran.stderr
    rows = [re.split(' {2,}', line.strip()) for line in ran.stdout.splitlines()[1:]]
    assert rows == [['write', 'guarded', 'it has an action'], ['typed', 'read', 'it matches a read pattern'],
                    ['search_mail', *RECORDED], ['job', *RECORDED], ['look', *look]]
    assert host.effects() == 0


@pytest.mark.parametrize('command, status, message', [
    ([], 2, "server's command"), (['--', 'true'], 1, 'exited before'),
    (['--', '/nonexistent'], 1, 'cannot run /nonexistent')])
def test_mcp_tools_names_the_cause_of_an_error(host, command, status, message):
    ran = list_kinds(host, *command)
    assert ran.returncode == status and message in ran.stderr
