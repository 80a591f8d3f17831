"""With the tutorials' settings for production, each write executes once and its client learns the true result."""
import pytest

from gateways import cli
from harness.upstream import drop
from harness.waiting import eventually
from tutorial import Tutorial, refusal, with_curl, with_urllib3

LARGE = 250000  # needs approval
RATE_LIMIT = refusal(429, error='slow down')
EXPIRED = (401, {'error': 'expired'})
# curl sleeps for ten seconds after each pending approval.
only_urllib3 = pytest.mark.parametrize('tutorial', [with_urllib3], indirect=True)


@pytest.fixture(params=[with_curl, with_urllib3])
def tutorial(request, cluster, upstream):
    with Tutorial(cluster, upstream, request.param) as tutorial:
        yield tutorial


@pytest.fixture
def payments(tutorial):
    tutorial.api.sandbox.honour_keys()
    return tutorial.start('payments', 'billing')


@pytest.fixture
def tickets(tutorial):
    return tutorial.start('tickets', 'on-call')


@pytest.fixture
def deployments(tutorial):
    return tutorial.start('deployments', 'shop')


def payment(invoice=1, amount=4900):
    return 'payments', {'invoice_id': f'INV-{invoice}', 'amount': amount, 'currency': 'USD'}


def refund(key, amount=4900):
    return 'refunds', {'payment_id': 'pay_1', 'amount': amount, 'currency': 'USD'}, key


def ticket(alert=1, title='Valve sticks'):
    return 'tickets', {'project': 'apollo', 'title': title, 'source_event_id': f'alert-{alert}'}


def deployment(run, duration_ms=50):
    return 'deployments', {'environment': 'staging', 'service': 'shop', 'artifact': 'sha256:' + str(run) * 64,
                           'async': True, 'duration_ms': duration_ms}, f'run-{run}'


def rollback(key):
    return 'rollbacks', {'environment': 'staging', 'service': 'shop', 'to': 'dep_1'}, key


def created(result):
    assert result.status in (200, 201, 202), result
    return result.body['id']


def problem(result):
    return result.status, result.body['type'].rpartition(':')[2]


def test_agents_share_payments(payments):
    # Each has its own idempotency keys, so the API's deduplication cannot hide a second write.
    amount = {'amount': 4900, 'currency': 'USD'}
    for request, expected in [(payment(), 'pay_1'), (('payment_intents', {**amount, 'order_id': '7'}), 'pi_1'),
                              (('payment_intents/pi_1/capture', amount), 'pay_2')]:
        payments.api.faults += [RATE_LIMIT, payments.api.lose_response]
        clients = [payments.begin(*request, f'{agent}-{expected}', agent) for agent in ('bot', 'month-end')]
        assert [created(result()) for result in clients] == [expected] * 2
    payments.check(payments=2, payment_intents=1)


def test_client_learns_that_its_approved_payment_was_declined(payments):
    # Its retry asks for no second approval. The next request does, and pays.
    payments.api.faults.append(refusal(200, status='failed'))
    result = payments.begin(*payment(amount=LARGE), 'pay-1')
    payments.approve_slowly()
    assert result() == (200, {'status': 'failed'}) and payments.api.writes() == 1
    payments.check()

    payments.api.faults += [RATE_LIMIT, payments.api.lose_response]
    payments.client = with_urllib3
    result = payments.begin(*payment(amount=LARGE), 'pay-1')
    payments.approve_slowly()
    assert created(result()) == 'pay_1'
    payments.check(payments=1)


@only_urllib3
def test_approved_writes_outlast_an_expired_credential(payments):
    # The payment needs no second approval. A denied or declined refund leaves its budget whole.
    payments.api.tokens.remove('valid-token')
    result = payments.begin(*payment(amount=LARGE))
    payments.approve_slowly()
    payments.api.upstream.wait_seen('/v1/payments')
    payments.store_credential('renewed-token')
    assert created(result()) == 'pay_1'

    result = payments.begin(*refund('a', LARGE))
    payments.approver.deny(payments.wait_told_to_retry('awaiting_approval'))
    assert problem(result()) == (403, 'approval-denied')
    payments.api.faults.append(refusal(402, error='no funds'))
    result = payments.begin(*refund('b', LARGE))
    payments.approve_slowly()
    assert result() == (402, {'error': 'no funds'})
    payments.check(payments=1)


def test_only_executed_refunds_spend_the_budget(payments):
    # Three clients give up on a full refund. A fourth gets it, so the first one's late retry no longer fits.
    payments.send(*payment())
    payments.api.faults += [RATE_LIMIT, RATE_LIMIT, refusal(402, error='no funds')]
    assert payments.send(*refund('a'), retries=1).status == 429
    assert payments.send(*refund('b')).status == 402
    payments.api.tokens.remove('valid-token')
    assert payments.send(*refund('c')) == EXPIRED
    payments.check(payments=1)

    payments.store_credential('renewed-token')
    payments.api.faults.append(payments.api.lose_response)
    assert created(payments.send(*refund('d'), agent='support')) == created(payments.send(*refund('d'))) == 'ref_1'
    assert problem(payments.send(*refund('a'))) == (422, 'budget-exceeded')
    payments.check(payments=1, refunds=1)


