"""stripe-node against a mock that honours idempotency keys. Each call has a new stripe-node-retry- key."""
import pathlib

import pytest

from comparison.trial import Scenario, cases, compare
from profiles import mocks

SCENARIOS = {
    'pay': Scenario('retry node "$PAY"', {'payments': 1}, 'POST ', is_idempotent=False),
    'repeats': Scenario('once node "$PAY"; once node "$PAY"', {'payments': 2}),
}


class Stripe(mocks.Mock):
    tls = None

    def respond(self, request):
        key = request.get('Idempotency-Key')
        return self.create(key, form=request.body.decode()), 200

    def prepare(self, name, home, url):
        return {'STRIPE_URL': url, 'PAY': str(pathlib.Path(__file__).with_name('pay.mjs'))}

    def state(self, name):
        return {'payments': sum(name in payment['form'] for payment in self.made)}


@pytest.fixture
def stripe(upstream):
    mock = Stripe()
    mock.port = upstream.port
    upstream.default = mock
    return mock


@cases(SCENARIOS)
def test_never_worse(stripe, scenario, fault, certs, tmp_path, record_property):
    compare(stripe, scenario, fault, certs, tmp_path, record_property)
