"""Signing in and out with old links, several tabs and a gateway that is down."""
import contextlib
from typing import Iterator

from harness.gate import Gate
from harness.upstream import Upstream

from page import Page
from test_console import AGENT, ask, key_of


@contextlib.contextmanager
def other_tab(page: Page) -> Iterator[None]:
    first = page.driver.current_window_handle
    page.driver.switch_to.new_window('tab')
    try:
        yield
    finally:
        page.driver.close()
        page.driver.switch_to.window(first)


def test_sign_out_while_the_gateway_is_down(page: Page, gate: Gate) -> None:
    page.use_link()
    gate.stop()
    page.press('Sign out')
    page.wait_text('You are still signed in. Cannot reach the gateway.')
    gate.restart()
    # PostgreSQL keeps the session, and with SQLite the tab notices that it has ended.
    page.driver.execute_script('document.querySelector("#who button")?.click()')
    page.write('#sign-in-key', key_of(gate, 'operator')[1] + '\n')
    page.wait_text('operator-ada')


def test_new_link_after_old_ones(page: Page, gate: Gate) -> None:
    old = page.use_link()
    page.press('Sign out')
    page.wait_text('Run counterfoil console on')
    for _ in range(3):
        page.driver.get(old)
        page.wait_text('This link has been used or has expired. Run counterfoil console')
    page.driver.execute_script('''
        const send = window.fetch;
        window.signIns = 0;
        window.fetch = async (url, options) => {
            const response = await send(url, options);
            window.signIns += options.method === 'POST';
            if (response.status === 401)
                await new Promise((resolve) => setTimeout(resolve, 200));
            return response;
        };''')
    new = page.new_link()
    page.driver.get(old)
    page.driver.get(new)
    page.wait_text('No operations yet')
    assert page.driver.execute_script('return window.signIns') == 2 and 'has been used' not in page.text


def test_link_in_a_tab_that_is_signed_in(page: Page, gate: Gate) -> None:
    page.sign_in(key_of(gate, 'auditor')[1])
    page.wait_text('auditor-ada')
    link = page.use_link()
    page.wait_text('admin-token')
    page.driver.get(link)
    page.wait_text('This link has been used')
    assert 'Sign out' in page.text


def test_second_tab_leaves_the_first_signed_in(page: Page, gate: Gate, upstream: Upstream) -> None:
    id = ask(gate, 'tabs')
    page.use_link()
    page.press('Approve…', id)
    with other_tab(page):
        page.use_link()
    page.press('Approve request', id)
    gate.wait_state(id, 'completed', account=AGENT)
    page.wait_text('Approved.')
    assert upstream.effects('/v1/refunds') == 1


def test_decision_is_not_made_as_another_tabs_user(page: Page, gate: Gate) -> None:
    id = ask(gate, 'tabs')
    page.sign_in(key_of(gate, 'approver')[1])
    page.press('Approve…', id)
    with other_tab(page):
        page.use_link()
        page.wait_text('admin-token')
    page.press('Approve request', id)
    page.wait_text('Another tab has signed in as a different user')
    assert 'admin-token' in page.text and gate.operation(id, AGENT)['state'] == 'awaiting_approval'
