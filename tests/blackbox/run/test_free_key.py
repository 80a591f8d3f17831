"""`op repeat --free-key` lets the next write with a business key run."""
import pytest

from harness.gate import config
from harness.upstream import Hold, answer, drop, held
from harness.waiting import eventually

from . import test_named as named
from .test_named import INVOICE, PAY

start, file = named.start, named.file


def newest(shell):
    return shell.ask('op', 'list')['operations'][0]['id']


def free(shell, operation):
    return shell.run('op', 'repeat', operation, '--free-key', '--why', 'voided')


@pytest.mark.parametrize('task', [None, 'job'])
def test_next_write_is_sent_once_and_takes_the_key(shell, start, file, plain, task):
    options = file()
    agent = start(*options, task=task)
    assert agent.pay() == 'obj_1'
    first = newest(shell)
    for number, (restarts, fields) in enumerate([(False, {}), (True, {}), (True, {'memo': 'new'})], 2):
        assert free(shell, newest(shell)).returncode == 0
        agent = start(*options, task=task, token=agent.token) if restarts else agent
        assert [agent.pay(**fields), agent.pay(), agent.pay(memo='other')] == [f'obj_{number}'] * 3
    assert 'already freed' in free(shell, first).stderr
    assert start(*options, task=task, token=agent.token).pay() == 'obj_4' and plain.effects() == 4


def test_it_is_shown_and_audited_and_frees_the_idempotency_key_too(shell, start, file, plain):
    agent, key = start(*file()), {'Idempotency-Key': 'first'}
    assert agent.pay(headers=key) == 'obj_1'
    operation, other = newest(shell), start(*file())
    assert other.pay() == 'other-caller'
    assert 'free-key' not in str((other.last, other.run.end(), other.run.report))
    assert 'is free' in free(shell, operation).stdout
    assert 'freed the business key' in shell.run('op', 'show', operation).stdout
    assert [agent.pay(headers=key), agent.pay(headers={'Idempotency-Key': 'next'}), agent.pay(headers=key)] == [
        'obj_2'] * 3
    agent.run.end()
    eventually(lambda: 'business_key_freed' in shell.run('audit', 'show', '--json').stdout)
    shell.stop_gateway()
    verified = shell.run('audit', 'verify', shell.data / 'audit', '--state', shell.data,
                         '--vkey', (shell.data / 'keys/audit.vkey').read_text().strip())
    assert verified.returncode == 0 and plain.effects() == 2, verified


def test_only_a_finished_operation_with_a_key_is_freed(shell, start, file, plain):
    def refusal():
        ran = free(shell, newest(shell))
        assert ran.returncode == 1
        return ran.stderr
    agent, hold = start(*file()), Hold()
    plain.plan('/pay', answer(400), drop(), held(hold))
    assert agent.result('/once', {}) == 'obj_1' and 'no business key' in refusal()
    assert agent.pay() == 400 and 'no business key' in refusal()
    assert agent.pay() == 'outcome-unknown' and 'op resolve' in refusal() and agent.pay(memo=1) == 'outcome-unknown'
    connection = agent.begin('/pay', {'invoice': 'B'})
    hold.wait_entered()
    assert 'in progress' in refusal()
    hold.release()
    assert connection.getresponse().status == 201


def test_only_an_operator_frees_a_key_under_serve(start_gate, plain):
    gate = start_gate(config=config(plain.url, version=2, actions={'pay': {**PAY, **INVOICE}}))
    agent = {'Counterfoil-Key': gate.key('acme', 'bot')['key']}
    path = f"/api/operations/{gate.post('/pay', 'a', json={'invoice': 'A'}, headers=agent).operation}/repeat"
    refused = gate.admin(path, 'POST', [('Authorization', 'Bearer ' + agent['Counterfoil-Key'])], b'{"free_key": true}')
    assert refused.status == 403
    assert [gate.operator(path, 'POST', {'free_key': each}).status for each in ('yes', False, True)] == [400, 409, 200]
    assert [gate.post('/pay', key, json={'invoice': 'A'}, headers=agent).outcome for key in 'abc'] == [
        'created', 'reused', 'reused']
    assert plain.effects() == 2


def test_repeat_without_free_key_allows_nothing(start_gate, plain):
    gate = start_gate(config=config(plain.url, version=2, actions={'pay': {**PAY, **INVOICE}}))
    agent = {'Counterfoil-Key': gate.key('acme', 'bot')['key']}
    for path, key in ('/pay', 'a'), ('/notes', None):
        gate.post(path, key, json={'invoice': 'A'}, headers=agent)
    recorded, paid = (each['id'] for each in gate.operator('/api/operations').json()['operations'])
    for operation, body, reason in [(paid, {}, '--free-key'), (paid, {'allows': 'different'}, 'no different write'),
                                    (recorded, {}, 'stops no other write')]:
        refused = gate.operator(f'/api/operations/{operation}/repeat', 'POST', body)
        assert refused.status == 409 and reason in refused.json()['detail']
    assert gate.post('/pay', 'b', json={'invoice': 'A'}, headers=agent).outcome == 'reused'
    assert plain.effects() == 2


def test_freed_tool_call_runs_again(shell):
    client = shell.connect('--name', 's', *shell.declare(mcp_servers={'s': {}}, actions={'pay': {
        'tool': 's/write', 'unique': PAY['unique'], **INVOICE}}))
    client.call(invoice='A')
    assert free(shell, newest(shell)).returncode == 0
    client.call(invoice='A')
    client.call(invoice='A', memo='again')
    assert shell.effects() == 2
