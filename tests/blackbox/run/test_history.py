"""What an operator learns about a run afterwards: its counts, held writes and duplicates."""
import concurrent.futures

import pytest

from harness.gate import config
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


@pytest.mark.slow
def test_write_that_meets_a_running_one_counts_as_held(start, shell, plain):
    agent, hold = start(), Hold()
    plain.plan('/pay', held(hold))
    shell.open('--data', agent.gate.data, '--host', '127.0.0.1').curl('-d', 'a', plain.url + '/pay', wait=False)
    hold.wait_entered()
    run = agent.run('a', options=GUARD)
    hold.release()
    assert run['counts']['held'] == len(agent.show(ids(run)[0])['held_requests']) == plain.effects('/pay') == 1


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
@pytest.mark.parametrize('path, writes, replayed', [
    ('/pay#[1-100]', 100, 99),
    ('/pay?n=[1-4200]', 4200, 0)])
def test_long_run_is_counted_in_full(start, plain, path, writes, replayed):
    run = start().run('a', path=path, options=('--once', 'POST /pay'), seconds=200)
    assert run['counts'] == {'writes': writes, 'replayed': replayed, 'held': 0, 'unknown': 0, 'truncated': False}
    assert plain.effects() == writes - replayed


@pytest.mark.slow
def test_late_repeat_is_marked_once_the_first_is_known_to_have_executed(start, plain):
    agent = start(repeat_window='1ms')
    plain.plan('/pay', drop())
    lost, second, third = (ids(agent.run('a'))[0] for _ in range(3))
    assert agent.show(third)['executed_twice'] == [second]
    resolve(agent.gate, lost, 'happened')
    assert agent.show(third)['executed_twice'] == [second, lost]


@pytest.mark.slow
@pytest.mark.parametrize('key', ['chosen-', '8e03978e-40d5-43e8-bc93-6894a57f932'])
def test_writes_under_new_keys_are_marked(start, key):
    agent = start()
    made = {ids(agent.run('a', curl=('-H', f'Idempotency-Key: {key}{n}')))[0] for n in range(3)}
    assert [set(agent.show(id)['executed_twice']) for id in made] == [made - {id} for id in made] and len(made) == 3


def test_run_needs_attention_until_its_last_unknown_write_is_resolved(start, plain):
    agent = start()
    plain.plan('/pay', drop(), drop())
    for left, id in zip((1, 0), reversed(ids(agent.run('a', 'b')))):
        resolve(agent.gate, id, 'happened')
        run = agent.newest()
        kinds = [item['kind'] for item in (run['attention'] or {}).get('items', [])]
        assert run['counts']['unknown'] == kinds.count('unknown') == left
