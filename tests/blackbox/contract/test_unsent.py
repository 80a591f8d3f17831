"""How a client learns the end of its background write, and what a write that did not execute may keep."""
import concurrent.futures
import json

import pytest

from harness.gate import config
from harness.people import Person
from harness.postgres import ON_POSTGRES
from harness.rules import op, said
from harness.upstream import Hold, answer, drop, held
from harness.waiting import eventually

UNIQUE = {'unique': {'by': ['item']}, 'may_differ': ['memo']}
QUEUE = {'lock': {'on': ['case'], 'held': 'queue', 'scope': 'global'}}
OUTBOX, APPROVAL = {'dispatch': 'outbox'}, {'approval': {'when': 'always'}}
PROBE = {'probe': {'get': '/found/{case}?item={item}', 'found': {'status': 200}, 'absent': {'status': 404},
                   'settle': '1ms', 'every': '100ms'}}
LOOKUP = {'lookup': {key: PROBE['probe'][key] for key in ('get', 'found', 'absent')}}
BUDGET = {'budget': {'of': 'case', 'amount': 'amount'}}
FIELDS = {'item': {'type': 'string', 'required': True}, 'memo': {'type': 'string'},
          'currency': {'type': 'string', 'required': True},
          'amount': {'type': 'money', 'currency': 'currency', 'unit': 'minor', 'required': True}}
RULES = {'approved': APPROVAL, 'outbox': OUTBOX, 'queue': QUEUE, 'queued_outbox': QUEUE | OUTBOX | PROBE,
         'refund': BUDGET | PROBE, 'approved_refund': BUDGET | APPROVAL, 'queued_refund': BUDGET | QUEUE | OUTBOX,
         'looked_up': QUEUE | LOOKUP, 'looked_up_outbox': QUEUE | OUTBOX | LOOKUP,
         'payment': {'opens_budget': {'id': 'response/id', 'amount': 'amount'}}}
ACTIONS = {kind + name: {'route': f'POST /{kind}{name}/{{case}}', 'fields': FIELDS, **rules, **more}
           for name, rules in RULES.items() for kind, more in (('', UNIQUE), ('keyed_', {}))
           if more or 'lookup' not in rules}
DECLINE, UNAUTHORIZED = answer(402, body=b'declined', works=False), answer(401, works=False)
both_keys = pytest.mark.parametrize('kind', ['', 'keyed_'], ids=['business-key', 'idempotency-key'])


def file(upstream, **settings):
    return config({'url': upstream.url, 'pause': False, **settings}, version=2, actions=ACTIONS, undeclared='deny',
                  client_mode='native', outbox={'first_pause': '100ms', 'max_pause': '200ms', 'attempts': 1000})


@pytest.fixture(scope='module')
def config_of_file(upstream):
    return json.dumps(file(upstream))


class Case:
    """The writes of one action, with a lock and a budget of their own. An item is also its idempotency key."""

    def __init__(self, gate, upstream, number, pool):
        self.gate, self.upstream, self.number, self.pool = gate, upstream, number, pool
        self.key, self.path = gate.key('shop', 'bot')['key'], None

    def plan(self, action, *responses):
        self.path = f'/{action}/{self.number}'
        self.upstream.plan(self.path, *responses)

    def pay(self):
        self.plan('payment', said({'id': str(self.number)}))
        assert self.send('paid').state == 'completed'

    def headers(self, token='old'):
        return [('Counterfoil-Key', self.key), ('Authorization', f'Bearer {token}')]

    def send(self, item='A', wait=0, token='old', **fields):
        return self.gate.post(self.path, f'{self.number}-{item}',
                              json={'item': item, 'amount': 49, 'currency': 'EUR', **fields},
                              headers=[*self.headers(token), ('Prefer', f'wait={wait}')])

    def begin(self, count=1, **options):
        """Starts requests, and returns once they wait."""
        self.gate.wait_gauge('waiters', 0)
        waiting = [self.pool.submit(self.send, wait=30, **options) for _ in range(count)]
        self.gate.wait_gauge('waiters', count)
        return waiting

    def hold(self, item, then=None):
        """Leaves a write in flight."""
        self.upstream.plan(self.path, held(hold := Hold(), then))
        self.pool.submit(self.send, item)
        hold.wait_entered()
        return hold

    def approve(self, response):
        assert Person(self.gate).approve(response.operation).status == 200

    def operate(self, verb, response, *options):
        return op(self.gate, verb, response.operation, *options, '--why', 'checked')

    def wait(self, response, **expected):
        target = f'/api/operations/{response.operation}'
        eventually(lambda: expected.items() <= self.gate.operator(target).json().items())

    def is_listed(self, response):
        return response.operation.encode() in self.gate.operator('/api/operations?needs_operator=true').body

    def probe(self, status):
        self.upstream.always(f'/found/{self.number}', answer(status, works=False))

    def reject_old_token(self):
        """Returns the list to which the upstream adds each item that it executes."""
        done = []

        def act(exchange):
            is_valid = exchange.request.get('Authorization') != 'Bearer old'
            done.extend([exchange.request.json()['item']] * is_valid)
            exchange.answer(201 if is_valid else 401, body=b'{}')

        act.works = act.at_head = False
        self.upstream.always(self.path, act)
        return done

    @property
    def sent(self):
        return [request.json()['item'] for request in self.upstream.seen(self.path)]


