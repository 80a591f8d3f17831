"""`op repeat --free-key` lets the next write with a business key run."""
import pytest

from harness.waiting import eventually

from . import test_named as named
from .test_named import BY_INVOICE, INVOICE, PAY
from .test_task import without_key

start, file = named.start, named.file


def newest(shell):
    return shell.ask('op', 'list')['operations'][0]['id']


def free(shell, operation):
    return shell.run('op', 'repeat', operation, '--free-key', '--why', 'voided')


@pytest.mark.parametrize('task', [None, pytest.param('job', marks=without_key)])
@pytest.mark.parametrize('form', ['pattern', 'record', 'protect'])
def test_next_write_is_sent_once_and_takes_the_key(shell, start, file, plain, form, task):
    options = BY_INVOICE if form == 'pattern' else file({**PAY, **INVOICE}, undeclared=form)
    agent = start(*options, task=task)
    assert agent.pay() == 'obj_1'
    first = newest(shell)
    for number, (restarts, fields) in enumerate([(False, {}), (True, {}), (True, {'memo': 'new'})], 2):
        assert free(shell, newest(shell)).returncode == 0
        agent = start(*options, task=task, token=agent.token) if restarts else agent
        assert [agent.pay(**fields), agent.pay(), agent.pay(memo='other')] == [f'obj_{number}'] * 3
    assert 'already freed' in free(shell, first).stderr
    assert start(*options, task=task, token=agent.token).pay() == 'obj_4' and plain.effects() == 4


def test_it_is_shown_and_audited_and_the_idempotency_key_still_replays(shell, start, plain):
    agent, key = start(*BY_INVOICE), {'Idempotency-Key': 'first'}
    assert agent.pay(headers=key) == 'obj_1'
    operation, other = newest(shell), start(*BY_INVOICE)
    assert other.pay() == 'business-key-taken'
    assert 'free-key' not in str((other.last, other.run.end(), other.run.report))
    assert 'is free' in free(shell, operation).stdout
    assert 'freed the business key' in shell.run('op', 'show', operation).stdout
    assert [agent.pay(headers=key), agent.pay(headers={'Idempotency-Key': 'next'}), agent.pay(headers=key)] == [
        'obj_1', 'obj_2', 'obj_1']
    agent.run.end()
    eventually(lambda: 'business_key_freed' in shell.run('audit', 'show', '--json').stdout)
    shell.stop_gateway()
    verified = shell.run('audit', 'verify', shell.data / 'audit', '--state', shell.data,
                         '--vkey', (shell.data / 'keys/audit.vkey').read_text().strip())
    assert verified.returncode == 0 and plain.effects() == 2, verified
