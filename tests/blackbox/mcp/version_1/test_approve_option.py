"""--approve without a configuration file, and servers that a configuration does not list."""
import json
import signal

import pytest

from harness.mcp import operation, outcome, text
from harness.waiting import eventually

from ..approvals import approve, state

SEND = {'mcp_servers': {'mail': {}}, 'actions': {'mail.send': {'tool': 'mail/write'}}}


def connect(host, *options, name='files'):
    client = host.connect('--name', name, *options)
    client.request('initialize', protocolVersion='2025-11-25')
    client.send(method='notifications/initialized')
    return client


def ask(client, tool='write', **arguments):
    result = client.call(tool, **arguments)
    assert outcome(result) == 'awaiting_approval' and result['isError']
    return operation(result)['id']


def test_a_matching_call_runs_once_after_approval(host):
    client = connect(host, '--approve', 'none', '--approve', 'wri*')
    id = ask(client, path='notes.txt')
    assert ask(client, path='notes.txt') == id and host.effects() == 0
    shown = json.dumps(host.console()(f'/api/approvals/{id}'), ensure_ascii=False)
    assert 'notes.txt' in shown and 'Call “write” on “files”' in shown
    assert 'files/write' in host.run('op', 'list').stdout
    approve(host, id)
    eventually(lambda: state(host, id) == 'completed')
    assert outcome(client.call(path='notes.txt')) == 'replayed' and host.effects() == 1
    assert outcome(client.call('typed')) == 'created'
    assert outcome(connect(host, name='other').call()) == 'created'


def test_a_denied_call_never_runs(host):
    client = connect(host, '--approve', 'write')
    assert host.run('deny', ask(client), '--why', 'not today').returncode == 0
    assert 'not today' in text(client.call()) and host.effects() == 0


@pytest.mark.parametrize('tool', ['look', 'search_mail', ' WRITE'])
def test_reads_and_other_spellings_also_need_approval(host, tool):
    ask(connect(host, '--read', 'search_*', '--approve', 'look', '--approve', 'search_*', '--approve', 'write'), tool)
    assert host.effects() == 0


def test_the_model_learns_how_a_person_signs_in_but_gets_no_link(host):
    message = text(connect(host, '--approve', '*').call())
    assert f'counterfoil console --data {host.data}\n' in message and '#/link/' not in message


def test_an_approval_survives_a_crash_and_waits_for_its_server(host):
    id = ask(connect(host, '--approve', 'write'))
    host.stop_gateway(signal.SIGKILL)
    approve(host, id)
    assert state(host, id) == 'queued'
    connect(host, '--approve', 'write')
    eventually(lambda: state(host, id) == 'completed')
    assert host.effects() == 1


@pytest.mark.slow
def test_servers_that_attach_later_do_not_disturb_it(host):
    config = host.configure(**SEND)
    first = ask(connect(host, *config, '--approve', 'typed'), 'typed')
    second = ask(connect(host, '--approve', 'typed', name='notes'), 'typed')
    connect(host, *config, name='mail')
    for id in (first, second):
        approve(host, id)
        eventually(lambda: state(host, id) == 'completed')
    assert host.effects() == 2


def test_an_action_without_approval_does_not_override_it(host):
    result = connect(host, *host.configure(**SEND), '--approve', 'write', name='mail').call()
    assert outcome(result) == 'undeclared' and 'when: always' in text(result) and host.effects() == 0


@pytest.mark.parametrize('options', [(), ('--approve', 'write')])
def test_an_unlisted_server_works_but_cannot_bypass_a_tools_rules(host, options):
    client = connect(host, *host.configure(**SEND), *options, name='postbox')
    assert 'mcp_servers' in text(client.call('write')) and host.effects() == 0
    assert outcome(client.call('typed')) == 'created'


def test_it_needs_a_wrapped_server(host):
    assert host.run('mcp', '--approve', '*').returncode == 2


def test_a_confirmed_repeat_needs_its_own_approval(host):
    client = connect(host, '--approve', '*')
    [confirm] = [tool['name'] for page in ({}, {'cursor': '1'})
                 for tool in client.request('tools/list', **page)['tools'] if 'confirm' in tool['name']]
    first = ask(client)
    approve(host, first)
    eventually(lambda: state(host, first) == 'completed')
    assert [outcome(client.call()) for _ in range(2)] == ['replayed', 'possible-repeat']
    second = ask(client, confirm, operation=first)
    assert second != first and host.effects() == 1
    approve(host, second)
    eventually(lambda: host.effects() == 2)
