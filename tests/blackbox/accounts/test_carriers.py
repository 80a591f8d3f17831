"""Credentials outside Authorization separate callers, and a changed credential never repeats a write."""
import base64
import json
import uuid

import pytest

from harness.gate import config
from harness.rules import at_once
from harness.upstream import answer, created, drop
from harness.waiting import eventually

pytestmark = pytest.mark.idempotency_keys

LIST = '/.counterfoil/operations'


def jwt(**claims):
    return 'Bearer e30.' + base64.urlsafe_b64encode(json.dumps(claims).encode()).decode().rstrip('=') + '.c2ln'


def basic(pair):
    return 'Basic ' + base64.b64encode(pair.encode()).decode()


def sigv4(key_id, day):
    return f'AWS4-HMAC-SHA256 Credential={key_id}/{day}/eu/sqs/aws4_request, SignedHeaders=host, Signature={day}'


def assert_blocked(response):
    assert (response.status, response.slug) == (409, 'credential-changed'), response
    assert response.operation is None and response.state is None and b'op_' not in response.body


def carrying(carrier, secret, target):
    """The arguments of a request for `target` with `secret` in a header, a cookie or a ?parameter."""
    if carrier.startswith('?'):
        return {'target': f'{target}{"&" if "?" in target else "?"}{carrier[1:]}={secret}'}
    return {'target': target, 'headers': {carrier: f'sid={secret}' if carrier == 'Cookie' else secret}}


@pytest.mark.every_case
@pytest.mark.parametrize('carrier', ['X-Api-Key', 'Cookie', '?token'])
def test_a_carrier_separates_callers(gate, upstream, path, token, carrier):
    # tests/vectors/word-lists.json has more cases.
    first = gate.post(token=token, **carrying(carrier, 'alice', path))
    assert gate.post(token=token, **carrying(carrier, 'alice', path)).outcome == 'replayed'
    assert_blocked(gate.post(token=token, **carrying(carrier, 'bob', path)))
    assert_blocked(gate.post(path, token))
    assert upstream.effects(path) == 1
    stored, by_key = f'{LIST}/{first.operation}/response', f'{LIST}?token={token}'
    assert gate.get(**carrying(carrier, 'alice', stored)).body == first.body
    assert len(gate.get(**carrying(carrier, 'alice', by_key)).json()['operations']) == 1
    assert gate.get(**carrying(carrier, 'bob', by_key)).json()['operations'] == []
    assert gate.get(**carrying(carrier, 'bob', stored)).status == gate.get(stored).status == 404
    assert gate.post(token=token, json={'n': 2}, **carrying(carrier, 'bob', path)).outcome == 'created'


@pytest.mark.parametrize('header', ['X-Cache-Key', 'Proxy-Authorization'])
def test_a_data_header_does_not_change_the_account(gate, upstream, path, header):
    # tests/vectors/word-lists.json has more cases.
    token = str(uuid.uuid4())   # under another key, the header itself would be compared
    outcomes = [gate.post(path, token, headers={'X-Api-Key': 'alice', header: n}).outcome for n in '12']
    assert outcomes == ['created', 'replayed']
    assert upstream.effects(path) == 1


def test_order_and_tracking_cookies_do_not_change_the_account(gate, upstream, path, token):
    gate.post(path, token, headers={'Cookie': 'a=1; sid=2; _ga=3', 'X-CSRF-Token': '1'})
    assert gate.post(path, token, headers={'Cookie': 'sid=2; _ga=4; a=1', 'X-CSRF-Token': '2'}).outcome == 'replayed'
    assert upstream.effects(path) == 1


def test_a_data_parameter_does_not_change_the_account(gate, path, token):
    # tests/vectors/word-lists.json has more cases.
    first = gate.post(f'{path}?pageToken=1', token, headers={'X-Api-Key': 'alice', 'X-CSRFToken': '1'})
    assert gate.get(f'{LIST}/{first.operation}', headers={'X-Api-Key': 'alice'}).status == 200


