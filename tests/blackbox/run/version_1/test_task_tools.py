"""Calls of wrapped and remote tools in a restarted task: random keys, the report and the replay notice."""
import json
import re
import sys
import uuid

import pytest

from harness.mcp import SERVER, Client, operation, outcome
from harness.remote_mcp import RemoteClient

from .test_task import without_key

pytestmark = without_key


class ToolRun:
    """One run of a task, with a guarded tool on the remote server, or else on a wrapped one."""

    def __init__(self, shell, remote, *options):
        self.remote, self.effects = remote, remote.calls if remote else shell.effects
        self.run = shell.open('--task', 't', '--host', remote.host if remote else '127.0.0.1:1', *options)
        if remote:
            self.client = RemoteClient(self.run, remote).connect()
        else:
            argv = [shell.binary, 'mcp', '--guard', 'write', '--wrap', '--', sys.executable, '-IS', SERVER, shell.home]
            self.client = Client(argv, cwd=shell.home, env=self.run.env)
            shell.clients.append(self.client)

    def call(self, tool=None, **arguments):
        if self.remote:
            return self.client.ask('tools/call', name=tool or 'create_issue', arguments=arguments).result()
        return self.client.call(tool or 'write', **arguments)

    def confirm(self, result):
        return self.call(re.search(r'counterfoil_confirm_\w+', json.dumps(result))[0], operation=id_of(result))

    def report(self):
        self.run.end()
        return '\n'.join(self.run.report)


@pytest.fixture(params=['wrapped', 'remote'])
def start(shell, remote, request):
    return lambda *options: ToolRun(shell, remote if request.param == 'remote' else None, *options)


def new_key():
    return str(uuid.uuid4())


def id_of(result):
    return operation(result)['id']


def test_new_random_key_is_identical_under_exact_and_the_notice_is_last(start):
    runs = start('--exact'), start('--exact')
    first, second = ([run.call(idempotency_key=new_key()) for _ in range(2)] for run in runs)
    assert [each['content'][:-1] for each in second] == [each['content'] for each in first]
    assert 'was not run' in second[0]['content'][-1]['text'] and runs[0].effects() == 2


def test_replay_to_a_new_key_can_be_confirmed(shell, remote):
    for _ in range(2):
        run = ToolRun(shell, remote, '--exact')
        meta = {'io.counterfoil/token': new_key()}
        result = run.client.ask('tools/call', name='create_issue', arguments={}, _meta=meta).result()
    assert (outcome(result), outcome(run.confirm(result)), run.effects()) == ('replayed', 'created', 2)


def test_other_uuids_make_a_different_call(start):
    for run in start('--exact'), start('--exact'):
        key = new_key()
        run.call(order=key)
        run.call(order=key, idempotency_key=key)
        run.call(idempotency_key='order-' + key)
    assert run.effects() == 6


def test_without_exact_only_the_same_key_is_replayed(start):
    key = new_key()
    start().call(idempotency_key=key)
    assert outcome(start().call(idempotency_key=key)) == 'replayed'
    run = start()
    held = run.call(idempotency_key=new_key())
    assert 'except for its idempotency key' in json.dumps(held) and run.effects() == 1
    assert [outcome(run.confirm(held)) for _ in range(2)] == ['created', 'possible-repeat'] and run.effects() == 2


@pytest.mark.slow
def test_parallel_calls_with_new_keys_get_one_result_each(shell):
    results = []
    for _ in range(2):
        client = ToolRun(shell, None, '--exact').client
        calls = [client.begin('write', idempotency_key=new_key()) for _ in range(6)]
        results.append({id_of(client.result(call)) for call in calls})
    assert results[0] == results[1] and shell.effects() == 6


@pytest.mark.slow
@pytest.mark.parametrize('has_key', [False, True])
def test_report_lists_a_call_that_was_sent_again(shell, start, has_key):
    def call(run):
        return run.call(title='a', idempotency_key=new_key() if has_key else None)
    first, permitted, replayed, confirmed = (start('--exact') for _ in range(4))
    shell.ask('op', 'repeat', id_of(call(first)))
    assert id_of(call(permitted)) == id_of(call(replayed)) and first.effects() == 2
    replay = call(confirmed)
    assert [outcome(confirmed.confirm(replay)) for _ in range(2)] == ['created', 'possible-repeat']
    assert first.effects() == 3
    assert [run.report().count('sent again') for run in (first, permitted, replayed, confirmed)] == [0, 1, 0, 1]
