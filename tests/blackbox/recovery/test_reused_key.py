"""A probe by the client's key does not accept the result of another credential's request with that key."""
import copy

import pytest

from harness.rules import ruled

from .endpoint import declare, probe, reply

pytestmark = pytest.mark.idempotency_keys

AMBIGUOUS = 'may belong to another operation'


@pytest.fixture(scope='module')
def config_of_file(upstream):
    by_key = probe(get='/find/{n}?ref={token}', settle='1h')
    return ruled(upstream, declare(plain={'probe': by_key}, named={'probe': by_key, 'response': {'reference': '/id'}}))


def other_request(api):
    other = copy.copy(api)
    other.account, other.body = api.account + '-renewed', {'name': 'Valve sticks'}
    return other


def test_earlier_write_counts_only_for_its_own_request(endpoint):
    first = endpoint('named')
    second = other_request(first)
    first.plan(reply(201, {'id': 1}, works=True))
    assert first.post().status == 201
    second.finds({'id': 1, 'ref': first.token})
    lost = second.lose()
    assert second.noted(lost, AMBIGUOUS)['state'] == 'unknown'
    second.finds({'id': 2, 'ref': first.token})
    assert second.wait(lost, 'completed')['reference'] == '2'


def test_later_write_does_not_complete_a_lost_request(endpoint):
    first = endpoint('plain')
    first.finds()
    lost = first.lose(works=False)
    assert other_request(first).post().status == 201
    first.finds({'id': 1, 'ref': first.token})
    assert first.post().state == 'unknown'
    first.noted(lost, AMBIGUOUS)


def test_rejected_request_does_not_prevent_recovery(endpoint):
    first = endpoint('plain')
    second = other_request(first)
    first.plan(reply(400))
    assert first.post().status == 400
    second.finds({'id': 1, 'ref': first.token})
    second.wait(second.lose(), 'completed')