@pytest.fixture
def pool():
    with concurrent.futures.ThreadPoolExecutor(8) as executor:
        yield executor


@pytest.fixture
def case(gate, upstream, number, pool):
    return Case(gate, upstream, number, pool)


def fail_unseen(case):
    case.plan('approved', DECLINE)
    case.approve(first := case.send())
    case.wait(first, state='failed')
    return first


def test_all_waiting_retries_get_the_failure(case):
    case.plan('approved', DECLINE)
    first, waiting = case.send(), case.begin(3)
    case.approve(first)
    assert [(each.result().status, each.result().body) for each in waiting] == [(402, b'declined')] * 3
    assert (case.send().slug, case.sent) == ('approval-pending', ['A'])


@pytest.mark.parametrize('action', ['queue', 'queued_outbox'])
def test_next_retry_gets_the_failure_once(case, action):
    case.plan(action)
    hold = case.hold('X')
    case.plan(action, DECLINE)
    first = case.send()
    hold.release()
    case.wait(first, state='failed')
    assert (case.send().status, case.sent) == (402, ['X', 'A'])
    assert (case.send(wait=30).status, case.sent) == (201, ['X', 'A', 'A'])


def test_failure_that_its_sender_got_is_not_repeated(case):
    case.plan('outbox', DECLINE)
    assert [case.send(wait=30).status for _ in range(2)] == [402, 201]


def test_client_that_left_has_not_had_the_failure(case):
    case.plan('approved', DECLINE)
    first = case.send()
    with case.gate.connect() as connection:
        connection.send_request('POST', case.path, [*case.headers(), ('Prefer', 'wait=30'), (
            'Content-Type', 'application/json')], b'{"item": "A", "amount": 49, "currency": "EUR"}')
        case.gate.wait_gauge('waiters', 1)
    case.approve(first)
    case.wait(first, state='failed')
    case.gate.wait_gauge('waiters', 0)
    assert case.send().status == 402


@pytest.mark.every_case
@pytest.mark.parametrize('other', [{'amount': 50}, {'token': 'new'}], ids=['amount', 'caller'])
def test_other_request_does_not_get_the_failure(case, other):
    first = fail_unseen(case)
    second = case.send(**other)
    assert second.slug == 'approval-pending' and second.operation != first.operation


@pytest.mark.every_case
@pytest.mark.parametrize('query, status', [('/{id}', 503), ('?token={number}-A', 503), ('?state=failed', 402)])
def test_status_query_for_the_write_gives_the_failure(case, query, status):
    query = query.format(id=fail_unseen(case).operation, number=case.number)
    assert b'"failed"' in case.gate.get('/.counterfoil/operations' + query, headers=case.headers()).body
    assert case.send().status == status


def test_failure_is_found_by_the_key_that_it_went_to(case, token):
    first = fail_unseen(case)
    retry = case.gate.post(case.path, token, json=case.upstream.last(case.path).json(), headers=case.headers())
    found = case.gate.get(f'/.counterfoil/operations?token={token}', headers=case.headers()).json()['operations']
    assert (retry.status, [each['id'] for each in found]) == (402, [first.operation])


@pytest.mark.skipif(ON_POSTGRES, reason='PostgreSQL has its own clock')
def test_failure_is_kept_for_an_hour_and_across_a_crash(start_gate, upstream, number, pool, clock):
    gate = start_gate(config=file(upstream), env=clock.env)
    early, late = Case(gate, upstream, number, pool), Case(gate, upstream, f'{number}-late', pool)
    fail_unseen(early)
    fail_unseen(late)
    gate.kill9()
    gate.start()
    clock.advance(3000)
    assert early.send().status == 402
    clock.advance(601)
    assert late.send().slug == 'approval-pending'


