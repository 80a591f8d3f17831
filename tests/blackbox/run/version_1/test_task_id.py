"""Where a run's task comes from, who inherits it, and where it is shown."""
import sys

import pytest

from harness.mcp import SERVER, Client
from harness.postgres import ON_POSTGRES
from harness.waiting import eventually

HOST = ('--host', '127.0.0.1')
pytestmark = pytest.mark.skipif(ON_POSTGRES, reason='tests/cluster covers tasks, which need an API key there')


def listed(shell, *options):
    """Oldest first."""
    return shell.ask('op', 'list', *options)['operations'][::-1]


def wrapper(shell, env, *options):
    argv = [shell.binary, 'mcp', *options, '--guard', '*', '--wrap', '--', sys.executable, '-IS', SERVER, shell.home]
    shell.clients.append(Client(argv, cwd=shell.home, env=env))
    return shell.clients[-1]


def post(run, url, body='a'):
    return run.curl('-H', f'Authorization: Bearer {run.id}', '-d', body, url)[0]


def test_report_names_replays_and_the_command_that_releases_a_hold(shell, plain):
    first, second = (shell.open('--task', 'a', *HOST) for _ in range(2))
    assert [post(first, plain.url + path) for path in ('/x', '/x', '/y')] == [201] * 3
    wrapper(shell, first.env, '--name', 'mail').call(text='a')
    first.end()
    assert [post(second, plain.url + '/x') for _ in range(2)] == [201] * 2
    assert post(second, plain.url + '/y', 'reworded') == 409
    wrapper(shell, second.env, '--name', 'mail').call(text='a')
    assert second.end().endswith('3 writes, 2 replayed, 1 held')
    *_, held, call = listed(shell)
    host = f'127.0.0.1:{plain.port}'
    *lines, warning = second.report
    assert warning.startswith(f'POST {host}/x: warning: not sent, and got the result of another credential (2 times)')
    assert [line.partition('. If it must')[0] for line in lines] == [
        f'POST {host}/x: replayed from {first.id} (2 times). See `counterfoil op list --run {first.id}`',
        f'tools/call mail/write: replayed from {call["run"]}. See `counterfoil op show {call["id"]}`',
        f'POST {host}/y: held, because it may repeat a write from {first.id}. '
        'For a script, or an agent that resumes, add --exact to the run. '
        f'If it is a new write, allow it with `counterfoil op repeat {held["id"]}`']
    [record] = eventually(lambda: [each for each in shell.ask('op', 'runs')['runs']
                                   if each['id'] == second.id and each['ended']])
    assert [(each['run'], each['count']) for each in record['replayed']] == [(first.id, 2), (call['run'], 1)]
    hold, doubt = record['attention']['items']
    assert (hold['kind'], hold['operation'], doubt['reason']) == ('task_held', held['id'], 'other_credential')
    assert shell.run('op', 'repeat', held['id']).returncode == 0
    assert post(shell.open('--task', 'a', *HOST), plain.url + '/y', 'reworded') == 201
    assert (plain.effects('/x'), plain.effects('/y'), shell.effects()) == (2, 2, 1)


@pytest.mark.slow
def test_report_of_many_replays_is_short_and_needs_no_attention(shell, plain):
    first, second = (shell.open('--task', 'a', *HOST) for _ in range(2))
    for run in (first, second):
        run.curl('-d', 'a', plain.url + '/[a-e]/[a-f]')
    assert second.end().endswith('30 writes, 30 replayed') and plain.effects() == 30
    assert len(second.report) == 25 and second.report[-1].startswith('Other writes: replayed from other runs (6 ')
    record = eventually(lambda: [each for each in shell.ask('op', 'runs')['runs'] if each['ended']])[0]
    assert record['attention'] is None and sum(each['count'] for each in record['replayed']) == 30


@pytest.mark.slow
def test_nested_runs_and_restarted_servers_are_the_same_run(shell, plain):
    """So they do not hold each other's different writes. A later run gets the results."""
    def work(run):
        for text in 'ab':
            assert post(shell.open(*HOST, env=run.env), plain.url + '/x', text) == 201
            assert not wrapper(shell, run.env).call(text=text).get('isError')
        return run.end()

    for _ in range(2):
        work(shell.open('--task', 'a'))
        shell.stop_gateway()
        assert plain.effects('/x') == shell.effects() == 2


@pytest.mark.slow
def test_observing_run_tells_a_reworded_write_from_a_repeat(shell, plain):
    first, second = shell.open('--task', 'a', *HOST), shell.open('--task', 'a', '--observe', *HOST)
    for run, words in ((first, 'a'), (second, 'b')):
        assert (post(run, plain.url + '/x'), post(run, plain.url + '/y', words)) == (201, 201)
    assert second.end().endswith('2 writes, 2 would have been stopped') and plain.effects() == 4
    assert '/x: possible duplicate: sent again' in second.report[0] and 'a similar write' in second.report[1]


@pytest.mark.slow
def test_observing_run_holds_no_call_of_its_wrappers(shell):
    for text, options in (('a', ()), ('b', ('--observe',))):
        assert not wrapper(shell, shell.open('--task', 'a', *options).env).call(text=text).get('isError')
    assert [each['task'] for each in listed(shell)] == ['a', 'a'] and shell.effects() == 2


@pytest.mark.parametrize('accounts', ['credential', 'key'])
def test_task_belongs_to_the_account(shell, plain, accounts):
    """Two keys of one account share it. Another account does not, even with its own key inside that run."""
    config = shell.configure(accounts={'from': accounts})
    shell.under(config, ('true',))
    keys = [shell.ask('key', 'create', '--account', account)['key'] for account in ('one', 'one', 'two', 'three')]
    for key, effects in zip(keys, (1, 1, 2)):
        run = shell.open('--task', 'a', *config, *HOST, env={'COUNTERFOIL_KEY': key})
        assert post(run, plain.url + '/x') == 201 and plain.effects('/x') == effects
    if accounts == 'key':
        run = shell.open('--task', 'a', *config, *HOST, env={'COUNTERFOIL_KEY': keys[0]})
        assert run.curl('-H', f'Authorization: Bearer {keys[3]}', '-d', 'a', plain.url + '/x')[0] == 201
        assert plain.effects('/x') == 3
