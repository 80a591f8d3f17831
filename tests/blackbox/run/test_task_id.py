"""Where a run's task comes from, who inherits it, and where it is shown."""
import os
import signal
import sys

import pytest

from harness.mcp import SERVER, Client
from harness.waiting import eventually

from .files import protect

HOST = ('--host', '127.0.0.1')
SETTINGS = {'mcp_servers': {'mail': {}}}


def listed(shell, *options):
    """Oldest first."""
    return shell.ask('op', 'list', *options)['operations'][::-1]


def wrapper(shell, env, *options):
    argv = [shell.binary, 'mcp', '--name', 'mail', *options, '--wrap', '--', sys.executable, '-IS', SERVER, shell.home]
    shell.clients.append(Client(argv, cwd=shell.home, env=env))
    return shell.clients[-1]


@pytest.mark.parametrize('words, cause', [
    (('--task', ''), 'needs a value'), (('--task=',), 'needs a value'), (('--task',), 'needs a value'),
    (('--task', *HOST), 'needs a value'), (('--task', '--other'), 'is missing'), (('--task', '  '), 'white space'),
    (('--task', 'a '), 'ends with a space'), (('--task', 'x' * 256), '255 bytes'), (('--task', 'a\r\n'), 'control'),
    (('--task', '\t'), 'control'), (('--task', 'a\u202eb'), 'control'), (('--task', os.fsdecode(b'\xff')), 'UTF-8'),
    (('--task', 'a', '--task', 'b'), 'twice')])
def test_bad_id_is_refused_before_anything_starts(shell, words, cause):
    ran = shell.under(words, ('touch', 'started'))
    assert ran.returncode == 2 and '--task' in ran.stderr.splitlines()[0] and cause in ran.stderr
    assert not (shell.home / 'started').exists() and not (shell.data / 'admin-token').exists()


def test_task_and_run_are_shown_everywhere(shell, plain):
    """A new gateway learns the task again, and a request's own header names another."""
    task = 'état/#49 & more'
    run = shell.open('--task', task, *HOST)
    assert run.curl('-d', 'a', plain.url + '/x')[0] == 201
    shell.stop_gateway(signal.SIGKILL)
    assert run.curl('-d', 'b', plain.url + '/x')[0] == 201
    assert plain.last('/x').get('Counterfoil-Task') is None
    run.end()
    other = shell.open(*HOST, env={'COUNTERFOIL_TASK': task, 'GITHUB_RUN_ID': task})
    assert other.curl('-d', 'c', plain.url + '/x')[0] == 201

    assert [(each.get('task'), each['run']) for each in listed(shell)] == [(task, run.id)] * 2 + [(None, other.id)]
    first, _ = listed(shell, '--task', task)
    head, row, _ = shell.run('op', 'list', '--task', task).stdout.splitlines()
    assert head.split()[7:10] == ['HOST', 'RUN', 'TASK'] and row[head.index('RUN'):].startswith(f'{run.id}  {task}  ')
    for verb in ('show', 'explain'):
        facts = dict(line.partition(' ')[::2] for line in shell.run('op', verb, first['id']).stdout.splitlines())
        assert (facts['Task'].strip(), facts['Run'].strip()) == (task, run.id)
    assert [each['task'] for each in shell.ask('op', 'runs')['runs']] == [None, task]
    eventually(lambda: run.id in shell.run('audit', 'show', '--task', task).stdout)
    assert shell.open('--task', task, *HOST).curl('-HCounterfoil-Task: own', '-dd', plain.url + '/x')[0] == 201
    assert len(listed(shell, '--task', 'own')) == 1 and plain.last('/x').get('Counterfoil-Task') is None


def test_wrappers_and_nested_runs_inherit_from_a_live_run(shell, plain):
    """Even with another data directory. The environment of a run that has ended enables nothing."""
    run = shell.open('--task', 'outer', *HOST)
    wrapper(shell, run.env).call(meta={'io.counterfoil/task': 'forged'}, text='a')
    for options in ((), ('--task', 'inner')):
        nested = shell.open(*options, *HOST, env=run.env)
        assert nested.curl('-d', nested.id, f'{plain.url}/{nested.id}')[0] == 201
        wrapper(shell, nested.env).call(text=nested.id)
    data, shell.data = shell.data, shell.home / 'other'
    wrapper(shell, run.env, *shell.declare(**SETTINGS)).call(text='b')
    assert [each['task'] for each in listed(shell, '--data', shell.data)] == ['outer']
    shell.stop_gateway()
    shell.data = data
    run.end()
    wrapper(shell, run.env, *shell.declare(**SETTINGS)).call(text='c')
    assert [each.get('task') for each in listed(shell)] == ['outer'] * 3 + ['inner'] * 2 + [None]


@pytest.mark.slow
def test_proxy_of_a_wrapped_server_is_in_the_task(shell):
    wrapper(shell, shell.open('--task', 'a').env, *HOST).call()
    eventually(lambda: [each['task'] for each in shell.ask('op', 'runs')['runs']] == ['a'] * 3)


def post(run, url, body='a'):
    return run.curl('-H', f'Authorization: Bearer {run.id}', '-d', body, url)[0]


def test_task_belongs_to_the_account(shell, plain):
    """Two keys of one account share it, and another account does not."""
    config = protect(shell, plain, unique={'per': 'task'}, upstream={'same_user': True}, accounts={'from': 'key'})
    shell.under(config, ('true',))
    keys = [shell.ask('key', 'create', '--account', account)['key'] for account in ('one', 'one', 'two')]
    for key, effects in zip(keys, (1, 1, 2)):
        run = shell.open('--task', 'a', *config, env={'COUNTERFOIL_KEY': key})
        assert post(run, plain.url + '/x') == 201 and plain.effects('/x') == effects
