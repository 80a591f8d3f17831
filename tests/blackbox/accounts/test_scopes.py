"""Tenant headers never share a response; global rules span accounts without revealing them."""
import pytest

from harness.gate import config
from harness.people import Person
from harness.rules import at_once, needed, resolve, ruled
from harness.upstream import answer, drop

pytestmark = pytest.mark.idempotency_keys

ALICE, BOB = 'Bearer secret-of-alice', 'Bearer secret-of-bob'


def settings(upstream, key_scope='global', scope='global'):
    rules = {'own': {'unique': {'by': ['n', 'name'], 'scope': 'account'}},
             'unique': {'unique': {'by': ['n', 'name'], 'scope': key_scope}},
             'lock': {'lock': {'on': ['n'], 'scope': scope}},
             'queue': {'lock': {'on': ['n'], 'scope': scope, 'held': 'queue'}}}
    actions = {f'{name}.create': {'route': f'POST /{name}/{{n}}', 'fields': {'name': needed()}, **rule}
               for name, rule in rules.items()}
    return ruled(upstream, actions, accounts={'tenant_headers': ['X-Book']})


@pytest.fixture(scope='module')
def config_of_file(upstream):
    return settings(upstream)


def write(gate, path, key, account, **options):
    return gate.post(path, f'key-{path}-{key}', account=account, json={'name': 'a'}, **options)


def assert_taken(response):
    assert_rejected(response, 'other-caller', (403,))


def assert_rejected(response, slug, statuses=(409, 423)):
    assert (response.status in statuses, response.slug) == (True, slug), response
    assert response.operation is None and b'op_' not in response.body


@pytest.mark.parametrize('header', ['Stripe-Account', 'X-Book', 'X-Account-Token', 'X-Amz-Target'])
def test_a_key_never_replays_across_tenants(gate, upstream, path, header):
    # tests/vectors/word-lists.json has more cases.
    assert write(gate, path, 1, ALICE, headers={header: 'A'}).outcome == 'created'
    slug = 'key-reused' if header == 'X-Book' else 'headers-changed'
    for headers in ({header: 'B'}, {}, [(header, 'A'), (header, 'B')]):
        assert write(gate, path, 1, ALICE, headers=headers).slug == slug
    assert write(gate, path, 1, ALICE, headers={header.lower(): 'A', 'User-Agent': 'new'}).outcome == 'replayed'
    assert upstream.effects(path) == 1


def test_a_similar_header_may_change_between_retries(gate, upstream, path):
    # tests/vectors/word-lists.json has more cases.
    header = 'X-Bookstore-Request-Id'
    assert [write(gate, path, 1, ALICE, headers={header: n}).outcome for n in '12'] == ['created', 'replayed']
    assert upstream.effects(path) == 1


@pytest.mark.parametrize('header', ['X-MyCompany-Token', 'X-Identity', 'X-Transaction'])
def test_another_header_is_compared_but_selects_no_tenant(gate, upstream, path, header):
    assert write(gate, path, 1, ALICE, headers={header: '1'}).outcome == 'created'
    assert write(gate, path, 1, ALICE, headers={header: '2'}).slug == 'headers-changed'
    assert upstream.effects(path) == 1


@pytest.mark.parametrize('accounts', [
    {'credential_headers': ['X-Account']},
    {'from': 'header', 'header': {'account': 'X-Account', 'trusted': ['127.0.0.1']}}])
def test_approvers_see_the_tenant_but_no_credential(start_gate, upstream, path, accounts):
    actions = {'pay': {'route': f'POST {path}', 'approval': {'when': 'always'}}}
    gate = start_gate(upstream, ruled(upstream, actions, accounts=accounts))
    names = ['Stripe-Account', 'X-Account', 'X-User-Password', 'X-Org-ApiKey', 'X-Account-Token',
             'X-User-Pwd', 'X-Account-PAT', 'X-Ms-Copy-Source']
    operation = write(gate, path, 1, None, headers=dict.fromkeys(names, 'A')).operation
    assert Person(gate).see(operation)['sent']['headers'] == {'Stripe-Account': 'A'}


