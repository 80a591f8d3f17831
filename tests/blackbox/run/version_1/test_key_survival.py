"""Business keys outlast a change of their file, a purge and a restore. Each run has a new token."""
import shutil

import pytest

from harness.gate import config
from harness.postgres import ON_POSTGRES
from harness.remote_mcp import RemoteClient
from harness.upstream import drop
from harness.waiting import eventually

from . import test_named as named
from .test_named import BY_INVOICE, INVOICE, PAY, basic, jwt
from .test_free_key import free, newest
from .test_task import without_key

start, file = named.start, named.file
ACTION, PROJECT, TAKEN = {**PAY, **INVOICE}, {'from': 'project'}, 'business-key-taken'


@pytest.mark.parametrize('unique', [{}, {'scope': 'global'}, {'ignore_case': True}])
def test_ordinary_keys_hold_across_tokens_once_they_are_named(shell, start, file, plain, unique):
    action = {**ACTION, 'unique': {'by': ['invoice'], **unique}}
    old = start(*file(action, undeclared='protect'))
    plain.plan('/pay', drop())
    assert [old.pay('lost'), old.pay()] == ['outcome-unknown', 'obj_1']
    paid = newest(shell)
    assert start(*file(action)).pay(memo='again') == TAKEN
    assert start(*file(action), token=old.token).pay(memo='again') == 'obj_1'
    moved = file(action, accounts=PROJECT)[1].rename(shell.home / 'moved.yaml')
    agent = start('--config', moved)
    assert [agent.pay(memo='again'), agent.pay('lost', memo='again')] == ['obj_1', 'outcome-unknown']
    assert plain.effects() == 2 and agent.pay('B') == 'obj_2'
    assert free(shell, paid).returncode == 0 and agent.pay() == agent.pay() == 'obj_3'


@without_key
def test_same_task_gets_the_result(start, file, plain):
    assert start(*file(ACTION, undeclared='protect'), task='job', token=jwt('ann', 1)).pay() == 'obj_1'
    assert start(*file(ACTION), task='other').pay(memo='again') == TAKEN
    assert start(*file(ACTION), task='job', token=jwt('bob', 1)).pay() == TAKEN
    agent = start(*file(ACTION), task='job', token=jwt('ann', 2))
    assert [agent.pay('B'), agent.pay(memo='again'), agent.pay()] == ['obj_2', 'obj_1', 'obj_1']
    assert plain.effects() == 2


def test_each_user_gets_only_their_own_result(start, file, plain):
    def pay_as(agent, token):
        agent.token = token
        return agent.pay()
    old = start(*file(ACTION, undeclared='protect'))
    assert [pay_as(old, each) for each in (jwt('ann', 1), jwt('bob', 1), basic('cy', 'x' * 30))] == [
        'obj_1', 'obj_2', 'obj_3']
    new = start(*file(ACTION, accounts=PROJECT))
    assert [pay_as(new, each) for each in (jwt('ann', 2), jwt('bob', 2), jwt('eve', 1), basic('di', 'x' * 30))] == [
        'obj_1', 'obj_2', TAKEN, TAKEN]
    assert plain.effects() == 3


@pytest.mark.parametrize('scope, expected', [('account', 'obj_3'), ('global', TAKEN)])
def test_result_from_the_listener_is_not_shared(start_gate, start, plain, scope, expected):
    actions = {'pay': {**ACTION, 'unique': {'by': ['invoice'], 'scope': scope}}}
    gate = start_gate(config=config(plain.url, actions=actions))
    old = start('--data', gate.data)
    assert old.pay() == 'obj_1'
    assert gate.post('/pay', 'b', json={'invoice': 'B'}, headers={'Authorization': old.token}).status == 201
    gate.reload(config(plain.url, actions=actions, accounts=PROJECT))
    new = start('--data', gate.data)
    assert [new.pay(), new.pay('B')] == ['obj_1', expected]


@pytest.mark.slow
def test_run_says_if_there_are_too_many_earlier_tokens(shell, start, file, plain):
    old = start(*file(ACTION, undeclared='protect'))
    for number in range(1025):
        old.token = f'Bearer old-{number}'
        old.pay(str(number))
    new = start(*file(ACTION, accounts=PROJECT))
    assert [new.pay('1'), new.pay('1024'), new.pay('new')] == ['obj_2', 'obj_1025', 'obj_1026']
    assert 'more than 1024 credentials' in shell.finish(new.run.process, '\n').stderr


@pytest.mark.skipif(ON_POSTGRES, reason='moves the clock, and restores a SQLite backup')
def test_named_key_outlasts_purge_and_restore(shell, start, plain, clock):
    shell.use(clock)
    options = ('--only', BY_INVOICE[1] + ' for 5d', '--only', 'POST /note')
    agent = start(*options, task='job')
    assert agent.pay() == 'obj_1'
    agent.run.end()
    agent = start(*options)
    assert agent.result('/note', {}) == 'obj_2'
    clock.advance(4 * 86400)
    eventually(lambda: len(shell.ask('op', 'list')['operations']) == 1)
    agent.run.end()
    shell.ask('backup', 'copy')
    shell.stop_gateway()
    shutil.rmtree(shell.data)
    shell.ask('restore', 'copy', '--data', shell.data)
    shell.ask('restore', '--acknowledge', '--data', shell.data)
    assert (shell.data / '.gitignore').read_text() == '*\n'
    agent = start(*options, task='job')
    assert agent.pay(memo='again') == 'obj_1'
    clock.advance(2 * 86400)
    assert agent.pay(memo='later') == 'obj_3'


def test_key_of_a_remote_tool_holds_once_it_is_named(shell, remote):
    def call(token, **settings):
        action = {'tool': 's/create_issue', 'unique': {'by': ['title']}, 'fields': {'title': {'type': 'string'}}}
        options = shell.configure(upstreams={'s': {'url': remote.url + '/mcp'}}, mcp_servers={'s': {'upstream': 's'}},
                                  actions={'issue': action}, **settings)
        run = shell.open('--host', remote.host, *options)
        assert not RemoteClient(run, remote, token=token).connect().call().get('isError')
        return shell.finish(run.process, '\n').stderr
    assert 'would get past' in call('first') and 'would get past' not in call('second', accounts=PROJECT)
    assert len(remote.received('tools/call')) == 1
