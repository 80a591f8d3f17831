"""The default timeout outlasts a slow API, and a hung one still pauses writes and frees its connections."""
import contextlib
import json
import time
import uuid
from collections.abc import Callable, Iterator
from typing import Any

import pytest

from harness.client import Connection
from harness.clock import Clock
from harness.gate import command
from harness.postgres import ON_POSTGRES
from harness.upstream import Hold, answer, behaviour, hang, held
from harness.waiting import eventually

from .test_pause import BY_INVOICE, Shop

PROBE = {'get': '/search?invoice={invoice}', 'found': {'status': 200, 'at': '/data/0', 'as': 201},
         'absent': {'status': 200, 'empty': '/data'}}
KEY = {'downstream_key': {'header': 'Idempotency-Key', 'for': '24h'}}


class SlowShop(Shop):
    def __init__(self, start_gate: Any, clock: Clock, stack: contextlib.ExitStack) -> None:
        super().__init__(start_gate, clock)
        self.stack = stack
        self.respond(501)  # as a server without GET does

    def open(self, rules: dict[str, Any], **upstream: Any) -> None:
        self.start(upstream, actions={'pay': {'route': 'POST /pay', **BY_INVOICE, **rules}}, threads=1,
                   tokens={'max_wait': '100ms'})

    def begin(self, path: str = '/pay', method: str = 'POST') -> Connection:
        connection = self.stack.enter_context(Connection(self.gate.port))
        connection.send_request(method, path, {'Counterfoil-Key': self.key, 'Authorization': 'Bearer live',
                                               'Content-Type': 'application/json'},
                                json.dumps({'invoice': next(self.numbers)}).encode() if method == 'POST' else None)
        return connection

    def begin_all(self, count: int, path: str = '/pay', method: str = 'POST') -> list[Connection]:
        seen = len(self.api.seen(path))
        connections = [self.begin(path, method) for _ in range(count)]
        self.api.wait_seen(path, seen + count)
        return connections

    def wait(self, seconds: int) -> None:
        """In steps, so that a health check can be answered before its own timeout."""
        for _ in range(seconds):
            self.clock.advance(1)
            time.sleep(0.03)

    def wait_until(self, condition: Callable[[], object], seconds_max: int) -> None:
        for _ in range(seconds_max):
            if condition():
                return
            self.wait(1)
        eventually(condition, seconds=3)


@pytest.fixture
def shop(start_gate: Any, clock: Clock) -> Iterator[SlowShop]:
    with contextlib.ExitStack() as stack:
        shop = SlowShop(start_gate, clock, stack)
        stack.callback(shop.api.stop)
        yield shop


@pytest.mark.every_case
@pytest.mark.parametrize('rules, upstream, seconds', [
    ({}, {}, 600),
    (KEY, {'timeout': '30s'}, 30),
    (KEY, {'timeout': '5m'}, 300),
    ({'probe': PROBE, 'finish': '10m'}, {}, 240),
    ({'probe': PROBE, 'finish': '1h'}, {}, 600),
    ({'probe': PROBE, 'finish': '10m', 'timeout': '5m'}, {}, 300),
], ids=['plain', 'key and short setting', 'key and setting', 'finish', 'long finish', 'finish and setting'])
def test_timeout_of_a_write(shop: SlowShop, rules: dict[str, Any], upstream: dict[str, Any], seconds: int) -> None:
    """Its 504 names the setting."""
    shop.api.always('/pay', hang())
    shop.open(rules, **upstream)
    [write] = shop.begin_all(1)
    shop.clock.advance(seconds - 10)
    assert not write.has_bytes_within(0.5)
    shop.clock.advance(15)
    response = write.read_response()
    assert (response.status, response.outcome) == (503 if 'finish' in rules else 504, 'unknown'), response
    assert 'finish' in rules or f'`timeout` of {seconds} s' in response.body.decode(), response


def test_read_gets_the_whole_timeout_while_its_client_waits(shop: SlowShop) -> None:
    """The upstream's key does not shorten it. An abandoned read frees its connection early."""
    shop.api.plan('/read', hang(), hang())
    shop.open({}, downstream_key='Idempotency-Key', max_connections=4)  # half of them are for resends
    waiting, leaving = shop.begin_all(2, '/read', 'GET')
    leaving.close()
    shop.wait(32)
    assert shop.begin('/read', 'GET').read_response().status == 501 and not waiting.has_bytes_within(0.1)
    shop.clock.advance(600)
    response = waiting.read_response()
    assert response.status == 504 and '`timeout` of 600 s' in response.body.decode(), response


