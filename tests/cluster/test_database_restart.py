"""A client whose write the API has accepted waits for the database, and gets no response that is not stored."""
import contextlib
import socket

import pytest

import wire
from gateways import WAIT
from harness.clock import Clock
from harness.mcp import outcome
from harness.mcp_http import MODERN, HttpClient
from harness.upstream import Hold, held
from harness.waiting import eventually

PAY = {'route': 'POST /pay', 'fields': {'invoice': {'type': 'string', 'required': True}}, 'unique': {'by': ['invoice']}}
FILE = {'version': 2, 'accounts': {'from': 'key'}, 'store_lease': '5m', 'actions': {'pay': PAY}}


def pay(gateway, key):
    return gateway.post('/pay', account='Bearer ' + key, json={'invoice': 'A'})


def await_outage(gateway):
    eventually(lambda: gateway.admin('/readyz').status == 503)


@pytest.mark.parametrize('how', ['stop', 'crash'])
def test_http_and_mcp_clients_get_their_responses(cluster, own_server, upstream, background, tmp_path, how):
    # Shows this for a fast and an immediate shutdown.
    clock, hold = Clock(tmp_path), Hold()
    gateway = cluster.add(store=own_server.url, **FILE)
    gateway.env = clock.env
    key = gateway.start().key('shop', 'bot')['key']
    upstream.always('/pay', held(hold))
    write = background(pay, gateway, key)
    call = background(HttpClient(gateway, '', MODERN, key).call, 'pay', invoice='B')
    upstream.wait_seen('/pay', 2)
    own_server.tool(how)
    hold.release()
    await_outage(gateway)
    with clock.paused():
        assert pay(gateway, key).status == 503 and not write.done() and not call.done()
        own_server.start()
    assert write.result().outcome == outcome(call.result()) == 'created'
    assert eventually(lambda: pay(gateway, key).body == write.result().body) and upstream.effects() == 2


def test_sender_of_a_queued_write_waits_too(cluster, own_server, upstream, background, tmp_path):
    # Shows that it is not told "not sent" when its wait for the dispatcher ends during the restart.
    clock, hold = Clock(tmp_path), Hold()
    gateway = cluster.add(store=own_server.url, **{**FILE, 'actions': {'pay': {**PAY, 'dispatch': 'outbox'}}},
                          upstreams={'default': {'url': upstream.url, 'timeout': '5m'}})
    gateway.env = clock.env
    key = gateway.start().key('shop', 'bot')['key']
    upstream.plan('/pay', held(hold))
    write = background(gateway.post, '/pay', account='Bearer ' + key, json={'invoice': 'A'}, headers=WAIT)
    hold.wait_entered()
    gateway.wait_gauge('waiters', 1)
    own_server.tool('crash')
    await_outage(gateway)
    clock.advance(60)
    gateway.wait_gauge('waiters', 0)
    with clock.paused():
        own_server.start()
    assert write.result().state == 'running'
    hold.release()
    assert eventually(lambda: pay(gateway, key).status == 201) and upstream.effects() == 1


class Breaking(wire.Connection):
    """Once armed, it passes the commit of a response on, but loses the reply and refuses new connections."""

    def handle(self):
        if not self.server.is_down:
            super().handle()

    def record(self, kind, body):
        if kind == b'S' and self.server.is_armed and self.transaction.has('counterfoil.advance'):
            self.server.is_armed, self.server.is_down = False, True
            with contextlib.suppress(OSError):
                self.request.shutdown(socket.SHUT_WR)
        super().record(kind, body)


@pytest.mark.parametrize('returns', [True, False])
def test_commit_whose_reply_is_lost(cluster, upstream, background, tmp_path, returns):
    # Shows that the client gets a response that turns out to be stored, and that its wait is bounded.
    with wire.Wire(cluster.url) as relay:
        relay.RequestHandlerClass, relay.is_armed, relay.is_down = Breaking, False, False
        clock, hold = Clock(tmp_path), Hold()
        gateway = cluster.add(store=relay.url, **FILE)
        gateway.env = clock.env
        key = gateway.start().key('shop', 'bot')['key']
        upstream.plan('/pay', held(hold))
        write = background(pay, gateway, key)
        hold.wait_entered()
        relay.is_armed = True
        hold.release()
        await_outage(gateway)
        if not returns:
            eventually(lambda: clock.advance(5) or write.done())
        relay.is_down = False
        assert write.result().outcome == ('created' if returns else 'unknown')
        assert eventually(lambda: pay(gateway, key).outcome == 'replayed') and upstream.effects() == 1
        gateway.stop()
