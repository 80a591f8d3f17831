"""A stored request is sent with its caller's newest credential, and is otherwise unchanged."""
import pytest

from harness.people import Person
from harness.rules import needed, ruled
from harness.upstream import answer

pytestmark = pytest.mark.idempotency_keys


@pytest.fixture(scope='module')
def config_of_file(upstream):
    action = {'route': 'POST /v1/{name}', 'summary': 'Pay', 'fields': {'to': needed()}, 'approval': {'when': 'always'}}
    service = {'url': upstream.url, 'same_user': True}
    return ruled(service, {'payments.create': action}, accounts={'from': 'key'},
                 outbox={'first_pause': '1m', 'max_pause': '1m'},
                 tokens={'ignore_headers': ['X-Board-Key']})


@pytest.fixture
def key(gate):
    return gate.key('shop', 'payer')['key']


def headers(key, credential):
    return {'Counterfoil-Key': key, 'Authorization': f'Bearer {credential}', 'X-Board-Key': credential}


def pay(gate, path, token, key, credential, to='a', **more):
    return gate.post(path, token, headers=headers(key, credential) | more, json={'to': to})


@pytest.mark.parametrize('how, sent', [
    ('retry', 'new'), ('poll', 'new'), ('poll by another agent', 'old'), ('altered retry', 'old')])
def test_an_approved_write_uses_the_newest_credential(gate, upstream, path, token, key, how, sent):
    operation = pay(gate, path, token, key, 'old').operation
    if 'retry' in how:
        pay(gate, path, token, key, 'new', 'a' if how == 'retry' else 'b')
    else:
        poller = key if how == 'poll' else gate.key('shop', 'onlooker')['key']
        assert gate.get(f'/.counterfoil/operations/{operation}', headers=headers(poller, 'new')).status == 200
    assert Person(gate).approve(operation).status == 200
    upstream.wait_seen(path)  # a poll would renew the credential
    gate.wait_state(operation, 'completed', headers=headers(key, 'new'))
    [seen] = upstream.seen(path)
    assert seen.all('Authorization') == [f'Bearer {sent}']
    assert (seen.get('X-Board-Key'), seen.get('Counterfoil-Key')) == ('old', None)


def test_a_renewed_credential_ends_the_backoff(gate, upstream, path, token, key):
    upstream.plan(path, answer(401, works=False))
    operation = pay(gate, path, token, key, 'old').operation
    Person(gate).approve(operation)
    upstream.wait_seen(path)
    gate.wait_state(operation, 'queued', headers=headers(key, 'old'))
    # The write awaits this retry, which sends it again.
    upstream.plan(path, answer(401, works=False))
    assert pay(gate, path, token, key, 'old', Prefer='wait=20').status == 401
    assert pay(gate, path, token, key, 'new').status in (201, 202, 409)
    gate.wait_state(operation, 'completed', headers=headers(key, 'new'))
    assert upstream.last(path).get('Authorization') == 'Bearer new' and upstream.effects(path) == 1


def test_only_a_renewed_credential_ends_the_backoff_after_a_403(gate, upstream, path, token, key):
    upstream.plan(path, answer(403, [('Retry-After', '60')], works=False))
    operation = pay(gate, path, token, key, 'old').operation
    Person(gate).approve(operation)
    upstream.wait_seen(path)
    gate.wait_state(operation, 'queued', headers=headers(key, 'old'))
    for credential in 'old', 'new':
        pay(gate, path, token, key, credential)
    gate.wait_state(operation, 'completed', headers=headers(key, 'new'))
    assert [seen.get('Authorization') for seen in upstream.seen(path)] == ['Bearer old', 'Bearer new']


@pytest.mark.parametrize('status', [401, 429])
def test_another_account_replaces_an_approved_write_only_after_401(start_gate, upstream, path, status):
    # With the default accounts, a new token is a new account, which needs its own approval.
    def send(credential):
        return gate.post(path, '7f1c9a52-3b0e-4d68-9a41-5c2e8d7b6f03', account=credential, json={'to': 'a'})
    action = {'route': 'POST /v1/{name}', 'approval': {'when': 'always'}}
    gate = start_gate(upstream, ruled(upstream, {'pay': action}, outbox={'first_pause': '1m', 'max_pause': '1m'}))
    upstream.plan(path, answer(status, works=False))
    approver, first = Person(gate), send('Bearer old').operation
    approver.approve(first)
    upstream.wait_seen(path)
    gate.wait_state(first, 'queued', account='Bearer old')
    retry = send('Bearer new')
    assert (retry.status, upstream.effects(path)) == (202 if status == 401 else 409, 0)
    if status == 401:
        gate.wait_state(first, 'cancelled', account='Bearer old')
        approver.approve(retry.operation)
        gate.wait_state(retry.operation, 'completed', account='Bearer new')
        assert send('Bearer new').status == 201 and upstream.effects(path) == 1
