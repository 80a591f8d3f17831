"""Writes without an ID, whose retries and intended repeats reach different gateways."""
from harness.keyless import Keyless, assert_ran, assert_replayed
from harness.upstream import Hold, answer, held

FILE = {'version': 2, 'accounts': {'from': 'credential'},
        'actions': {'mail': {'route': 'POST /mail', 'unique': {'per': 'content'}}}}


def send(gateway):
    return gateway.post('/mail', account='Bearer shop', json={'to': 'ada'})


def test_waiting_retry_gets_its_own_write_although_repeats_follow_at_once(pair, upstream, background):
    one, other = pair(**FILE)
    upstream.plan('/mail', held(hold := Hold()))
    repeats = background(lambda: [send(gateway) for gateway in (one, other) * 5])
    hold.wait_entered()
    retry = background(send, other)
    other.wait_gauge('waiters', 1)
    hold.release()
    assert [each.outcome for each in repeats.result()] == ['created'] * 10
    assert (retry.result().outcome, retry.result().body) == ('replayed', repeats.result()[0].body)
    assert len(upstream.seen()) == 10


def test_other_gateway_replays_a_result_that_nobody_was_given(pair, upstream):
    one, other = (Keyless(gateway, upstream, 'Bearer shop', '/mail') for gateway in pair(**FILE))
    one.lose()
    assert_ran(other.write(name='b'))
    assert_replayed(other.write())
    assert_ran(one.write())
    assert upstream.effects() == 3


def test_one_retry_is_sent_after_the_hold(pair, upstream, background) -> None:
    unique = {'per': 'content', 'for': '1h', 'hold': '0s'}
    gateways = pair(**FILE | {'actions': {'mail': {'route': 'POST /mail', 'unique': unique}},
                              'upstreams': {'default': {'url': upstream.url, 'pause': False}}})
    for number in range(10):
        def post(gateway, key: str | None = f'key-{number}', to: int = number):
            return gateway.post('/mail', key, account='Bearer shop', json={'to': to})

        upstream.plan('/mail', answer(500))
        unknown = post(gateways[0])
        retries = [background(post, gateway, *key) for gateway in gateways for key in ((), (None,), (), (None,))]
        assert len({(each.result().status, each.result().operation) for each in retries}) == 1
        assert post(gateways[1]).operation == retries[0].result().operation != unknown.operation
        assert retries[0].result().status == 201 and len(upstream.seen()) == 2 * (number + 1)
