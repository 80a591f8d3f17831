"""The cases of ../test_client_keys.py that only version 1 has."""
import pytest

from harness.keyed_api import LOSE_RESPONSE
from harness.upstream import drop

from .. import test_client_keys as both

api = both.api
key = both.key
shared = both.shared


def test_a_key_is_derived_for_a_client_without_one(shared, api):
    gate = shared('paypal')
    response = gate.post('/v2/checkout/orders')
    assert api.count(gate.operation(response.operation)['downstream_key']) == 1


@pytest.mark.parametrize('profile, path', [('stripe', '/v1/customers/cus_2'), ('adyen', '/v71/storedPaymentMethods/1')])
def test_the_retry_of_a_delete_gets_the_apis_response(shared, api, key, profile, path):
    api.fail(key, LOSE_RESPONSE, 404)
    responses = [shared(profile).request('DELETE', path, token=key) for _ in range(2)]
    assert [response.status for response in responses] == [504, 404]
    assert (responses[1].json(), responses[1].state) == ({'error': 404}, 'unknown')


@pytest.mark.parametrize('ticket, effects', [({'status': 'solved'}, 2), ({'comment': {'body': 'Hello'}}, 1)])
def test_a_zendesk_update_is_repeated_only_without_a_comment(shared, api, key, ticket, effects):
    path = f'/api/v2/tickets/{key}.json'
    api.server.plan(path, drop())
    for _ in range(2):
        shared('zendesk').request('PUT', path, json={'ticket': ticket})
    assert api.server.effects(path) == effects


@pytest.mark.parametrize('method, path', [('POST', '/v1/customers/cus_1'), ('DELETE', '/v1/subscriptions/sub_1')])
def test_an_edit_is_resent_only_for_its_client(shared, api, key, method, path):
    both.test_some_writes_are_resent_only_for_their_client(shared, api, key, 'stripe', method, path, False)