def test_agents_share_tickets(tickets):
    # The tracker does not deduplicate. It refuses, loses a request and loses a response.
    tickets.api.faults.append(refusal(422, error='bad title'))
    assert tickets.send(*ticket(title='?')) == (422, {'error': 'bad title'})
    tickets.api.faults += [RATE_LIMIT, drop(), tickets.api.lose_response]
    clients = [tickets.begin(*ticket(title=f'Seen by {agent}'), agent=agent) for agent in ('bot', 'triage', 'night')]
    assert [created(result()) for result in clients] == ['tkt_1'] * 3

    tickets.api.tokens.remove('valid-token')
    assert tickets.send(*ticket(2), retries=0).status == 503
    result = tickets.begin(*ticket(2))
    tickets.store_credential('renewed-token')
    assert created(result()) == 'tkt_2'
    tickets.check(tickets=2)


def test_expired_token_blocks_no_other_pipeline(deployments):
    # Its own retry with a new token deploys too.
    deployments.key('other', account='platform')
    assert deployments.send(*deployment(1), token='expired-token') == EXPIRED
    deployments.check()
    assert created(deployments.send(*deployment(2), agent='other')) == 'dep_1'
    deployments.api.faults += [RATE_LIMIT, deployments.api.lose_response]
    assert created(deployments.send(*deployment(1))) == 'dep_2'
    assert created(deployments.send(*deployment(1), token='renewed-token')) == 'dep_2'
    deployments.check(deployments=2)


def test_client_learns_of_its_expired_token_in_a_long_queue(deployments):
    # Its first request has ended by its turn, and the next job then keeps the lock.
    deployments.send(*deployment(1, duration_ms=600000))
    expired = deployments.begin(*deployment(2), token='expired-token')
    deployments.wait_told_to_retry('queued')
    last = deployments.begin(*deployment(3, duration_ms=600000))
    eventually(lambda: deployments.listed('locks')[0]['waiting'] == 2)
    deployments.api.sandbox.request('POST', '/v1/deployments/dep_1/succeed', b'')
    assert (expired(), created(last())) == (EXPIRED, 'dep_2')
    deployments.api.sandbox.request('POST', '/v1/deployments/dep_2/succeed', b'')
    deployments.check(deployments=2)


def test_queued_deployments_get_their_own_results(deployments):
    # They wait for a job whose response was lost, and which fails. One is cancelled, one rejected and one deployed.
    deployments.api.faults += [deployments.api.lose_response, refusal(422, error='no such image')]
    assert deployments.send(*deployment(1, duration_ms=600000)).body['status'] == 'running'
    cancelled = deployments.begin(*deployment(2))
    cli(deployments.first, 'op', 'cancel', deployments.wait_told_to_retry('queued'), '--no-retry', '--why', 'bad')
    rejected = deployments.begin(*deployment(3))
    deployments.wait_told_to_retry('queued')
    last = deployments.begin(*deployment(4))
    assert deployments.api.writes() == 1
    deployments.api.sandbox.request('POST', '/v1/deployments/dep_1/fail', b'')
    assert (cancelled().status, rejected(), created(last())) == (403, (422, {'error': 'no such image'}), 'dep_2')
    deployments.check(deployments=2)


@only_urllib3
def test_rollback_outlasts_its_token(deployments):
    # The token expires during the review. A renewed one needs no second approval.
    deployments.send(*deployment(1))
    result = deployments.begin(*rollback('undo'))
    assert created(deployments.send(*deployment(2))) == 'dep_2'
    deployments.wait_for_locks()
    deployments.api.tokens.remove('valid-token')
    deployments.approve_slowly()
    assert result() == EXPIRED
    deployments.check(deployments=2)
    deployments.api.faults.append(deployments.api.lose_response)
    assert created(deployments.send(*rollback('undo'), token='renewed-token')) == 'rbk_1'
    deployments.check(deployments=2, rollbacks=1)


@pytest.mark.parametrize('tutorial, executes', [(with_curl, True), (with_urllib3, False)], indirect=['tutorial'])
@pytest.mark.parametrize('name, write', [('payments', payment), ('tickets', ticket), ('deployments', deployment)])
def test_other_gateway_finishes_a_killed_gateways_write(request, tutorial, name, write, executes):
    # The next write is not blocked.
    request.getfixturevalue(name)
    with tutorial.killing_the_sender(executes):
        result = tutorial.begin(*write(1))
    assert created(result()) != created(tutorial.send(*write(2)))
    tutorial.check(**{name: 2})
