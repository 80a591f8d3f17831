"""The console shows business keys and refused retries, and can free a key."""
import pytest
from selenium.webdriver.support.select import Select

from harness.billing import Billing, settings
from harness.gate import Gate
from harness.rules import op
from harness.run import Shell
from harness.upstream import created, drop


@pytest.fixture
def gate(upstream, tmp_path):
    running = Gate(tmp_path / 'gate', None, settings(upstream)).start()
    yield running
    running.stop()


@pytest.fixture
def job(gate, upstream):
    return Billing(gate, upstream)


def wait_for_texts(page, texts):
    def look():
        shown = ' '.join(page.driver.execute_script('return document.body.innerText').split())
        return all(text in shown for text in texts) and shown
    return page.wait(look, str(texts))


def test_lists_show_business_keys(page, job):
    # A key stays text, and a long one does not widen the page.
    keys = job.write_every_kind()
    job.pay('<img src=x>' + 'W' * 300)
    page.use_link()
    for where, texts in {'operations': [*keys, '<img src=x>'], 'approvals': ['OUT-1', 'OUT-2', 'task close-may'],
                         'locks': ['INV-429'], 'overview': ['INV-502', 'Unknown 1 Not sent 1'],
                         'unknown': ['payments INV-502']}.items():
        page.open(where)
        shown = wait_for_texts(page, texts)
        assert 'generated-' not in shown and 'hunter2' not in page.driver.page_source and not page.all('main img')
        for width in 390, 1280:
            page.look(width)
            assert not page.is_wider_than_screen()
    page.press('Mark as executed…')
    page.wait_text('The client’s retry will get 410')


def test_refusal_is_found_and_its_key_freed(page, job, upstream):
    # The open list shows the refusal without a reload. Only an operator can free the key, and needs a reason.
    paid = job.pay('INV-1').operation
    job.pay('INV-2')
    page.sign_in(job.gate.key('acme', 'ann', 'approver')['key'])
    page.wait_text('INV-2')
    assert job.pay('INV-1', 490).status == 422 and Billing(job.gate, upstream, 'globex').pay('INV-1').status == 403
    page.wait_text('2 refused\nAnother caller\nDiffers in amount')
    page.open('operations')
    page.click(lambda: page.wait_for('summary'), 'the filters')
    Select(page.wait_for('[name=refused]')).select_by_value('true')
    page.press('Search')
    page.wait(lambda: 'INV-1' in (text := page.text) and 'INV-2' not in text, 'only the refused write')
    page.open(f'operations/{paid}')
    page.wait_text('2 retries were refused')
    assert 'Free the' not in page.text

    page.forget()
    page.use_link()
    page.open(f'operations/{paid}')
    page.click(lambda: page.wait_for('summary'), 'the form')
    page.wait_text('the write can happen twice')
    page.press('Free the key')
    assert page.all('[name=why]:invalid')
    page.write('[name=why]', 'voided at the bank')
    page.press('Free the key')
    page.wait_text('Its business key was freed')
    assert 'Free the' not in page.text and upstream.effects() == 2
    assert job.pay('INV-1', 490).status == 201 and upstream.effects() == 3


@pytest.mark.slow
def test_run_shows_business_keys(page, gate, upstream, tmp_path):
    # The screenshot `console` is docs/images/console.png.
    upstream.plan('/payments', created(), created(), drop())
    agent = tmp_path / 'billing-agent'
    agent.write_text('#!/bin/sh\n' + ''.join(
        f'curl -sd invoice=INV-{invoice} -d amount={amount} {upstream.url}/payments\n'
        for invoice, amount in ((7, 49), (7, 49), (8, 25), (8, 250), (9, 12), (9, 12))))
    agent.chmod(0o700)
    ran = Shell(tmp_path).under(('--data', gate.data), [agent])
    assert upstream.effects() == 3, ran.stderr
    page.use_link()
    page.open('runs')
    page.click(lambda: page.wait_for('main tbody a[href*=runs]'), 'the run')
    page.wait(lambda: [key.text[-1] for key in page.all('td .key')] == list('778899'), 'the keys')
    page.wait_text('Differs in amount')
    page.look(1280, 745)
    page.shot('console')


def test_erased_write(page, job):
    # Its 410 is no replay, and its page offers nothing that needs the erased values.
    paid = job.pay('INV-1').operation
    assert op(job.gate, 'erase', paid, '--why', 'customer request').returncode == 0
    assert job.pay('INV-1').status == 410
    page.use_link()
    page.wait_text('1 refused\nNo stored response')
    row = page.text_of('tbody')
    assert 'erased' in row and 'replayed' not in row and '(erased)' in op(job.gate, 'list').stdout
    page.open(f'operations/{paid}')
    page.wait_text('An operator erased')
    assert not any(text in page.text for text in ('INV-1', 'Add response', 'Show response'))
