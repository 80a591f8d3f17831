"""Writes without an ID, whose retries and intended repeats reach different gateways."""
from harness.upstream import Hold, held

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
