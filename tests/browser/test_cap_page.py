"""The console shows what each account has used of its caps."""
import json

import pytest

from harness.billing import ACTIONS, Billing, settings
from harness.gate import Gate
from harness.periods import within_one_day  # noqa: F401
from harness.rules import money, needed


@pytest.fixture
def gate(upstream, tmp_path):
    caps = [{'writes': 100, 'per': 'day'}, {'amount': 'amount', 'max': 6000, 'currency': 'EUR', 'per': 'day'}]
    payments = ACTIONS['payments'] | {'fields': money() | {'invoice': needed()}, 'caps': caps}
    running = Gate(tmp_path / 'gate', None, json.dumps(settings(upstream, payments=payments))).start()
    yield running
    running.stop()


def test_overview_leads_to_a_cap_that_refused(page, gate, upstream):
    # The open overview learns of the refusal. That cap is listed first, and leads to its account's writes.
    acme, globex = Billing(gate, upstream), Billing(gate, upstream, 'globex')
    acme.send('/payments', invoice='INV-1', amount=4900, currency='EUR')
    globex.send('/payments', invoice='INV-2', amount=5900, currency='EUR')
    page.use_link()
    page.wait_text('INV-2')
    assert acme.send('/payments', invoice='INV-3', amount=4900, currency='EUR').status == 429
    page.wait_text('The cap of 60.00 EUR per day on payments has refused writes from acme')
    page.click(lambda: page.wait_for('.notice a'), 'the link')
    page.wait_text('Remaining')
    rows = ' '.join(page.text_of('tbody').split())
    assert rows.startswith('acme payments 60.00 EUR per day 49.00 11.00 Has refused a write')
    assert 'globex payments 100 writes per day 1 99' in rows
    page.click(lambda: page.wait_for('tbody a'), 'the action')
    page.wait_text('INV-1')
    assert 'INV-2' not in page.text and upstream.effects() == 2