def test_silent_stream_ends_early_once_its_client_has_left(shop: SlowShop) -> None:
    def stream(exchange: Any) -> None:
        exchange.answer(200, [('Transfer-Encoding', 'chunked')], b'', length=False)
        exchange.wait(60)

    shop.api.always('/read', behaviour(stream))
    shop.open({})
    waiting, leaving = shop.begin_all(2, '/read', 'GET')
    assert waiting.read_head()[0] == leaving.read_head()[0] == 200
    leaving.half_close()
    shop.wait(20)
    assert not leaving.is_closed_within(0.1)
    shop.wait_until(lambda: leaving.is_closed_within(0.01), 30)
    assert not waiting.is_closed_within(0.1)


def test_slow_api_is_not_paused(shop: SlowShop) -> None:
    """Even writes whose clients have left keep their connections, which another write awaits."""
    hold = Hold()
    shop.api.always('/pay', held(hold, answer(201)))
    shop.open({}, max_connections=3)
    waiting, *leaving = shop.begin_all(3)
    for each in leaving:
        each.close()
    queued = shop.begin()
    shop.wait(95)
    hold.release()
    assert (waiting.read_response().status, queued.read_response().status) == (201, 201)
    eventually(lambda: shop.metric('attempts_total') == 4)
    assert (shop.metric('pauses_total'), shop.metric('unknown_total'), len(shop.api.seen('/pay'))) == (0, 0, 4)


def test_write_that_waited_for_a_connection_outlasts_its_client(shop: SlowShop) -> None:
    first, second = Hold(), Hold()
    shop.api.plan('/pay', held(first, answer(201)), held(second, answer(201)))
    shop.open({}, max_connections=1)
    shop.begin_all(1)
    queued = shop.begin()
    shop.wait(15)
    first.release()
    second.wait_entered()
    queued.close()
    shop.wait(15)
    second.release()
    eventually(lambda: shop.metric('attempts_total') == 2)
    assert shop.metric('unknown_total') == 0


def test_slow_api_with_a_downstream_key_is_not_paused(shop: SlowShop) -> None:
    shop.api.always('/pay', hang())
    shop.open(KEY)
    writes = shop.begin_all(4)
    shop.wait(26)
    shop.api.wait_seen('/')
    shop.wait(8)
    eventually(lambda: shop.metric('unknown_total') >= 4)
    assert not any(each.has_bytes_within(0.05) for each in writes) and not shop.metric('pauses_total')


def begin_keyed(shop: SlowShop, kind: str = 'action') -> Connection:
    """Returns after the first send has reached the default timeout."""
    actions = {'action': KEY, 'by': {**KEY, **BY_INVOICE}, 'probe': {**KEY, **BY_INVOICE, 'probe': PROBE}}
    if kind == 'undeclared':
        shop.start({'downstream_key': 'Idempotency-Key'}, actions={}, undeclared='keyed')
    else:
        shop.start(actions={'pay': {'route': 'POST /pay', **actions[kind]}})
    write = shop.stack.enter_context(Connection(shop.gate.port))
    write.send_request('POST', '/pay', {'Counterfoil-Key': shop.key, 'Authorization': 'Bearer live',
                                        'Content-Type': 'application/json', 'Idempotency-Key': str(uuid.uuid4())},
                       b'{"invoice": 1}')
    shop.api.wait_seen('/pay')
    shop.wait(31)
    return write


@pytest.mark.every_case
@pytest.mark.parametrize('kind', ['action', 'by', 'probe', 'undeclared'])
def test_first_client_gets_the_result_of_a_resend(shop: SlowShop, kind: str) -> None:
    """The API answers 409 while it works on the first request."""
    busy = answer(409, works=False)
    shop.api.plan('/pay', hang(), busy, busy, answer(201, body=b'paid', works=False))
    write = begin_keyed(shop, kind)
    shop.wait_until(lambda: write.has_bytes_within(0.05), 40)
    response = write.read_response()
    assert (response.status, response.outcome, response.body) == (201, 'created', b'paid'), response
    sends = shop.api.seen('/pay')
    assert (len(sends), len({each.get('Idempotency-Key') for each in sends}), shop.api.effects('/pay')) == (4, 1, 1)


@pytest.mark.skipif(ON_POSTGRES, reason="stored times follow the database's clock")
def test_resend_outlasts_an_api_that_starts_over(shop: SlowShop) -> None:
    hold = Hold()
    shop.api.plan('/pay', behaviour(hang(), works=False), held(hold, answer(201)))
    write = begin_keyed(shop)
    hold.wait_entered()
    shop.wait(45)
    hold.release()
    assert (write.read_response().status, len(shop.api.seen('/pay')), shop.api.effects('/pay')) == (201, 2, 1)


