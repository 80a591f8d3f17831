"""stripe-node against a mock that honours idempotency keys. Each call has a new stripe-node-retry- key."""
import pathlib

import pytest

from comparison.trial import Scenario, cases, compare
from declared import PER_CONTENT
from profiles.apis import stripe as api
from profiles.relay import send

SCENARIOS = {
    'pay': Scenario('retry node "$PAY"', {'payments': 1}, 'POST ', is_idempotent=False),
    'repeats': Scenario('once node "$PAY"; once node "$PAY"', {'payments': 2}),
}


class Stripe(api.Stripe):
    tls = None
    actions = {'payment_intents.create': PER_CONTENT}
    settings, upstream_settings = {}, {'profile': 'stripe'}

    def __call__(self, exchange):
        send(exchange, self.respond(exchange.request))

    def prepare(self, name, home, url):
        return {'STRIPE_URL': url, 'PAY': str(pathlib.Path(__file__).with_name('pay.mjs'))}

    def state(self, name):
        return {'payments': sum(payment['description'] == name for payment in self.lists['payments'])}


@pytest.fixture
def stripe(upstream):
    mock = Stripe()
    mock.port = upstream.port
    upstream.default = mock
    return mock


@cases(SCENARIOS)
def test_never_worse(stripe, scenario, fault, certs, tmp_path, record_property):
    compare(stripe, scenario, fault, certs, tmp_path, record_property)
