"""A loop that invents a new invoice ID for each payment stops at its cap, on any gateway and across kills."""
import concurrent.futures
import contextlib
import itertools
import threading
import time

import pytest

from harness.client import Closed
from harness.periods import DAY, within_one_day  # noqa: F401
from harness.upstream import Hold, created, held
from harness.waiting import eventually
from harness.webhooks import SECRET, private_file

CONNECTIONS, PAYMENTS, AMOUNT = 64, 200, 49
CAPS = {'count': {'writes': PAYMENTS, 'per': 'day'},
        'amount': {'amount': 'amount', 'max': (PAYMENTS + 1) * AMOUNT - 1, 'currency': 'EUR', 'per': 'day'}}
ACTION = {'route': 'POST /payments', 'unique': {'by': ['invoice']}, 'unknown_fields': 'keep',
          'fields': {'amount': {'type': 'money', 'currency': 'EUR', 'unit': 'minor', 'required': True}}}


def pay(gateway, key, invoice, connection=None):
    return gateway.post('/payments', headers={'Counterfoil-Key': key, 'Prefer': 'wait=0'}, connection=connection,
                        json={'invoice': invoice, 'amount': AMOUNT})


class Loop:
    """Each connection pays new invoices until it has been refused three times. It reconnects after a kill."""

    def __init__(self, key):
        self.key, self.numbers, self.responses = key, itertools.count(), {}
        self.is_stopped = threading.Event()

    def run(self, gateway):
        refusals = 0
        while refusals < 3 and not self.is_stopped.wait(0.1):
            with contextlib.suppress(Closed, OSError), gateway.connect() as connection:
                while refusals < 3 and not self.is_stopped.is_set():
                    invoice = f'INV-{next(self.numbers)}'
                    self.responses[invoice] = pay(gateway, self.key, invoice, connection)
                    refusals += self.responses[invoice].status == 429

    @contextlib.contextmanager
    def running(self, gateways):
        with concurrent.futures.ThreadPoolExecutor(CONNECTIONS) as pool:
            connections = [pool.submit(self.run, gateways[n % 2]) for n in range(CONNECTIONS)]
            try:
                yield
                eventually(lambda: all(each.done() for each in connections), what='refusals on every connection')
            finally:
                self.is_stopped.set()
        self.is_stopped.clear()
        for each in connections:
            each.result()

    def invoices(self, status):
        return [invoice for invoice, response in self.responses.copy().items() if response.status == status]


def seconds_until_midnight():
    return DAY - time.time() % DAY


def kill_twice_under_load(loop, gateways, upstream):
    """The first kill meets claims at any stage. The second comes while the upstream has a write of each connection."""
    hold = Hold()
    upstream.plan('/payments', *[created()] * 60)
    upstream.always('/payments', held(hold))
    with loop.running(gateways):
        eventually(lambda: len(loop.responses) >= 10)
        gateways[0].kill9()
        gateways[0].restart()
        upstream.wait_seen('/payments', 60 + CONNECTIONS)
        gateways[1].kill9()
        gateways[1].restart()
        hold.release()


def notifications(cluster, upstream):
    upstream.wait_seen('/hook')
    eventually(lambda: cluster.sql('SELECT count(*) FROM counterfoil.notice WHERE due_ms > 0') == '0')
    return [(seen.json()['type'], seen.json()['data']['account']) for seen in upstream.seen('/hook')]


@pytest.mark.parametrize('cap', CAPS)
def test_loop_makes_no_payment_beyond_its_cap(pair, cluster, upstream, tmp_path, cap):
    notify = {'url': upstream.url + '/hook', 'events': ['caps'],
              'secret_file': private_file(tmp_path / 'secret', SECRET.encode())}
    gateways = pair(version=2, undeclared='deny', notify=notify, actions={'payments': {**ACTION, 'caps': [CAPS[cap]]}})
    key, other_key = (gateways[0].key(account, 'agent')['key'] for account in ('runaway', 'other'))
    eventually(lambda: pay(gateways[1], other_key, 'OTHER').status == 201)
    loop, mark = Loop(key), upstream.mark()
    kill_twice_under_load(loop, gateways, upstream)

    # Only a claim whose gateway died before sending it can have used the cap without a payment.
    paid = [seen.json()['invoice'] for seen in upstream.seen('/payments', mark)]
    lost = {f'INV-{n}' for n in range(next(loop.numbers))} - set(loop.responses)
    unknown = {invoice for invoice in lost - set(paid) if pay(gateways[0], key, invoice).status != 429}
    assert len(set(paid)) == len(paid) == PAYMENTS - len(unknown)
    assert lost & set(paid) and set(loop.invoices(201)) <= set(paid) - set(loop.invoices(429))
    assert notifications(cluster, upstream) == [('cap.reached', 'runaway')]

    # With no gateway left that saw the spending, the cap still holds and does not notify again.
    for gateway in gateways:
        gateway.kill9()
        gateway.restart()
    with loop.running(gateways):
        for invoice, gateway in zip(loop.invoices(201), itertools.cycle(gateways)):
            retry = pay(gateway, key, invoice)
            assert (retry.outcome, retry.body) == ('replayed', loop.responses[invoice].body)
    longest, refusal = seconds_until_midnight(), pay(gateways[1], key, 'ONE-MORE')
    assert (refusal.status, refusal.slug) == (429, 'cap-exceeded')
    assert seconds_until_midnight() - 5 <= int(refusal.one('Retry-After')) <= longest + 5
    assert upstream.effects('/payments', mark) == len(paid)
    assert notifications(cluster, upstream) == [('cap.reached', 'runaway')]

    # Another account has its own cap, and a refusal has reserved no invoice.
    for gateway, invoice in zip(gateways, loop.invoices(429)):
        assert pay(gateway, other_key, invoice).outcome == 'created'
    assert upstream.effects('/payments', mark) == len(paid) + 2