@pytest.mark.every_case
@pytest.mark.parametrize('options, problem, later', [((), 'operation-cancelled', 201),
                                                     (('--no-retry',), 'write-blocked', 403)])
def test_waiting_retry_does_not_undo_a_cancellation(case, options, problem, later):
    case.plan('queue')
    hold = case.hold('X')
    first, [retry] = case.send(), case.begin()
    assert case.operate('cancel', first, *options).returncode == 0
    assert (retry.result().status, retry.result().slug) == (403, problem)
    hold.release()
    assert (case.send('B', wait=30).status, case.sent) == (201, ['X', 'B'])
    assert case.send().status == later


@both_keys
@pytest.mark.parametrize('cause', [401, 429, 'probe', 'operator'])
def test_unsent_refund_returns_its_budget(case, kind, cause):
    case.pay()
    case.probe(404 if cause == 'probe' else 500)
    case.plan(kind + 'refund', answer(cause, works=False) if isinstance(cause, int) else drop(works=False))
    first = case.send()
    if cause == 'operator':
        assert case.send('B').slug == 'budget-exceeded'
        case.operate('resolve', first, '--did-not')
    case.wait(first, state='queued')
    assert [case.send('B', amount=40).status, case.send().slug] == [201, 'budget-exceeded']
    assert case.operate('cancel', first).returncode == 0
    assert [case.send('C', amount=10).slug, case.send('D', amount=9).status] == ['budget-exceeded', 201]
    assert case.upstream.effects(case.path) == 2


@both_keys
def test_retry_reserves_the_budget_once(case, kind):
    case.pay()
    case.plan(kind + 'refund', UNAUTHORIZED, UNAUTHORIZED)
    assert [case.send(amount=40).status for _ in range(4)] == [401, 401, 201, 201]
    assert [case.send('B', amount=10).slug, case.send('C', amount=9).status] == ['budget-exceeded', 201]


@both_keys
@pytest.mark.parametrize('action', ['queue', 'queued_outbox'])
def test_expired_token_blocks_no_other_write(case, kind, action):
    case.plan(kind + action)
    done = case.reject_old_token()
    first = case.send(wait=30)
    assert (first.status, case.is_listed(first)) == (401, False)
    assert [case.send('B', wait=30, token='other').status, case.send(wait=30).status] == [201, 401]
    assert [case.send(wait=30, token='new').status for _ in range(2)] == [201, 201]
    assert (done, case.sent) == (['B', 'A'], ['A', 'B', 'A', 'A'])


@both_keys
def test_retry_joins_the_back_of_the_queue(case, kind):
    case.plan(kind + 'queue', UNAUTHORIZED, UNAUTHORIZED)
    assert [case.send(item).status for item in 'AB'] == [401, 401]
    hold = case.hold('X')
    queued = [case.send(item) for item in 'CBDAE']
    hold.release()
    case.wait(queued[-1], state='completed')
    assert case.sent == list('ABXCBDAE')


def test_retry_gets_the_401_before_it_joins_a_long_queue(case):
    case.plan('queue')
    first_hold = case.hold('X')
    case.plan('queue', UNAUTHORIZED, held(hold := Hold()))
    first, _ = case.send(), case.send('Y')
    first_hold.release()
    hold.wait_entered()
    assert [case.send().status, case.send().slug] == [401, 'operation-queued']
    hold.release()
    case.wait(first, state='completed')
    assert case.sent == list('XAYA')


@pytest.mark.parametrize('action', ['looked_up', 'looked_up_outbox'])
def test_401_of_a_lookup_counts_as_that_of_its_write(case, action):
    case.plan(action)
    case.probe(401)
    assert case.send(wait=30).status == 401
    case.probe(404)
    assert [case.send(item, wait=30, token='new').status for item in 'BA'] == [201, 201]
    assert case.sent == ['B', 'A']


def test_replaced_write_does_not_advise_a_new_key(case):
    case.plan('keyed_outbox', UNAUTHORIZED)
    first = case.send(wait=30)
    assert case.send(wait=30, token='new').status == 201
    status = case.gate.get(f'/.counterfoil/operations/{first.operation}', headers=case.headers()).json()
    assert (status['state'], status['retry']['advice']) == ('cancelled', 'same_key')


