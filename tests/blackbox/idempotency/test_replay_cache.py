"""Repeated retries are served from memory and must look exactly like the first retry."""
import pytest

from harness.gate import config
from harness.upstream import answer


@pytest.fixture(scope='module')
def config_of_file(upstream):
    return config(upstream, threads=1)


def test_only_the_same_request_of_the_same_account_is_replayed(gate, upstream, path, token, account):
    first = gate.post(path, token, account=account)
    for _ in range(3):
        retry = gate.post(path, token, account=account)
        assert (retry.outcome, retry.status, retry.body) == ('replayed', first.status, first.body)
    assert gate.post(path, token, account=account, json={'n': 2}).slug == 'key-reused'
    assert gate.post(path, token, account=account, headers={'Stripe-Account': 'other'}).slug == 'headers-changed'
    assert gate.post(path, token, account=account).body == first.body
    assert upstream.effects(path) == 1
    # The other tenant's request is not in the history that the first one can read.
    assert len(gate.operation(first.operation, account)['attempts']) == 6
    assert gate.post(path, token, account=account + '-other').outcome == 'created'
    assert upstream.effects(path) == 2


@pytest.mark.slow
def test_more_responses_than_fit(gate, upstream, path, token):
    bodies = [b'%05d' % n * 6000 for n in range(80)]
    upstream.plan(path, *(answer(201, body=body) for body in bodies))
    with gate.connect() as connection:
        for _ in range(3):
            for n, body in enumerate(bodies):
                assert gate.post(path, f'{token}-{n}', connection=connection).body == body
    assert upstream.effects(path) == len(bodies)


def test_a_cached_response_expires(start_gate, clock, upstream, path, token):
    gate = start_gate(config=config(upstream, threads=1, tokens={'retention': '1s'}), env=clock.env)
    with clock.paused():
        for _ in range(3):
            gate.post(path, token)
    clock.advance_stored(1.1)
    assert gate.post(path, token).slug == 'key-expired'
    assert upstream.effects(path) == 1
