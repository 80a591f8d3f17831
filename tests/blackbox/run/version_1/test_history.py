"""What an operator learns about a run afterwards: its counts, held writes and duplicates."""
import concurrent.futures
import json

import pytest

from harness.gate import config, files_of
from harness.mcp import operation, outcome
from harness.people import person
from harness.postgres import ON_POSTGRES
from harness.rules import op, resolve
from harness.upstream import Hold, answer, drop, held
from harness.waiting import eventually

GUARD = ('--guard', 'POST /pay')
TASK = ('--task', 'acme/shop/order-7')


class Agent:
    """Makes each run with one curl command, against a gateway that the test can restart."""

    def __init__(self, shell, gate, upstream):
        self.shell, self.gate, self.upstream = shell, gate, upstream
        self.key = gate.key('acme', 'agent')['key']  # a task on PostgreSQL needs one

    def run(self, *bodies, options=(), curl=(), path='/pay', **limits):
        """Returns the run as the admin API shows it."""
        requests = [word for body in bodies for word in ('--next', '-s', '-d', body, *curl, self.upstream.url + path)]
        self.shell.under(('--data', self.gate.data, '--host', '127.0.0.1', *options), ('curl', *requests[1:]),
                         env={'COUNTERFOIL_KEY': self.key} if options == TASK else None, **limits)
        return eventually(lambda: (run := self.newest())['ended'] and run)

    def newest(self):
        id = self.gate.operator('/api/runs?limit=1').json()['runs'][0]['id']
        return self.gate.operator('/api/runs?id=' + id).json()['runs'][0]

    def show(self, id):
        return self.gate.operator('/api/operations/' + id).json()


@pytest.fixture
def start(shell, start_gate, plain):
    return lambda **sections: Agent(shell, start_gate(config=config(plain, **sections)), plain)


def ids(run):
    return [write['operation'] for write in run['writes']]


def test_counts_and_order_survive_a_crash(start):
    agent = start()
    first, second = ids(agent.run('a', 'b', options=TASK))
    before = agent.run('b', 'reworded', 'a', options=TASK)
    agent.gate.kill9()
    agent.gate.restart()
    assert agent.newest() == before and ids(before) == [second, first, first]
    assert [write['held'] for write in before['writes']] == [False, True, False]
    assert before['counts'] == {'writes': 3, 'replayed': 2, 'held': 1, 'unknown': 0, 'truncated': False}
    agent.run('c')
    with concurrent.futures.ThreadPoolExecutor() as pool:
        charts = list(pool.map(agent.gate.operator, ['/api/outcomes'] * 3))
    for chart in charts:
        totals = [sum(bucket[part].get(name, 0) for bucket in chart.json()['buckets'])
                  for part, name in (('counts', 'created'), ('counts', 'replayed'), ('held', 'refused'))]
        assert totals == [3, 2, 1] and ('local_since' in chart.json()) == ON_POSTGRES


@pytest.mark.parametrize('options, body', [(GUARD, 'n=1&password=hunter2'), (TASK, 'n=2&password=hunter2')])
def test_held_write_is_found_read_and_allowed_from_the_command_line(start, plain, options, body):
    agent = start()
    other, = ids(agent.run('x', path='/other'))
    earlier, = ids(agent.run('n=1&password=hunter2', options=options))
    agent.run(body, body, options=options)
    listed = op(agent.gate, 'list', '--held').stdout
    assert earlier in listed and '2 held' in listed and other not in listed
    shown = op(agent.gate, 'show', earlier).stdout
    assert shown.count(body[:3]) == 1 and 'hunter2' not in shown and f'op repeat {earlier}' in shown
    assert 'attempt: held' in shown and 'refused' not in shown
    assert op(agent.gate, 'repeat', earlier).returncode == 0
    assert agent.newest()['attention'] is None and f'op repeat {earlier}' not in op(agent.gate, 'show', earlier).stdout
    allowed, = ids(agent.run(body, options=options))
    assert plain.effects('/pay') == 2 and agent.show(earlier)['repeat_allowed']['used']
    assert agent.show(earlier)['executed_twice'] == ([allowed] if options == GUARD else [])


@pytest.mark.slow
def test_write_that_meets_a_running_one_counts_as_held(start, shell, plain):
    agent, hold = start(), Hold()
    plain.plan('/pay', held(hold))
    shell.open('--data', agent.gate.data, '--host', '127.0.0.1').curl('-d', 'a', plain.url + '/pay', wait=False)
    hold.wait_entered()
    run = agent.run('a', options=GUARD)
    hold.release()
    assert run['counts']['held'] == len(agent.show(ids(run)[0])['held_requests']) == plain.effects('/pay') == 1


