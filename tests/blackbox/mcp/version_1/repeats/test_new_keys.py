"""A call that differs from an earlier one only in an idempotency key among its arguments."""
import pytest

from harness.mcp import outcome, text
from harness.waiting import eventually

from .steps import GUARDED, HELD, REPEATABLE, confirm, lose

ERROR = {'result': {'isError': True, 'content': [{'type': 'text', 'text': 'timed out'}]}}
PLACES = [lambda key: {'idempotency_key': f'pay-{key}'},
          lambda key: {'a': {'b': [{'c': {'d': {'e': {'idempotencyKey': key, 'amount': 5}}}}]}},
          lambda key: {'headers': {'X-Idempotency-Key': f'"{key}'}, 'IdempotencyToken': key, 'timeout': key}]


@pytest.mark.parametrize('is_lost', [True, False], ids=['lost', 'error'])
def test_retry_is_held_until_it_is_confirmed(host, client, is_lost):
    for number, place in enumerate(PLACES):
        rest = {'hold': 1} if is_lost else {'reply': ERROR}
        if is_lost:
            lose(host, client, GUARDED, to=number, **place(1))
        else:
            client.call(GUARDED, to=number, **rest, **place(1))
        for key in (2, 2, 3):
            held = client.call(GUARDED, to=number, **rest, **place(key))
            assert outcome(held) == HELD and 'another idempotency key' in text(held)
        assert host.effects() == 2 * number + 1
        confirm(client, held)
        assert host.effects() == 2 * number + 2


def test_new_key_is_a_new_write_after_a_delivered_success(host, client):
    """Also once the first key has fetched a lost result. An old key is still recognised."""
    lose(host, client, GUARDED, idempotency_key='a')
    outcomes = [outcome(client.call(GUARDED, hold=1, idempotency_key=key)) for key in 'abcb']
    assert outcomes == ['replayed', 'created', 'created', HELD] and host.effects() == 3


def test_other_arguments_and_repeatable_tools_run_after_an_error(host, client):
    for key in 'ab':
        client.call(GUARDED, reply=ERROR, idempotency_key=key, note=f'"idempotency_key": "{key}"')
        client.call(REPEATABLE, reply=ERROR, idempotency_key=key)
    assert host.effects() == 4


def test_batch_runs_but_a_retry_after_a_silent_timeout_is_held(host, clock):
    host.use(clock)
    client = host.connect()
    client.call('look')
    with clock.paused():
        batch = [client.begin(GUARDED, hold=1, idempotency_key=key) for key in 'abcde']
        client.request('ping')
    eventually(lambda: host.effects() == 6)
    clock.advance(2)
    assert outcome(client.call(GUARDED, hold=1, idempotency_key='f')) == HELD
    host.release()
    assert [outcome(client.result(id)) for id in batch] == ['created'] * 5 and host.effects() == 6
