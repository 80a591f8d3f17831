"""What an operator learns about a run afterwards: its counts, held writes and duplicates."""
import concurrent.futures

import pytest

from harness.gate import config
from harness.postgres import ON_POSTGRES
from harness.rules import op, resolve, said
from harness.upstream import drop
from harness.waiting import eventually

from .files import CONTENT, KEYED

TASK = ('--task', 'acme/shop/order-7')


class Agent:
    """Makes each run with one curl command, against a gateway that the test can restart."""

    def __init__(self, shell, gate, upstream):
        self.shell, self.gate, self.upstream = shell, gate, upstream

    def run(self, *bodies, options=(), curl=(), path='/pay', **limits):
        """Returns the run as the admin API shows it."""
        requests = [word for body in bodies for word in ('--next', '-s', '-d', body, *curl, self.upstream.url + path)]
        self.shell.under(('--data', self.gate.data, '--host', '127.0.0.1', *options), ('curl', *requests[1:]), **limits)
        return eventually(lambda: (run := self.newest())['ended'] and run)

    def newest(self):
        id = self.gate.operator('/api/runs?limit=1').json()['runs'][0]['id']
        return self.gate.operator('/api/runs?id=' + id).json()['runs'][0]

    def show(self, id):
        return self.gate.operator('/api/operations/' + id).json()


@pytest.fixture
def start(shell, start_gate, plain):
    """start(unique): with that business key for POST /pay. Without one, only an idempotency key protects it."""
    def start_agent(unique=None, **sections):
        settings = config({'url': plain.url, 'pause': False}, version=2, **{**KEYED, **sections},
                          actions={'pay': {'route': 'POST /pay', 'unique': unique}} if unique else {})
        return Agent(shell, start_gate(config=settings), plain)
    return start_agent


def ids(run):
    return [write['operation'] for write in run['writes']]


def test_counts_and_order_survive_a_crash(start, plain):
    agent = start({'per': 'task', 'by': ['n']})
    plain.plan('/pay', drop())
    lost, first, second = ids(agent.run('n=lost', 'n=a', 'n=b', options=TASK))
    before = agent.run('n=b', 'n=lost', 'n=a', options=TASK)
    agent.gate.kill9()
    agent.gate.restart()
    assert agent.newest() == before and ids(before) == [second, lost, first]
    assert [write['held'] for write in before['writes']] == [False, True, False]
    assert before['counts'] == {'writes': 3, 'made': 0, 'replayed': 2, 'held': 1, 'refused': 0, 'failed': 0, 'open': 1,
                                'unknown': 1, 'truncated': False}
    agent.run('n=c', options=TASK)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        charts = list(pool.map(agent.gate.operator, ['/api/outcomes'] * 3))
    for chart in charts:
        totals = [sum(bucket[part].get(name, 0) for bucket in chart.json()['buckets'])
                  for part, name in (('counts', 'created'), ('counts', 'replayed'), ('held', 'unknown'))]
        assert totals == [3, 2, 1] and ('local_since' in chart.json()) == ON_POSTGRES


@pytest.mark.parametrize('first, second, is_duplicate', [
    ('-XPUT', '-XPUT', False),
    ('-uann:old', '-uann:new', True),
    ('-HIdempotency-Key: a', '-HIdempotency-Key: b', True),
    ('-HX-Shop: a', '-HX-Shop: b', False),
    ('-HX-Amz-Target: Jobs.Start', '-HX-Amz-Target: Jobs.Stop', False),
])
def test_explain_names_only_identical_writes_as_duplicates(start, plain, first, second, is_duplicate):
    agent = start(accounts={'tenant_headers': ['X-Shop']})
    plain.always('/pay', said({'invoice': 'INV-1'}))
    made = [ids(agent.run('a', curl=(word,)))[0] for word in (first, second)]
    assert plain.effects('/pay') == 2 and made[0] != made[1]
    assert ('was executed twice' in op(agent.gate, 'explain', 'INV-1').stdout) == is_duplicate


def token(name):
    return '-H', f'Authorization: Bearer {name}'


@pytest.mark.parametrize('body, name, problem', [('b', 'old', 'key-reused'), ('a', 'new', 'other-caller')])
def test_write_rejected_for_its_key_is_reported(start, plain, body, name, problem):
    agent = start()
    plain.plan('/pay', drop())
    agent.run('a', curl=(*token('old'), '-HIdempotency-Key: one'))
    line = agent.run(body, curl=(*token(name), '-HIdempotency-Key: one'))['attention']['items'][-1]
    assert (line['kind'], line['path']) == ('rejected', '/pay') and problem in str(line) and plain.effects('/pay') == 1
    assert agent.newest()['counts']['held'] == 0


@pytest.mark.slow
@pytest.mark.parametrize('path, writes, replayed', [
    ('/pay#[1-100]', 100, 99),
    ('/pay?n=[1-4200]', 4200, 0)])
def test_long_run_is_counted_in_full(start, plain, path, writes, replayed):
    run = start({**CONTENT, 'for': '1h'}).run('a', path=path, seconds=200)
    assert run['counts'] == {'writes': writes, 'made': writes - replayed, 'replayed': replayed, 'held': 0,
                             'refused': 0, 'failed': 0, 'open': 0, 'unknown': 0, 'truncated': False}
    assert plain.effects() == writes - replayed


def test_run_needs_attention_until_its_last_unknown_write_is_resolved(start, plain):
    agent = start(CONTENT)
    plain.plan('/pay', drop(), drop())
    for left, id in zip((1, 0), reversed(ids(agent.run('a', 'b')))):
        resolve(agent.gate, id, 'happened')
        run = agent.newest()
        kinds = [item['kind'] for item in (run['attention'] or {}).get('items', [])]
        assert run['counts']['unknown'] == kinds.count('unknown') == left
