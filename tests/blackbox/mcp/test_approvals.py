"""Approvals on the background gateway, --approve, and servers that a file does not list."""
import signal

import pytest

from harness.mcp import operation, outcome, text
from harness.waiting import eventually

from .approvals import APPROVED, NO_WAIT, approve, state


def greet(client):
    """The gateway sends a write by itself only after the handshake."""
    client.request('initialize', protocolVersion='2025-11-25')
    client.send(method='notifications/initialized')
    client.request('ping')
    return client


def connect(host, *options, action=APPROVED, **more):
    return greet(host.wrap(*options, action=action, **more))


def in_project(host, name, **more):
    (host.home / name).mkdir(exist_ok=True)
    return connect(host, '--installed', parent=('env', '-C', name), **more)


def ask(client, **arguments):
    result = client.call(meta=NO_WAIT, **arguments)
    assert outcome(result) == 'awaiting_approval' and result['isError']
    return operation(result)['id']


def wait_completed(host, id):
    eventually(lambda: state(host, id) == 'completed')


def touched(host):
    return sorted(str(path.relative_to(host.home)) for path in host.home.glob('*/*.touched'))


def test_a_call_runs_once_after_approval_and_a_repeat_needs_its_own(host):
    client = connect(host, '--approve', 'none', '--approve', 'wri*')
    id = ask(client, path='notes.txt')
    assert ask(client, path='notes.txt') == id and host.effects() == 0
    shown = host.console()(f'/api/approvals/{id}')
    assert 'notes.txt' in shown['body_preview'] and shown['sent']['target'] == '/mail/write'
    assert 'mail.write' in host.run('op', 'list').stdout
    approve(host, id)
    wait_completed(host, id)
    assert [outcome(client.call(path='notes.txt')) for _ in range(2)] == ['replayed', 'possible-repeat']
    second = ask(client, path='notes.txt')
    assert second != id and host.effects() == 1
    approve(host, second)
    eventually(lambda: host.effects() == 2)


def test_a_denied_call_never_runs(host):
    client = connect(host)
    assert host.run('deny', ask(client), '--why', 'not today').returncode == 0
    assert 'not today' in text(client.call()) and host.effects() == 0


def test_the_model_gets_the_command_for_a_person_but_no_link_that_signs_in(host):
    result = connect(host).call(meta=NO_WAIT)
    assert f'counterfoil approve {operation(result)["id"]} --data {host.data}' in text(result)
    assert '#/link/' not in text(result)


@pytest.mark.parametrize('tool, problem', [('write', 'undeclared'), ('look', 'key-missing'),
                                           ('search_mail', 'key-missing'), (' TYPED', 'key-missing')])
def test_the_option_rejects_a_tool_without_an_approval(host, tool, problem):
    """Even if it has another action, is a read or is spelt in another way."""
    patterns = [word for pattern in ('write', 'look', 'search_*', 'tool:typed') for word in ('--approve', pattern)]
    result = host.wrap(*patterns, mcp_servers={'mail': {'read': ['search_*']}}).call(tool)
    assert outcome(result) == problem and 'when: always' in host.wrapper_log.read_text() and host.effects() == 0


def test_the_option_needs_a_wrapped_server(host):
    ran = host.run('mcp', *host.declare(), '--approve', '*')
    assert ran.returncode == 2 and '--wrap' in ran.stderr


@pytest.mark.parametrize('options', [(), ('--approve', 'write')])
def test_an_unlisted_server_works_but_cannot_bypass_a_tools_rules(host, options):
    client = host.connect(*host.declare(), *options, '--name', 'postbox')
    assert 'mcp_servers' in text(client.call('write')) and host.effects() == 0
    assert not client.call('typed').get('isError') and host.effects() == 1


def test_an_approval_survives_a_crash_and_waits_for_its_server(host):
    id = ask(connect(host))
    host.stop_gateway(signal.SIGKILL)
    approve(host, id)
    eventually(lambda: state(host, id) == 'queued')
    connect(host)
    wait_completed(host, id)
    assert host.effects() == 1


def test_servers_that_attach_later_do_not_disturb_an_approval(host):
    id = ask(connect(host))
    for name in 'notes', 'files':
        greet(host.connect(*host.declare(APPROVED), '--name', name))
    approve(host, id)
    wait_completed(host, id)
    assert host.effects() == 1


@pytest.mark.slow
def test_an_approved_write_waits_for_its_directory_across_a_restart(host):
    id = ask(in_project(host, 'a'), touch='x')
    host.stop_gateway()
    in_project(host, 'b')
    approve(host, id)
    eventually(lambda: 'directory' in (host.data / 'gate.log').read_text().partition(id)[2])
    assert host.effects() == 0
    in_project(host, 'a')
    wait_completed(host, id)
    assert touched(host) == ['a/x.touched']


def test_a_queued_write_runs_where_it_was_asked(host):
    action = {'unique': {'per': 'content'}, 'fields': {'ref': {'type': 'string', 'required': True}},
              'lock': {'on': ['ref'], 'held': 'queue'}}
    a, b = (in_project(host, name, action=action) for name in 'ab')
    b.call(meta=NO_WAIT, ref='r', hold=1)
    queued = a.call(meta=NO_WAIT, ref='r', touch='x')
    assert outcome(queued) == 'queued'
    host.release()
    wait_completed(host, operation(queued)['id'])
    assert touched(host) == ['a/x.touched']


def test_a_drills_leftover_variable_does_not_replace_the_file(host):
    assert outcome(host.wrap().call()) == 'created'
    host.env['COUNTERFOIL_DRILL'] = str(host.data)
    ran = host.run('mcp', '--wrap', '--', 'true')
    assert ran.returncode == 2 and 'mcp needs --config' in ran.stderr


def test_the_option_protects_a_tool_without_an_action(host):
    client = host.wrap('--approve', 'typed')
    id = operation(client.call('typed', meta=NO_WAIT | {'io.counterfoil/token': 'k1'}))['id']
    assert host.effects() == 0
    approve(host, id)
    wait_completed(host, id)
    assert host.effects() == 1
