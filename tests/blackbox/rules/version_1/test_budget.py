"""The cases of ../test_budget.py that only version 1 has."""
from harness.upstream import answer

from .. import test_budget
from ..test_budget import assert_refused

config_of_file = test_budget.config_of_file
shop = test_budget.shop


def test_what_was_not_sent_counts_until_it_is_cancelled(shop, upstream, gate):
    # Shows that an operation that may yet be sent keeps its part, and gives it back when cancelled.
    shop.pay()
    upstream.plan(shop.refunds, answer(429, works=False))
    queued = shop.refund(1, 6000)
    assert queued.state == 'queued'
    assert_refused(shop.refund(2, 5000), left=4000)
    cancel = f'/.counterfoil/operations/{queued.operation}/cancel'
    assert gate.request('POST', cancel, account=shop.account).status == 200
    assert shop.refund(2, 5000).outcome == 'created'
    assert shop.went_out() == 5000
