"""An operation keeps the upstream idempotency key that release 0.3.0 sent, although profiles now forward the client's.

Without that release, the user's own downstream_key stores the same operations.
"""
import json
import time
import uuid

import pytest

import harness.gate
from harness.keyed_api import LOSE_RESPONSE, KeyedApi, key_of
from harness.rules import op_json, said
from harness.waiting import eventually

OLD, NEW = 'Bearer old', 'Bearer new'
slow = pytest.mark.slow  # builds release 0.3.0


@pytest.fixture
def api():
    api = KeyedApi()
    yield api
    api.server.stop()


@pytest.fixture
def upgrade(request, start_gate, api, monkeypatch):
    """upgrade(profile, before): runs before(gate) under the old release, and returns the new gateway."""
    def run(profile, before, is_released=True):
        upstream = {'url': api.server.url, 'profile': profile}
        own = {} if is_released else {'downstream_key': 'Idempotency-Key'}
        with monkeypatch.context() as patch:
            if is_released:
                patch.setattr(harness.gate, 'BINARY', request.getfixturevalue('released'))
            gate = start_gate(config=json.dumps({'upstreams': {'default': {**upstream, **own}}}))
            before(gate)
            gate.stop()
        api.is_down = False
        gate.write_config(json.dumps({'upstreams': {'default': upstream}}))
        return gate.restart()
    return run


@pytest.mark.parametrize('profile, path, header, is_released', [
    ('stripe', '/v1/customers', 'Idempotency-Key', False),
    pytest.param('stripe', '/v1/refunds', 'Idempotency-Key', True, marks=slow),
    pytest.param('adyen', '/v71/payments', 'Idempotency-Key', True, marks=slow),
    pytest.param('paypal', '/v2/payments/captures/1/refund', 'PayPal-Request-Id', True, marks=slow)])
def test_retries_use_the_derived_key(upgrade, api, profile, path, header, is_released):
    keys = {'completed': 'order-1', 'limited': 'order-2', 'unknown': str(uuid.uuid4())}

    def post(gate, fate, account=OLD):
        return gate.post(path, account=account, headers={header: keys[fate]}, json={'fate': fate})

    def before(gate):
        api.fail('', None, 429, LOSE_RESPONSE)
        api.is_down = True
        assert [post(gate, fate).status for fate in keys] == [200, 429, 504]

    gate = upgrade(profile, before, is_released)
    for fate, accounts in (('completed', (NEW, OLD)), ('limited', (OLD, NEW)), ('unknown', (NEW, OLD))):
        responses = [post(gate, fate, account) for account in accounts]
        sent = {key_of(seen) for seen in api.server.seen() if seen.json()['fate'] == fate}
        assert [response.status for response in responses] == [200, 200]
        assert sent == {gate.operation(response.operation, account)['downstream_key']
                        for response, account in zip(responses, accounts)} != {keys[fate]}
    assert len(api.effects) == 3


@slow
def test_a_square_payment_is_retried_with_its_marker(upgrade, api):
    def post(gate):
        return gate.post('/v2/payments', json={'idempotency_key': 'sale-1'})

    def before(gate):
        api.fail('sale-1', LOSE_RESPONSE)
        assert post(gate).status == 504

    assert post(upgrade('square', before)).status == 200
    assert api.count('sale-1') == 1 and all('reference_id' in seen.json() for seen in api.seen('sale-1'))


@slow
@pytest.mark.parametrize('path', ['/v2/payments', '/v2/refunds'])
def test_a_square_write_that_was_not_sent_keeps_the_clients_key(upgrade, api, path):
    def post(gate):
        return gate.post(path, json={'idempotency_key': 'sale-1'})

    api.fail('sale-1', 429)
    assert (post(upgrade('square', post)).status, api.count('sale-1')) == (200, 1)


@slow
def test_a_pending_delete_is_resent_only_for_its_client(upgrade, api):
    lost = []

    def delete(gate):
        return gate.request('DELETE', '/v1/coupons/SUMMER', token='remove-1')

    def before(gate):
        api.is_down = True
        lost.append(delete(gate).operation)

    gate = upgrade('stripe', before)
    eventually(lambda: op_json(gate, 'show', lost[0])['due'] is None)
    assert api.effects == []
    assert (delete(gate).status, len(api.effects)) == (200, 1)


@slow
def test_a_square_payment_is_still_confirmed_by_its_marker(upgrade, api):
    ids = []

    def before(gate):
        api.fail('sale-1', LOSE_RESPONSE)
        api.is_down = True
        ids.append(gate.post('/v2/payments', json={'idempotency_key': 'sale-1'}).operation)

    gate = upgrade('square', before)
    payment = {'id': 'P1', 'reference_id': api.effects[0].json()['reference_id'],
               'created_at': time.strftime('%Y-%m-%dT%H:%M:%SZ', time.gmtime())}
    api.server.always('/v2/payments', said({'payments': [payment]}))
    assert gate.wait_state(ids[0], 'completed')['reference'] == 'P1'


def test_a_write_that_had_no_action_still_replays(start_gate, api):
    upstreams = {'default': {'url': api.server.url, 'profile': 'paypal'}}
    gate = start_gate(config=json.dumps({'upstreams': upstreams, 'actions': {'payouts.create': None}}))
    first = gate.post('/v1/payments/payouts', 'payout-1')
    gate.stop()
    gate.write_config(json.dumps({'upstreams': upstreams}))
    assert gate.restart().post('/v1/payments/payouts', 'payout-1').body == first.body
    assert gate.post('/v1/payments/payouts', 'payout-1', json={'n': 2}).slug == 'key-reused'
    assert len(api.effects) == 1