def test_the_credential_check_gets_the_tenant_but_not_the_operation(start_gate, upstream, path):
    gate = start_gate(upstream, config(upstream, auth={'check': {'get': f'{path}/me'}}))
    headers = {'Stripe-Account': 'A', 'X-Amz-Target': 'AmazonSQS.PurgeQueue'}
    assert [write(gate, path, 1, ALICE, headers=headers).outcome for _ in range(2)] == ['created', 'replayed']
    [check] = upstream.seen(f'{path}/me')
    assert (check.get('Stripe-Account'), check.get('X-Amz-Target')) == ('A', None)


def test_an_unsent_operation_keeps_its_tenant(gate, upstream, path):
    upstream.plan(path, answer(429, works=False))
    write(gate, path, 1, ALICE, headers={'Stripe-Account': 'A'})
    assert write(gate, path, 1, ALICE, headers={'Stripe-Account': 'B'}).slug == 'headers-changed'
    assert upstream.effects(path) == 0


def test_a_business_key_never_replays_across_tenants(gate, upstream, number):
    path = f'/own/{number}'
    write(gate, path, 1, ALICE, headers={'Stripe-Account': 'A'})
    other = write(gate, path, 2, ALICE, headers={'Stripe-Account': 'B'})
    assert (other.status, other.slug) == (422, 'request-differs')
    assert write(gate, path, 3, ALICE, headers={'Stripe-Account': 'A'}).outcome == 'reused'
    assert upstream.effects(path) == 1


def test_a_global_business_key_has_one_effect(gate, upstream, number):
    path = f'/unique/{number}'
    responses = at_once(8, lambda n: write(gate, path, n, f'{ALICE}-{n}'))
    [winner] = [n for n, each in enumerate(responses) if each.status == 201]
    for each in responses[:winner] + responses[winner + 1:]:
        assert_taken(each)
    assert write(gate, path, 'again', f'{ALICE}-{winner}').outcome == 'reused'
    assert upstream.effects(path) == 1


def test_a_rejected_credential_does_not_keep_a_global_business_key(gate, upstream, number):
    path = f'/unique/{number}'
    upstream.plan(path, answer(401, works=False))
    assert write(gate, path, 1, ALICE).status == 401
    assert write(gate, path, 1, BOB).outcome == 'created'
    retry = write(gate, path, 1, ALICE)
    assert_taken(retry)
    assert upstream.effects(path) == 1


def test_a_global_lock_has_one_holder(gate, upstream, number):
    path, queue = f'/lock/{number}', f'/queue/{number}'
    upstream.plan(path, drop())
    holder = write(gate, path, 1, ALICE).operation
    assert_rejected(write(gate, path, 2, BOB), 'lock-held')
    assert holder.encode() in write(gate, path, 3, ALICE).body
    waiting = write(gate, queue, 4, BOB)
    assert waiting.state == 'queued' and holder not in str(gate.operation(waiting.operation, BOB))
    assert holder.encode() not in waiting.body and upstream.effects(queue) == 0
    resolve(gate, holder, 'happened')
    gate.wait_state(waiting.operation, 'completed', account=BOB)
    assert (upstream.effects(path), upstream.effects(queue)) == (1, 1)


def test_switching_to_global_keeps_what_the_account_holds(start_gate, upstream, number):
    gate = start_gate(upstream, settings(upstream, 'account', 'account'))
    unique, lock = f'/unique/{number}', f'/lock/{number}'
    upstream.plan(lock, drop())
    write(gate, unique, 1, ALICE)
    write(gate, lock, 1, ALICE)
    gate.kill9()
    gate.write_config(settings(upstream))
    # Only the lock's scope may change while the business key lives.
    assert gate.launch().wait_exit() == 1 and 'has lost a part of its key: scope: account' in gate.tail()
    gate.write_config(settings(upstream, key_scope='account'))
    gate.restart()
    assert write(gate, unique, 2, ALICE).outcome == 'reused'
    assert write(gate, lock, 2, ALICE).slug == 'lock-held'
    assert (upstream.effects(unique), upstream.effects(lock)) == (1, 1)