@pytest.mark.slow
def test_allowing_a_different_write_again_does_not_repeat_the_earlier_one(start, plain):
    agent = start()
    earlier, = ids(agent.run('a', options=TASK))
    for status in (200, 409):
        agent.run('b', options=TASK)
        allowed = agent.gate.operator(f'/api/operations/{earlier}/repeat', 'POST', {'allows': 'different'})
        assert allowed.status == status
    assert agent.run('a', options=TASK)['counts']['replayed'] == 1 and plain.effects('/pay') == 2


def test_held_requests_are_bounded_encrypted_and_only_for_operators(start):
    agent = start()
    earlier, = ids(agent.run('needle=1', options=GUARD))
    runs = [agent.run('needle=1', options=GUARD)['id'] for _ in range(17)]
    assert [each['run'] for each in agent.show(earlier)['held_requests']] == runs[:0:-1]
    auditor = person(agent.gate, 'ann', 'auditor', account=agent.show(earlier)['account'])
    seen = auditor.ask('/api/operations/' + earlier)
    assert seen.json()['held'] == 17 and b'needle' not in seen.body
    agent.gate.stop()
    assert not any(b'needle' in content for _, content in files_of(agent.gate.data))


def test_operator_of_one_account_does_not_see_the_held_request_of_another(start):
    agent = start()
    earlier, = ids(agent.run('first', options=TASK, curl=('--oauth2-bearer', 'ann')))
    for body, user in (('n=1', 'ann'), ('n=2', 'bob'), ('n=3', 'ann')):
        agent.run(body, options=TASK, curl=('--oauth2-bearer', user))
    whole = agent.show(earlier)
    scoped = person(agent.gate, 'ann', 'operator', account=whole['account']).ask('/api/operations/' + earlier).json()
    assert [each['request']['body'] for each in whole['held_requests']] == ['n=3', 'n=2', 'n=1']
    assert [each['request']['body'] for each in scoped['held_requests']] == ['n=3', 'n=1']


def test_tool_call_is_held_with_its_arguments_and_marked_once_repeated(start, shell):
    agent = start()
    client = shell.connect('--name', 'mail', '--data', agent.gate.data)
    earlier = operation(client.call('create_issue', title='Leak'))['id']
    assert outcome(client.call('create_issue', title='Leak')) == 'possible-repeat'
    call, = agent.show(earlier)['held_requests']
    assert json.loads(call['request']['body']) == {'title': 'Leak'} and agent.newest()['counts']['held'] == 1
    op(agent.gate, 'repeat', earlier)
    second = operation(client.call('create_issue', title='Leak'))['id']
    assert agent.show(second)['executed_twice'] == [earlier]


def test_only_identical_writes_that_executed_are_marked(start, plain):
    agent = start()
    plain.plan('/pay', answer(201), answer(402, works=False))
    first, failed, other, second = ids(agent.run('a', 'a', 'b', 'a'))
    third, = ids(agent.run('a'))
    idempotent = ids(agent.run('a', 'a', curl=('-X', 'PUT')))
    other_account = ids(agent.run('a', curl=('-u', 'ann:secret', '-HX-Shop: 2')))
    listed = agent.gate.operator('/api/operations').json()['operations']
    marks = {found['id']: set(found['executed_twice']) for found in listed}
    assert marks == {first: {second, third}, second: {first, third}, third: {first, second},
                     **{id: set() for id in (failed, other, *idempotent, *other_account)}}
    assert op(agent.gate, 'list').stdout.count('executed 3 times') == 3
    assert all(f'Identical to {second}, {third}' in op(agent.gate, verb, first).stdout for verb in ('show', 'explain'))


@pytest.mark.parametrize('options, first, second, is_duplicate', [
    ((), '-XPUT', '-XPUT', False),
    (('--repeatable', 'PUT /pay'), '-XPUT', '-XPUT', True),
    (('--idempotent', 'POST /pay'), '-XPOST', '-XPOST', False),
    (('--idempotent', 'POST /pay'), '-HIdempotency-Key: a', '-HIdempotency-Key: b', False),
    (('--idempotent', 'POST /pay'), '-uann:old', '-uann:new', False),
    ((), '-uann:old', '-uann:new', True),
    ((), '-HStripe-Account: a', '-HStripe-Account: b', False),
    ((), '-HX-Amz-Target: Jobs.Start', '-HX-Amz-Target: Jobs.Stop', False),
])
def test_explain_agrees_with_the_marks(start, plain, options, first, second, is_duplicate):
    agent = start()
    made = [ids(agent.run('a', options=options, curl=(word,)))[0] for word in (first, second)]
    assert plain.effects('/pay') == 2 and bool(agent.show(made[0])['executed_twice']) == is_duplicate
    assert ('was executed twice' in op(agent.gate, 'explain', made[0]).stdout) == is_duplicate


def token(name):
    return '-H', f'Authorization: Bearer {name}'


@pytest.mark.slow
@pytest.mark.parametrize('options, key, window', [
    ((), (), '1m'), (GUARD, (), '1m'), ((), (), '1ms'), ((), ('-HIdempotency-Key: order-7',), '1m')])
