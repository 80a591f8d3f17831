"""Under `per: content`, a request is a retry until a client has its result. Clients and gateways leave in many ways."""
import pytest

from harness.client import chunked
from harness.keyless import Keyless, assert_ran, assert_replayed, by_content
from harness.rules import resolve
from harness.upstream import Hold, answer, chunks, held

CHUNKED = {'Transfer-Encoding': 'chunked'}


@pytest.fixture(scope='module')
def config_of_file(upstream):
    return by_content(upstream)


@pytest.fixture
def client(gate, upstream, account, path):
    return Keyless(gate, upstream, account, path)


def test_upload_that_breaks_off_has_no_effect(client):
    for size in 100, 200000:
        client.send(headers=CHUNKED, body=chunked(bytes(size))[:-5]).close()
    assert_ran(client.write())
    assert client.effects == 1


def test_client_that_leaves_during_the_response(client):
    # It has the head and no more than the socket buffers take.
    client.upstream.plan(client.path, answer(201, body=bytes(16 << 20)))
    with client.send() as connection:
        assert connection.read_head()[0] == 201
    client.settled()
    assert client.write().slug == 'response-not-retained' and client.effects == 1


def test_client_that_half_closes_gets_its_response(client):
    # A relay does the same when its own client has died, so the write must not run again.
    connection, hold = client.start()
    with connection:
        connection.half_close()
        hold.release()
        assert_ran(connection.read_response())
    assert client.write().outcome != 'created' and client.effects == 1


def test_client_that_half_closes_at_once_never_causes_a_duplicate(client):
    hold = Hold()
    client.upstream.plan(client.path, held(hold))
    with client.send() as connection:
        connection.half_close()
        hold.wait_entered()
        hold.release()
        assert_ran(connection.read_response())
    assert_replayed(client.write())
    assert client.effects == 1


def test_event_stream_is_answered_or_replayed(client):
    events = chunks(b'data: 1\n\n', b'data: [DONE]\n\n', status=201, headers=[('Content-Type', 'text/event-stream')])
    client.upstream.plan(client.path, events)
    assert_ran(client.write())
    client.lose(then=events)
    assert_replayed(client.write())
    assert client.effects == 2


@pytest.mark.parametrize('closing', [{}, {'Connection': 'close'}])
def test_over_tls(start_gate, upstream, certs, account, path, closing):
    tls = {'certificate': str(certs.certificate), 'key': str(certs.key)}
    gate = start_gate(config=by_content(upstream, tls=tls), tls=certs.client())
    client = Keyless(gate, upstream, account, path)
    client.lose(headers=closing)
    assert_replayed(client.write(headers=closing))
    for _ in range(5):
        assert_ran(client.write(headers=closing))
    assert client.effects == 6


def test_result_that_was_not_stored_never_counts_as_delivered(client):
    client.lose(then=answer(201, body=bytes(16 << 20)))
    for _ in range(2):
        assert client.write().slug == 'response-not-retained'
    assert client.effects == 1


@pytest.mark.every_case
@pytest.mark.parametrize('stop', ['stop', 'kill9'])
def test_restart_keeps_who_got_the_response(start_gate, upstream, account, number, stop):
    gate = start_gate(config=by_content(upstream))
    answered, lost = (Keyless(gate, upstream, account + kind, f'/v1/{kind}{number}') for kind in 'ab')
    assert_ran(answered.write())
    lost.lose()
    getattr(gate, stop)()
    gate.restart()
    assert_ran(answered.write())
    assert_replayed(lost.write())
    assert (answered.effects, lost.effects) == (2, 1)


def test_client_of_a_killed_gateway_has_left(start_gate, upstream, account, path):
    # Nothing recorded that it left, but it cannot have seen an outcome that was settled later.
    gate = start_gate(config=by_content(upstream, store_lease='2s'))
    client = Keyless(gate, upstream, account, path)
    connection, hold = client.start()
    gate.kill9()
    connection.close()
    hold.release()
    gate.restart()
    resolve(gate, client.settled()['id'], 'happened')
    assert client.write().slug == 'response-not-retained' and client.effects == 1


def test_gateway_killed_after_its_response_does_not_replay_it(start_gate, upstream, account, path):
    # It may not have stored the delivery yet. A replay would report a second write that never ran.
    gate = start_gate(config=by_content(upstream))
    client = Keyless(gate, upstream, account, path)
    with client.send() as connection:
        assert_ran(connection.read_response())
        gate.kill9()
    gate.restart()
    repeat = client.write()
    assert (repeat.status, client.effects) in ((201, 2), (409, 1))


def test_forced_exit_with_a_waiting_client(start_gate, upstream, account, path):
    # Its connection is closed after the store is. A forced exit does not free the request in flight.
    gate = start_gate(config=by_content(upstream), env={'ASAN_OPTIONS': 'detect_leaks=0'})
    connection, hold = Keyless(gate, upstream, account, path).start()
    with connection:
        gate.terminate()
        gate.wait_log('draining')
        gate.terminate()
        assert gate.wait_exit() >= 0
    hold.release()