def test_sdk_is_told_to_retry_for_the_approval(start_gate, upstream, number, pool):
    case = Case(start_gate(config=file(upstream) | {'client_mode': 'transparent'}), upstream, number, pool)
    case.plan('approved')
    assert case.send().get('Stripe-Should-Retry') == 'true'


def reject_approved(case):
    case.pay()
    case.plan('approved_refund', UNAUTHORIZED)
    case.approve(first := case.send(memo='shown'))
    case.wait(first, state='queued', dispatched=False)
    return first


def test_approval_passes_to_the_same_request_with_a_renewed_token(start_gate, upstream, number, pool):
    case = Case(start_gate(config=file(upstream, same_user=True)), upstream, number, pool)
    first = reject_approved(case)
    retry = case.send(memo='hidden', token='new', wait=30)
    assert (retry.status, retry.operation, case.send('B').slug) == (201, first.operation, 'budget-exceeded')
    sent = upstream.last(case.path)
    assert (sent.json()['memo'], sent.get('Authorization')) == ('shown', 'Bearer new')


@pytest.mark.every_case
@pytest.mark.parametrize('other', [{'amount': 48}, {'token': 'new'}, {'item': 'B'}], ids=['amount', 'caller', 'item'])
def test_other_request_needs_its_own_approval(case, other):
    reject_approved(case)
    assert (case.send(memo='shown', **other).slug, case.sent) == ('approval-pending', ['A'])


def test_acknowledged_write_keeps_its_retries_and_budget(case):
    case.pay()
    case.plan('keyed_queued_refund')
    case.reject_old_token()
    assert (first := case.send()).status == 202
    case.upstream.wait_seen(case.path, 2)
    eventually(lambda: case.is_listed(first))
    assert case.send('B', token='other').slug == 'budget-exceeded'
    case.upstream.always(case.path, answer())
    case.wait(first, state='completed')
    assert (case.upstream.effects(case.path), case.is_listed(first)) == (1, False)


def test_202_after_a_wait_is_an_acknowledgement(case):
    case.plan('keyed_approved', UNAUTHORIZED)
    assert (first := case.send(wait=1)).status == 202
    case.approve(first)
    case.wait(first, state='completed')


@pytest.mark.every_case
@pytest.mark.parametrize('verb, amount, state', [('send', 9, 'completed'), ('cancel', 9, 'cancelled'),
                                                 ('send', 10, 'queued')])
def test_passed_write_waits_for_an_operator(case, verb, amount, state):
    case.pay()
    case.plan('keyed_queued_refund')
    case.reject_old_token()
    first = case.send(amount=39)
    assert case.send('B', wait=30, token='other', amount=1).status == 201
    case.upstream.always(case.path, answer())
    case.wait(first, state='queued', dispatched=False)
    assert case.send('C', wait=30, amount=amount).status == 201 and case.sent[-2:] == ['B', 'C']
    assert f'counterfoil op {verb} {first.operation}' in op(case.gate, 'list', '--needs-operator').stderr
    assert ('remains' in case.operate(verb, first).stderr) == (state == 'queued')
    case.wait(first, state=state)
    assert (case.sent[-1], case.is_listed(first)) == ('A' if state == 'completed' else 'C', state == 'queued')


def test_operator_cannot_send_past_an_approval(case):
    case.plan('approved')
    refused = case.operate('send', case.send())
    assert (refused.returncode, 'awaiting_approval' in refused.stderr, case.sent) == (1, True, [])


def release_unknown(case, kind):
    case.probe(500)
    case.plan(kind + 'queued_outbox', drop(works=False))
    case.wait(first := case.send(), state='unknown')
    case.operate('release', first)
    assert case.send('B', wait=30).status == 201
    return first


@both_keys
def test_released_write_awaits_its_retry(case, kind):
    first = release_unknown(case, kind)
    case.probe(404)
    case.wait(first, state='queued', dispatched=False)
    assert (case.sent, case.is_listed(first)) == (['A', 'B'], True)
    assert (case.send(wait=30).status, case.sent, case.is_listed(first)) == (201, ['A', 'B', 'A'], False)


def test_operators_verdict_sends_a_released_write(case):
    case.operate('resolve', first := release_unknown(case, ''), '--did-not')
    case.wait(first, state='completed')
    assert case.sent == ['A', 'B', 'A']