def test_repeat_with_a_refreshed_token_is_marked(start, plain, options, key, window):
    agent = start(repeat_window=window)
    first, second = (ids(agent.run('a', options=options, curl=token(name) + key))[0] for name in ('old', 'new'))
    line, = agent.newest()['attention']['items']
    assert plain.effects('/pay') == 2 and '--guard' not in line['next'] and ('--task' in line['next']) == (not key)
    assert f'executed twice with different credentials ({first})' in op(agent.gate, 'list').stdout
    assert f'Identical to {second}' in op(agent.gate, 'show', first).stdout
    assert f'with this request:\n  {second}' in op(agent.gate, 'explain', first).stdout
    scoped = person(agent.gate, 'ann', 'operator', account=agent.show(first)['account'])
    for path in ('', '/' + first, '?search=' + first):
        seen = scoped.ask('/api/operations' + path).body.decode()
        assert first in seen and second not in seen and 'credential_differs' not in seen


@pytest.mark.slow
def test_mark_leads_past_the_attempt_with_the_expired_token(start, plain):
    agent = start()
    plain.plan('/pay', answer(201), answer(401, works=False))
    first, _, second = (ids(agent.run('a', curl=token(name)))[0] for name in ('old', 'old', 'new'))
    assert plain.effects('/pay') == 2 and agent.show(first)['executed_twice'] == [second]


@pytest.mark.slow
def test_write_held_for_another_credential_is_listed_and_allowed(start, plain):
    agent = start()
    plain.plan('/pay', drop())
    earlier, = ids(agent.run('n=1', curl=token('old')))
    run = agent.run('n=1', curl=token('new'))
    assert ids(run) == [earlier] and run['counts']['held'] == plain.effects('/pay') == 1
    whole = agent.show(earlier)
    assert len(whole['held_requests']) == 1 and earlier in op(agent.gate, 'list', '--held').stdout
    scoped = person(agent.gate, 'ann', 'operator', account=whole['account']).ask('/api/operations/' + earlier).json()
    assert 'held_requests' not in scoped and not scoped['attempts'][-1]['client']
    assert op(agent.gate, 'repeat', earlier).returncode == 0 and agent.newest()['attention'] is None
    agent.run('n=1', curl=token('new'))
    assert plain.effects('/pay') == 2


@pytest.mark.parametrize('body, name, kind', [('b', 'old', 'key_reused'), ('a', 'new', 'credential_changed')])
def test_write_rejected_for_its_key_is_reported(start, plain, body, name, kind):
    agent = start()
    plain.plan('/pay', drop())
    agent.run('a', curl=(*token('old'), '-HIdempotency-Key: one'))
    lines = agent.run(body, curl=(*token(name), '-HIdempotency-Key: one'))['attention']['items']
    assert (lines[-1]['kind'], lines[-1]['path']) == (kind, '/pay') and plain.effects('/pay') == 1
    assert [(write['outcome'], write['held']) for write in agent.newest()['writes']] == [('conflict', False)]
    run = agent.run(body, curl=(*token(name), '-HIdempotency-Key: one', plain.url + '/pay',
                                '--next', '-sd', body, *token(name), '-HIdempotency-Key: two'))
    assert plain.effects('/pay') == 2 and kind not in str(run['attention'])


@pytest.mark.slow
def test_late_repeat_is_marked_once_the_first_is_known_to_have_executed(start, plain):
    agent = start(repeat_window='1ms')
    plain.plan('/pay', drop())
    lost, second, third = (ids(agent.run('a'))[0] for _ in range(3))
    assert agent.show(third)['executed_twice'] == [second]
    resolve(agent.gate, lost, 'happened')
    assert agent.show(third)['executed_twice'] == [second, lost]


@pytest.mark.slow
def test_retry_behind_a_later_write_is_told_how_to_get_its_result(start, plain, tmp_path):
    agent = start()
    plain.plan('/pay', drop())
    lost, _ = ids(agent.run('a', 'b'))
    (tmp_path / 'found').write_text('{"id": "pay_1"}')
    op(agent.gate, 'resolve', lost, '--happened', '--response', tmp_path / 'found', '--why', 'seen')
    line, = agent.run('a')['attention']['items']
    assert line['next'].index("--once 'POST /pay'") < line['next'].index('--idempotent')
    assert agent.run('a', options=('--once', 'POST /pay'))['counts']['replayed'] == 1 and plain.effects('/pay') == 2


@pytest.mark.slow
@pytest.mark.parametrize('key', ['chosen-', '8e03978e-40d5-43e8-bc93-6894a57f932'])
def test_writes_under_new_keys_are_marked(start, key):
    agent = start()
    made = {ids(agent.run('a', curl=('-H', f'Idempotency-Key: {key}{n}')))[0] for n in range(3)}
    assert [set(agent.show(id)['executed_twice']) for id in made] == [made - {id} for id in made] and len(made) == 3
