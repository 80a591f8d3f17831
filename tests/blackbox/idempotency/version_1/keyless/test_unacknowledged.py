"""A response is delivered once the client's machine acknowledges it."""
import socket

import pytest

from harness import dead_link
from harness.gate import config
from harness.keyless import Keyless, assert_ran, assert_replayed
from harness.upstream import answer
from harness.waiting import eventually

ENDINGS = pytest.mark.parametrize('ending', ['keep-alive', 'close'])


@pytest.fixture(params=['http', 'https'])
def client(request, start_gate, upstream, certs, account, path):
    settings, tls = config(upstream, without_token='generate'), None
    if request.param == 'https':
        settings['tls'], tls = {'certificate': str(certs.certificate), 'key': str(certs.key)}, certs.client()
    return Keyless(start_gate(config=settings, tls=tls), upstream, account, path)


def vanish(client, ending):
    connection, hold = client.start(headers={'Connection': ending})
    dead_link.cut(connection.sock)
    hold.release()
    client.settled()
    return connection


def retry(client):
    """A busy machine can take so long to notice the silence that the first retry is held."""
    return eventually(lambda: (response := client.write()).status != 409 and response)


@ENDINGS
def test_retry_is_replayed(client, ending):
    with vanish(client, ending):
        assert_replayed(retry(client))
    assert_ran(client.write())
    assert client.effects == 2


def test_retry_is_replayed_after_a_restart(client):
    with vanish(client, 'keep-alive'):
        client.gate.stop()
        client.gate.restart()
        assert_replayed(client.write())
    assert client.effects == 1


@ENDINGS
def test_repeat_is_sent_after_the_link_has_returned(client, ending):
    with vanish(client, ending) as connection:
        assert not connection.is_closed_within(1)
        dead_link.restore(connection.sock)
        assert_ran(connection.read_response())
        assert_ran(client.write())
    assert client.effects == 2


def test_repeat_is_sent_after_a_delayed_ack(client):
    connection, hold = client.start()
    with connection:
        connection.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_QUICKACK, 0)
        hold.release()
        assert_ran(connection.read_response())
        assert_ran(client.write())
    assert client.effects == 2


def test_repeat_is_sent_while_a_long_body_is_unread(client, upstream, path):
    upstream.plan(path, answer(body=b'x' * 400_000))
    with client.send() as connection:
        assert connection.read_head()[0] == 201
        assert_ran(retry(client))
    assert client.effects == 2