@pytest.mark.parametrize('query, header', [
    ('X-Amz-Credential=AKID&X-Amz-Date={0}&X-Amz-Signature={0}', 'X-Try'),
    ('timestamp={0}&signature={0}', 'X-Try'), ('nonce={0}', 'X-Signature')])
def test_a_query_that_is_signed_again_is_blocked(gate, upstream, path, token, query, header):
    first, second = (gate.post(f'{path}?{query.format(n)}', token, headers={'X-Api-Key': 'a', header: n}) for n in '12')
    assert first.outcome == 'created'
    assert_blocked(second)
    assert upstream.effects(path) == 1


def test_renewed_secrets_are_not_taken_for_another_tenant(start_gate, upstream, path, token):
    gate = start_gate(upstream, config(upstream, accounts={'credential_headers': ['X-User']}))
    gate.post(path, token, headers={'X-User': jwt(sub='u', exp=1), 'X-Tenant-Token': '1'})
    assert_blocked(gate.post(path, token, headers={'X-User': jwt(sub='u', exp=2), 'X-Tenant-Token': '2'}))
    assert upstream.effects(path) == 1


def test_anonymous_callers_look_up_but_do_not_list(gate, path, token):
    first = gate.post(path, token, headers={'Counterfoil-Task': 'run'})
    for query in ('', '?token=', '?task=run', '?state=completed'):
        response = gate.get(LIST + query)
        assert response.status in (400, 401) and b'op_' not in response.body
    assert gate.get(LIST, headers={'Cookie': '_ga=1', 'X-Api-Key': ''}).status == 401
    assert [each['id'] for each in gate.get(f'{LIST}?token={token}').json()['operations']] == [first.operation]
    assert gate.operation(first.operation)['state'] == 'completed'


def test_named_carriers_keep_tenants_independent(start_gate, upstream, path, token):
    gate = start_gate(upstream, config(upstream, accounts={'credential_headers': ['X-Who']}))
    for shared in ({}, {'Authorization': 'Bearer shared-by-a-proxy'}):
        key = f'{token}-{len(shared)}'
        first = gate.post(path, key, headers={'X-Who': 'alice', 'Cookie': 'n=1', **shared})
        assert gate.post(path, key, headers={'X-Who': 'alice', 'Cookie': 'n=1', **shared}).outcome == 'replayed'
        changed = gate.post(path, key, headers={'X-Who': 'alice', 'Cookie': 'n=2', **shared})
        assert changed.slug == 'other-caller'
        assert gate.get(f'{LIST}/{first.operation}', headers={'X-Who': 'bob', **shared}).status == 404
    assert gate.post(path, f'{token}-0', headers={'X-Who': 'bob'}).outcome == 'created'
    assert upstream.effects(path) == 3


@pytest.mark.parametrize('result', [created, drop])
@pytest.mark.parametrize('old, new', [
    (jwt(iss='a', sub='u', exp=1), jwt(iss='a', sub='u', exp=2)),
    (sigv4('AKID', 20260101), sigv4('AKID', 20260102)),
    ('AWS AKID:b25l=', 'AWS AKID:dHdv='),
    ('HMAC-SHA256 Credential=id&Signature=1', 'HMAC-SHA256 Credential=id&Signature=2'),
    ('OAuth oauth_nonce="1", oauth_consumer_key="c"', 'OAuth oauth_nonce="2", oauth_consumer_key="c"'),
    ('Bearer the-secret', 'Token token="the-secret"'),
    (basic('oauth2:the-secret'), basic('x-access-token:the-secret')),
    (basic('alice:pw'), basic('alice:pw').replace('Basic', 'basic')),
    ('Bearer the-secret', 'token the-secret'),
    ('Bearer the-secret', basic('the-secret:')),
    (basic('alice:the-secret'), 'token the-secret')])
def test_the_same_principal_is_blocked(gate, upstream, path, token, old, new, result):
    upstream.plan(path, result())
    first = gate.post(path, token, account=old)
    assert_blocked(gate.post(path, token, account=new))
    assert gate.get(f'{LIST}/{first.operation}', account=new).status == 404
    assert upstream.effects(path) == 1


