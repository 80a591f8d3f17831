"""An operator gives a task the result that it lost."""
import json

from harness.mcp import operation, outcome, text

from .test_named_tools import Wrapped


def resolve(shell, operation_id, *options, response=None):
    if response is not None:
        (shell.home / 'response').write_text(json.dumps(response, indent=2))
        options += ('--response', shell.home / 'response')
    return shell.run('op', 'resolve', operation_id, '--happened', '--why', 'checked', *options)


def test_restart_gets_the_supplied_tool_result(shell):
    def call():
        bank = Wrapped(shell)
        options = bank.file({'tool': 'bank/write', 'unique': {'per': 'task'}})
        return bank.start(*options, task='import').call(reply={'result': 'not a tool result'})

    call()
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
