"""`finish` and `unique.hold` on two gateways. No client retries, and effects are counted at the upstream."""
import collections
import json
import random
import threading
import time
import urllib.parse

import pytest

from harness.rules import told
from harness.upstream import Hold, behaviour
from harness.waiting import WAIT_SECONDS, eventually

SETTLE_SECONDS = 2
REFUNDS = {
    'route': 'POST /refunds', 'unique': {'by': ['order_id']}, 'finish': '10m',
    'probe': {'get': '/refunds?order_id={order_id}', 'found': {'status': 200, 'at': '/data/0', 'as': 201},
              'absent': {'status': 200, 'empty': '/data'}, 'settle': f'{SETTLE_SECONDS}s', 'every': '200ms'},
}
FILE = {'version': 2, 'accounts': {'from': 'credential'}, 'store_lease': '4s', 'actions': {'refunds': REFUNDS}}
# Whether the refund is made, and the status. None closes the connection.
HEALTHY = True, 201
FAULTS = ERROR_BEFORE, ERROR_AFTER, CLOSE_BEFORE, CLOSE_AFTER = (False, 503), (True, 503), (False, None), (True, None)


class Shop:
    """An API that does not deduplicate. Each order has its own list of faults, and one request can be stalled."""

    def __init__(self, upstream):
        self.lock = threading.Lock()
        self.refunds, self.posts = [], collections.Counter()
        self.posted_at = {}
        self.faults = collections.defaultdict(list)
        self.stalls, self.stall = lambda step, order: False, Hold()
        upstream.always('/refunds', behaviour(lambda exchange: self.serve(exchange)))

    def made(self):
        with self.lock:
            return collections.Counter(refund['order_id'] for refund in self.refunds)

    def serve(self, exchange):
        request = exchange.request
        with self.lock:
            order, status, document = self.create(request.json()) if request.method == 'POST' else self.search(request)
            is_stalled = not self.stall.entered.is_set() and self.stalls(self.step(request, order), order)
            if is_stalled:
                self.stall.entered.set()
        if is_stalled:
            self.stall.released.wait(WAIT_SECONDS)
        if status:
            exchange.answer(status, [('Content-Type', 'application/json')], json.dumps(document).encode())
        else:
            exchange.close()

    def step(self, request, order):
        """What the gateway is doing, and how often it has sent this refund."""
        is_settled = time.monotonic() - self.posted_at.get(order, 0) >= SETTLE_SECONDS
        return 'send' if request.method == 'POST' else 'settled probe' if is_settled else 'probe', self.posts[order]

    def create(self, fields):
        order = fields['order_id']
        self.posts[order] += 1
        self.posted_at[order] = time.monotonic()
        is_made, status = self.faults[order].pop(0) if self.faults[order] else HEALTHY
        refund = {'id': f're_{len(self.refunds)}', **fields}
        if is_made:
            self.refunds.append(refund)
        return order, status, refund if status == 201 else {'message': 'Unavailable'}

    def search(self, request):
        order = dict(urllib.parse.parse_qsl(urllib.parse.urlsplit(request.target).query))['order_id']
        return order, 200, {'data': [refund for refund in self.refunds if refund['order_id'] == order]}


@pytest.fixture
def shop(upstream):
    shop = Shop(upstream)
    yield shop
    shop.stall.release()


def refund(gateway, order):
    """The response, or None if the gateway died."""
    return told(gateway, '/refunds', None, json={'order_id': order, 'amount': 4900}, account='Bearer shop')


def is_at(step, moment):
    """On a busy machine, the first probe can already be a settled one."""
    return step[0].endswith(moment[0]) and step[1] == moment[1]


def states(gateway):
    listed = gateway.operator('/api/operations?limit=200').json()['operations']
    return collections.Counter(operation['state'] for operation in listed)


def wait_completed(gateway):
    """Returns the number of stored writes."""
    eventually(lambda: set(states(gateway)) == {'completed'}, 3 * WAIT_SECONDS, lambda: states(gateway))
    return states(gateway)['completed']


@pytest.mark.parametrize('moment, faults', [
    pytest.param(('send', 1), [ERROR_BEFORE], id='first attempt, unmade'),
    pytest.param(('send', 1), [HEALTHY], id='first attempt, made'),
    pytest.param(('probe', 1), [CLOSE_BEFORE], id='first probe, unmade'),
    pytest.param(('probe', 1), [CLOSE_AFTER], id='first probe, made'),
    pytest.param(('settled probe', 1), [ERROR_BEFORE], id='probe that proves absence'),
    pytest.param(('send', 2), [ERROR_BEFORE, ERROR_BEFORE], id='resend, unmade'),
    pytest.param(('send', 2), [CLOSE_BEFORE, HEALTHY], id='resend, made'),
    pytest.param(('probe', 2), [ERROR_BEFORE, CLOSE_BEFORE], id='probe after a resend, unmade'),
    pytest.param(('probe', 2), [ERROR_BEFORE, ERROR_AFTER], id='probe after a resend, made'),
])
@pytest.mark.parametrize('killed', ['receiver', 'both'])
def test_refund_is_made_once_after_a_kill(pair, shop, background, killed, moment, faults):
    # Shows that another process finishes the refund of a gateway that dies while the API has its request.
    receiver, other = pair(**FILE)
    shop.faults['O-1'] = list(faults)
    shop.stalls = lambda step, order: is_at(step, moment)
    background(refund, receiver, 'O-1')
    shop.stall.wait_entered()
    receiver.kill9()
    if killed == 'both':
        other.kill9()
        other.restart()
    shop.stall.release()

    assert wait_completed(other) == 1 and shop.made() == {'O-1': 1}
    replay = refund(other, 'O-1')
    assert (replay.outcome, replay.json()['id']) == ('replayed', 're_0') and shop.made() == {'O-1': 1}


@pytest.mark.parametrize('seed', range(3))
def test_every_stored_refund_is_made_once(pair, shop, upstream, background, seed):
    # Shows that for 60 refunds with up to three faults each, while the gateways are killed in turn.
    chance = random.Random(seed)
    gateways = pair(**FILE, upstreams={'default': {'url': upstream.url, 'pause': False}})  # a pause would store few
    responses = {}
    for batch, moment in enumerate([('send', 1), ('settled probe', 1), ('send', 2), ('probe', 2)]):
        orders = [f'O-{batch}-{number}' for number in range(15)]
        shop.faults.update({order: chance.choices(FAULTS, k=chance.randrange(4)) for order in orders})
        shop.faults[stalled := chance.choice(orders)] = [ERROR_BEFORE, chance.choice(FAULTS)]
        shop.stall = Hold()
        shop.stalls = lambda step, order, wanted=stalled, moment=moment: order == wanted and is_at(step, moment)
        sent = {order: background(refund, chance.choice(gateways), order) for order in orders}
        shop.stall.wait_entered()
        gateways[batch % 2].kill9()
        shop.stall.release()
        responses |= {order: future.result() for order, future in sent.items()}
        gateways[batch % 2].restart()

    stored = wait_completed(gateways[0])
    made = shop.made()
    assert set(made.values()) == {1} and len(made) == stored
    answered = {order: response for order, response in responses.items() if response is not None}
    assert answered.keys() <= made.keys()
    assert {response.status == 201 or b'You can go on' in response.body for response in answered.values()} == {True}
