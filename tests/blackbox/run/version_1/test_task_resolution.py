"""An operator gives a task the result that it lost."""
import json

import pytest

from harness.mcp import operation, outcome, text
from harness.upstream import drop

from .test_task import Attempt, without_key, wrapper

pytestmark = without_key


def resolve(shell, operation_id, *options, response=None):
    if response is not None:
        (shell.home / 'response').write_text(json.dumps(response, indent=2))
        options += ('--response', shell.home / 'response')
    return shell.run('op', 'resolve', operation_id, '--happened', '--why', 'checked', *options)


@pytest.mark.parametrize('is_added_later', [False, True])
def test_restart_gets_the_supplied_response(shell, plain, is_added_later):
    plain.plan('/rows', drop())
    errors = [Attempt(shell, plain, 'import').send('/rows', {'row': 1})[1] for _ in range(2)]
    [lost] = shell.ask('op', 'list')['operations']
    if is_added_later:
        assert resolve(shell, lost['id'], '--reference', 'row_1').returncode == 0
        errors.append(Attempt(shell, plain, 'import').send('/rows', {'row': 1})[1])
        assert 'reference is row_1' in errors[-1]['detail']
    assert all(f'op resolve {lost["id"]} --happened --response FILE' in error['detail'] for error in errors)

    assert resolve(shell, lost['id'], '--reference', 'row_1', response={'id': 'row_1'}).returncode == 0
    for _ in range(2):
        restart = Attempt(shell, plain, 'import')
        assert restart.send('/rows', {'row': 1}) == (200, {'id': 'row_1'})
        assert restart.send('/rows', {'row': 2})[0] == 201
    assert plain.effects() == 2


def test_restart_gets_the_supplied_tool_result(shell, plain):
    def call():
        return wrapper(shell, Attempt(shell, plain, 'import')).call(reply={'result': 'not a tool result'})

    error = call()
    lost = operation(error)['id']
    assert '--response FILE' in text(error)
    for wrong in {'id': 7}, 'text', {'content': [], 'isError': True}:
        assert 'successful tool result' in resolve(shell, lost, response=wrong).stderr
    result = {'content': [{'type': 'text', 'text': 'Created 7'}], 'structuredContent': {'id': 7}}
    assert resolve(shell, lost, response=result).returncode == 0
    replay = call()
    assert (outcome(replay), text(replay), replay['structuredContent']) == ('replayed', 'Created 7', {'id': 7})
    assert not replay.get('isError') and shell.effects() == 1


def test_report_says_whether_the_task_is_known_and_what_it_needs(shell, plain):
    def report(task, path='/rows'):
        run = Attempt(shell, plain, task)
        run.send(path)
        return shell.finish(run.run.process, '\n').stderr.partition('counterfoil: run_')[2].splitlines()[1:]

    assert report('a') == ['  Task a is new to this store.']
    assert report('a')[0] == '  Task a is resumed.'
    plain.plan('/lost', drop())
    for age in 'new to this store', 'resumed':
        task, *_, unknown = report('b', path='/lost')
        assert task == f'  Task b is {age}.' and unknown.endswith('op resolve --response')
