"""Events with different IDs and the same business key reach their handler once."""
import json

import pytest

from harness.rules import ruled
from harness.upstream import answer
from harness.webhooks import SECRET, post, private_file, sign


@pytest.fixture(scope='module')
def config_of_file(upstream, tmp_path_factory):
    secret = private_file(tmp_path_factory.mktemp('secrets') / 'events', SECRET.encode())
    inbox = {'inbox': {'secrets': [secret]}, 'fields': {'order': {'type': 'string'}}, 'unknown_fields': 'keep'}
    return ruled(upstream, {
        'paid': {'route': 'POST /paid/{n}', **inbox, 'unique': {'by': ['order']}},
        'folded': {'route': 'POST /folded/{n}', **inbox,
                   'unique': {'by': ['order'], 'ignore_case': ['order']}},
        'probed': {'route': 'POST /probed/{n}', **inbox, 'unique': {'by': ['order']},
                   'probe': {'get': '/events/{token}', 'found': {'status': 200}}},
    })


def deliver(gate, path, event, order, **more):
    body = json.dumps({'order': order, **more}).encode()
    return post(gate, path, body, sign('webhook', event, body))


def test_second_event_gets_the_first_result(gate, upstream, number, token):
    path = f'/paid/{number}'
    first, second = [deliver(gate, path, f'{token}-{n}', token, n=n) for n in range(2)]
    assert (first.outcome, second.outcome, second.operation) == ('created', 'reused', first.operation)
    assert deliver(gate, path, f'{token}-2', f'{token}-other').outcome == 'created'
    assert upstream.effects(path) == 2


def test_key_can_ignore_case(gate, upstream, number, token):
    path = f'/folded/{number}'
    outcomes = [deliver(gate, path, f'{token}-{n}', token + order).outcome for n, order in enumerate('aA')]
    assert (outcomes, upstream.effects(path)) == (['created', 'reused'], 1)


def test_unknown_event_holds_the_second(gate, upstream, number, token):
    path = f'/paid/{number}'
    upstream.plan(path, answer(500))
    assert [deliver(gate, path, f'{token}-{n}', token).outcome for n in range(2)] == ['unknown', 'unknown']
    assert upstream.effects(path) == 1


@pytest.mark.every_case
@pytest.mark.parametrize('action, more, continues', [
    ('paid', {}, True), ('paid', {'note': 'changed'}, False),
    ('probed', {}, False)])  # its probe would search for the ID of the first event
def test_second_event_continues_or_replaces_an_unsent_one(gate, upstream, number, token, action, more, continues):
    path = f'/{action}/{number}'
    upstream.plan(path, answer(429, works=False))
    first = deliver(gate, path, f'{token}-1', token)
    second = deliver(gate, path, f'{token}-2', token, **more)
    assert (first.status, second.status, second.operation == first.operation) == (503, 201, continues)
    assert upstream.effects(path) == 1