def test_a_secret_that_moves_to_another_carrier_is_blocked(gate, upstream, path, token):
    gate.post(path + '?token=the-secret', token)
    assert_blocked(gate.post(path, token, account='Bearer the-secret'))
    assert upstream.effects(path) == 1


@pytest.mark.parametrize('one, other', [
    (jwt(iss='a', sub='u'), jwt(iss='b', sub='u')), (jwt(iss='a', sub='u'), jwt(iss='a', sub='v')),
    (jwt(iss='a', n=1), jwt(iss='a', n=2)), (sigv4('AKID', 1), sigv4('OTHER', 1)),
    ('OAuth oauth_consumer_key="c", oauth_token="a"', 'OAuth oauth_consumer_key="c", oauth_token="b"'),
    (basic('alice:pw'), basic('bob:pw')), ('Bearer first-secret', 'Bearer second-secret')])
def test_other_principals_stay_independent(gate, upstream, path, token, one, other):
    upstream.plan(path, drop())
    assert gate.post(path, token, account=one).state == 'unknown'
    assert gate.post(path, token, account=other).outcome == 'created'
    assert upstream.effects(path) == 2


@pytest.mark.parametrize('key, result, effects', [
    ('retry-3f2b8c1e-9d4a-4c6b-8e1f-0a7d5c3b9e21', drop, 1), ('3F2B8C1E9D4A4C6B8E1F0A7D5C3B9E22', drop, 1),
    ('3f2b8c1e-9d4a-4c6b-8e1f-0a7d5c3b9e23', created, 1), ('order-3f2b8c1e-9d4a-4c6b-8e1f-0a7d5c3b9e24', created, 2),
    (str(uuid.uuid5(uuid.NAMESPACE_URL, 'a')), drop, 2)])
def test_a_random_key_blocks_a_write_that_may_have_executed(gate, upstream, path, key, result, effects):
    upstream.plan(path, result())
    gate.post(path, key, account='Bearer first-secret')
    assert gate.post(path, key, account='Bearer second-secret').status == (409 if effects == 1 else 201)
    assert upstream.effects(path) == effects


@pytest.mark.parametrize('winner', [0, 1, 2])
def test_of_several_unsent_operations_only_one_executes(gate, upstream, path, token, winner):
    credentials = [jwt(sub='u', exp=n) for n in range(3)]
    upstream.plan(path, *[answer(429, works=False)] * 3)
    assert [gate.post(path, token, account=each).outcome for each in credentials] == ['not_sent'] * 3
    assert gate.post(path, token, account=credentials.pop(winner)).outcome == 'created'
    for each in credentials:
        assert_blocked(gate.post(path, token, account=each))
    assert upstream.effects(path) == 1


def test_concurrent_retries_and_a_restart(start_gate, upstream, path, token):
    gate = start_gate(upstream)
    statuses = at_once(12, lambda n: gate.post(path, token, account=sigv4('AKID', n)).status)
    assert sorted(statuses) == [201] + [409] * 11
    gate.kill9()
    gate.restart()
    assert_blocked(gate.post(path, token, account=sigv4('AKID', 99)))
    assert upstream.effects(path) == 1


def test_purging_another_tenants_operation_keeps_the_block(start_gate, upstream, path, token, account):
    gate = start_gate(upstream, config(upstream, tokens={'retention': '500ms'}))
    upstream.plan(path, created(), drop())
    other = gate.post(path, token, account=account)
    assert gate.post(path, token, account=sigv4('AKID', 1)).state == 'unknown'
    eventually(lambda: gate.get(f'{LIST}/{other.operation}', account=account).status == 404)
    assert_blocked(gate.post(path, token, account=sigv4('AKID', 2)))
    assert upstream.effects(path) == 2


def test_the_check_can_be_turned_off(start_gate, upstream, path, token):
    gate = start_gate(upstream, config(upstream, accounts={'credential_changed': 'allow'}))
    assert [gate.post(path, token, headers={'X-Api-Key': who}).outcome for who in 'ab'] == ['created'] * 2
    assert upstream.effects(path) == 2