@pytest.mark.every_case
@pytest.mark.parametrize('status, seconds', [(409, 600), (422, 0)])
def test_first_client_gets_504_when_no_resend_decides(shop: SlowShop, status: int, seconds: int) -> None:
    shop.api.plan('/pay', hang())
    shop.api.always('/pay', answer(status, works=False))
    write = begin_keyed(shop)
    shop.api.wait_seen('/pay', 2)
    if seconds:
        shop.clock.advance(seconds - 80)
        assert not write.has_bytes_within(0.5)
        shop.clock.advance(55)
    response = write.read_response()
    assert (response.status, response.outcome, shop.api.effects('/pay')) == (504, 'unknown', 1), response
    assert '`timeout`' in response.body.decode()


def test_resends_end_when_the_first_client_leaves(shop: SlowShop) -> None:
    shop.api.plan('/pay', hang())
    shop.api.always('/pay', answer(409, works=False))
    write = begin_keyed(shop)
    shop.api.wait_seen('/pay', 2)
    write.close()
    shop.wait(5)
    sent = len(shop.api.seen('/pay'))
    shop.wait(60)
    assert len(shop.api.seen('/pay')) == sent


def test_refusal_to_resolve_a_write_in_flight_names_the_timeout(shop: SlowShop) -> None:
    shop.api.always('/pay', hang())
    shop.open({})
    shop.begin_all(1)
    [write] = shop.gate.operator('/api/operations').json()['operations']
    for verb in (['resolve', '--did-not'], ['cancel']):
        ran = command('op', *verb, write['id'], '--why', 'stuck', '--data', shop.gate.data)
        assert ran.returncode == 1 and '`timeout`' in ran.stderr and 'resolve' in ran.stderr, ran


def test_hang_pauses_and_a_late_response_still_counts(shop: SlowShop) -> None:
    """Nothing becomes unknown, and the first response ends the pause."""
    hold = Hold()
    shop.api.default = held(hold, answer(201))
    shop.open({})
    waiting, *leaving = shop.begin_all(4)
    for each in leaving:
        each.close()
    shop.wait_until(lambda: shop.metric('paused'), 35)
    assert shop.is_paused()
    shop.wait(60)
    hold.release()
    assert waiting.read_response().status == 201 and shop.send().status == 201
    eventually(lambda: shop.metric('attempts_total') == 5)
    assert shop.metric('unknown_total') == 0


@pytest.mark.every_case
@pytest.mark.parametrize('pause', [True, False])
def test_hung_writes_without_clients_free_their_connections(shop: SlowShop, pause: bool) -> None:
    """The API recovers, but never answers what it has received. Writes that wait for them are not sent."""
    shop.api.default = hang()
    shop.open({}, max_connections=3, pause=pause)
    for each in [*shop.begin_all(3), shop.begin()]:
        each.close()
    shop.wait(20)
    late = shop.begin()
    read = shop.begin('/read', 'GET')
    shop.wait_until(lambda: shop.api.seen('/read'), 15)
    assert late.read_response().outcome == 'not_sent'
    read.abort()
    shop.respond(201)
    shop.wait_until(lambda: shop.send().status == 201, 10)
    assert len(shop.api.seen('/pay')) == 4


def test_lost_writes_become_unknown_after_the_recovery(shop: SlowShop) -> None:
    """So their recovery need not wait for the timeout. They do not start a second pause."""
    shop.api.default = hang()
    shop.open({})
    for each in shop.begin_all(3):
        each.close()
    shop.wait_until(lambda: shop.metric('paused'), 35)
    shop.recover()
    assert shop.send().status == 201
    shop.wait(2)
    shop.clock.advance(125)
    eventually(lambda: shop.metric('unknown_total') == 3)
    assert shop.metric('pauses_total') == 1


def test_hang_of_only_writes_pauses_once_their_clients_have_left(shop: SlowShop) -> None:
    """A trial that hangs does not keep the next one waiting."""
    shop.api.always('/pay', hang())
    shop.open({})
    for each in shop.begin_all(3):
        each.close()
    shop.clock.advance(121)
    eventually(lambda: shop.metric('paused'))
    shop.recover()
    shop.begin_all(1)
    shop.api.always('/pay', answer(201))
    shop.wait(32)
    shop.wait_until(lambda: shop.send().status == 201, 5)
