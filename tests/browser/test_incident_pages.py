"""The console during an incident, with thousands of operations."""
import time

import pytest

from harness.gate import Gate
from harness.rules import at_once, money, needed, ruled, text
from harness.upstream import Upstream, drop
from harness.waiting import eventually

pytestmark = pytest.mark.slow

AGENT = 'Bearer the-billing-agent'
UNKNOWN, APPROVALS, COMPLETED = 1137, 137, 1000
ACTIONS = {
    'payments.create': {
        'route': 'POST /v1/payments', 'summary': 'Pay {amount} for {invoice_id}', 'unique': {'by': ['invoice_id']},
        'fields': {**money(), 'invoice_id': needed(), 'customer': text(), 'card': text(secret=True)}},
    'refunds.create': {
        'route': 'POST /v1/refunds', 'summary': 'Refund {amount} of {payment_id}',
        'fields': {**money(), 'payment_id': needed()}, 'approval': {'when': 'always', 'reversible': False}},
}


def pay(gate, n, task='invoicing', customer='Acme GmbH'):
    body = {'amount': 4900 + n, 'currency': 'EUR', 'invoice_id': f'INV-{n}', 'customer': customer, 'card': 'tok_secret'}
    return gate.post('/v1/payments', f'f81d4fae-7dec-11d0-a765-{n:012}', account=AGENT, json=body,
                     headers=[('Counterfoil-Task', task)])


@pytest.fixture(scope='module')
def upstream():
    server = Upstream()
    server.always('/v1/payments', drop())
    yield server
    server.stop()


@pytest.fixture(scope='module')
def gate(upstream, tmp_path_factory):
    settings = ruled(upstream, ACTIONS, audit={'checkpoint_interval': '1s'})
    running = Gate(tmp_path_factory.mktemp('gate'), None, settings).start()

    def fill(worker):
        for n in range(worker, COMPLETED, 8):
            assert running.post('/v1/tickets', f'ticket-key-{n}', account=AGENT).status == 201
        for n in range(worker, APPROVALS, 8):
            body = {'amount': 100 + n, 'currency': 'EUR', 'payment_id': f'pay_{n}'}
            assert running.post('/v1/refunds', f'refund-key-{n}', account=AGENT, json=body).status == 202
        for n in range(worker, UNKNOWN - 1, 8):
            assert pay(running, n).status == 504
    try:
        at_once(8, fill)
        pay(running, UNKNOWN, 'manual', '<img src=x>')
        running.post('/v1/' + 'long' * 60, 'k' * 255, account=AGENT)
        yield running
    finally:
        running.stop()


def visit(page, where, selector):
    page.open(where)
    page.driver.refresh()
    return page.wait_for(selector)


def shown_ids(page):
    return set(page.driver.execute_script(
        'return [...document.querySelectorAll("[data-operation]")].map((card) => card.dataset.operation)'))


def check_approvals(page):
    visit(page, 'approvals', 'article')
    page.wait_text('137 pending approvals')
    assert page.all('article')[0].size['height'] < 90 and 'Approve…' not in page.buttons()
    page.all('article summary')[2].click()
    page.button('Approve…')
    page.shot('incident-approvals')
    seen = shown_ids(page)
    while len(seen) < APPROVALS:
        page.click(lambda: next((link for link in page.all('.pager a') if link.text == 'Next'), None), 'a next page')
        seen |= page.wait(lambda: shown_ids(page) - seen, 'other approvals')
    assert len(seen) == APPROVALS


def check_unknown_payment(page, gate):
    visit(page, f'unknown?business_key=INV-{UNKNOWN}', 'article')
    card = page.text_of('article')
    for shown in ('Pay 60.37 EUR for “INV-1137”', '••••', '<img src=x>'):
        assert shown in card
    assert 'tok_secret' not in page.driver.page_source and not page.all('main img')
    for _ in range(3):
        id = pay(gate, 0).operation
    visit(page, f'operations/{id}', '.timeline')
    page.wait_text('forwarded once, held 3 requests')
    assert [len(page.all(f'.timeline .{kind}')) for kind in ('forwarded', 'blocked')] == [1, 3]
    assert 'upstream' in page.text_of('.timeline')
    page.shot('incident-operation')


def check_time_filters(page):
    tomorrow = time.strftime('%Y-%m-%dT%H:%M', time.localtime(time.time() + 86400))
    for where, row in (('operations', 'tbody tr'), ('unknown', 'article'), ('approvals', 'article'), ('audit', 'td')):
        visit(page, f'{where}?from=2020-01-01T00:00:00Z', row)
        page.driver.execute_script('document.querySelector("[name=from]").value = arguments[0]', tomorrow)
        page.press('Search')
        page.wait_for('.empty')


def check_nothing_is_clipped(page):
    for where in ('operations', 'audit', 'unknown'):
        visit(page, where, 'tbody tr, article')
        for width in (360, 1024, 1220, 1280):
            page.look(width)
            page.driver.execute_script('document.querySelector("table")?.scrollIntoView()')
            if width in (360, 1280):
                page.shot(f'incident-{where}-{width}')
            assert not page.is_wider_than_screen(), (where, width)
            assert page.driver.execute_script(
                'return [...document.querySelectorAll(".scroll")].every((box) => box.scrollWidth <= box.clientWidth)')


def check_bulk_resolution(page, gate):
    def left():
        return gate.operator('/api/operations/count?state=unknown').json()['count']

    visit(page, 'unknown?task=invoicing', 'article')
    for box in page.all('.selectable > input')[:2]:
        box.click()
    for start, count, after in (('Resolve 2 selected…', '2', UNKNOWN - 2), ('Resolve all 1,134…', '1,134', 1)):
        before = left()
        page.press(start)
        page.write('select[name=outcome]', 'Executed')
        page.write('textarea', 'On the settlement report.')
        page.shot('incident-bulk')
        assert left() == before
        page.press(f'Resolve {count} operations')
        eventually(lambda: left() == after, 120)
        page.wait_text(f'Resolved {count} operations.')


def test_an_incident(page, gate, upstream):
    page.use_link()
    visit(page, 'overview', '.figure')
    for shown in ('137\npending approvals', '1,137\nunknown', 'Unknown\n1,137'):
        page.wait_text(shown)
    check_approvals(page)
    check_unknown_payment(page, gate)
    check_time_filters(page)
    check_nothing_is_clipped(page)
    check_bulk_resolution(page, gate)
    assert upstream.effects('/v1/payments') == UNKNOWN
