"""Every way to an approval shows the whole request before it offers the button."""
import gzip
import json

import pytest
from selenium.webdriver.common.keys import Keys

from harness.chat import CONSOLE, Chat
from harness.mcp_http import Site
from harness.people import Person, cli, on_terminal

MIB = 1 << 20
JSON, FORM, TEXT = 'application/json', 'application/x-www-form-urlencoded', 'text/plain'
APPROVED = {'approval': {'when': 'always'}, 'unique': {'by': ['invoice']}, 'may_differ': ['amount']}
ACTIONS = {
    'refund': {'route': 'POST /refunds', 'max_body': '2MiB', **APPROVED},
    'payment': {'route': 'POST /payments', 'fields': {'invoice': {'type': 'string'}}, 'unknown_fields': 'keep',
                **APPROVED},
    'credit': {'route': 'POST /graphql', 'mutation': 'credit', **APPROVED},
    'reminder': {'route': 'POST /reminders', 'approval': {'when': 'always'}},
    'tool': {'tool': 'remote/write', **APPROVED},
}
REFUND = b'{"invoice":"INV-7","amount":4900}'
# The target, content type and body of a request, and what its card must show.
REQUESTS = {
    'json': ('/refunds', JSON, b'{\r\n\t"invoice": "INV-7",\r\n\t"to": [9007199254740993, "a, \\"b\\": {"]}',
             '{\n  "invoice": "INV-7",\n  "to": [\n    9007199254740993,\n    "a, \\"b\\": {"\n  ]\n}'),
    'fields': ('/payments', JSON, REFUND, '"amount": 4900'),
    'form': ('/refunds', FORM, b'invoice=INV-7&amount=4900', 'invoice=INV-7&amount=4900'),
    'form-with-fields': ('/payments', FORM, b'invoice=INV-7&amount=4900', '"amount": "4900"'),
    'query': ('/refunds?invoice=INV-7&amount=4900', TEXT, b'', 'This request has no body.'),
    'markup': ('/refunds?invoice=INV-7', TEXT, '<b>pay</b>\n\u202e49'.encode(), '<b>pay</b>\n\\u{202E}49'),
    'repeated-name': ('/refunds?invoice=INV-7', TEXT, b'{"amount":490,"amount":49}', '"amount": 490,\n  "amount": 49'),
    'long': ('/refunds', JSON, json.dumps({'invoice': 'INV-7', 'memo': 'word ' * 4000, 'amount': 4900}).encode(),
             '"amount": 4900'),
    'graphql': ('/graphql', JSON, b'{"query": "mutation { credit(invoice: \\"INV-7\\", amount: 4900) { id } }"}',
                '"amount": 4900'),
}
# Replaces the console's requests for one approval with `window.intercept(send)`, while that is set.
INTERCEPT = '''
    const fetch = window.fetch;
    window.fetch = (path, options) => (window.intercept && /approvals\\/op_\\w+$/.test(path)
        ? window.intercept(() => fetch(path, options)) : fetch(path, options));
    window.intercept = '''


@pytest.fixture
def chat():
    receiver = Chat()
    yield receiver
    receiver.stop()


@pytest.fixture
def site(upstream, chat, tmp_path):
    site = Site(tmp_path)
    upstreams = {'default': {'url': upstream.url}, **json.loads(site.settings())['upstreams']}
    yield site.start(version=2, undeclared='deny', upstreams=upstreams, actions=ACTIONS, tokens={'max_wait': '0s'},
                     **chat.settings())
    site.stop()


@pytest.fixture
def gate(site):
    return site.gate


@pytest.fixture
def submit(gate, page):
    """Signs in. submit(...) then sends a request that needs approval, and returns its operation's ID."""
    key = gate.key('shop', 'bot')['key']
    page.use_link()

    def send(target='/refunds', content_type=JSON, body=REFUND, headers=None):
        response = gate.post(target, body=body,
                             headers={'Counterfoil-Key': key, 'Content-Type': content_type, **(headers or {})})
        assert response.state == 'awaiting_approval', response
        return response.get('Operation-Id')
    return send


def above_the_button(page, operation=None):
    """The text of the card, as soon as it offers approval."""
    def read():
        button = page.button('Approve…', operation)
        return page.driver.execute_script('return arguments[0].closest("article").innerText', button)
    return page.wait(read, 'the card').partition('Approve…')[0]


def assert_shown(page, operation=None, expected='"amount": 4900'):
    shown = above_the_button(page, operation)
    assert expected in shown and 'Business key\nINV-7' in shown and 'null' not in shown


def follow(page, selector):
    page.click(lambda: page.wait_for(selector), selector)


def test_every_way_shows_the_request(page, submit, chat, upstream):
    # The action has no fields, so its body is not in the list of approvals.
    page.open('approvals')
    page.wait_text('No pending approvals')
    operation = submit(headers={'Counterfoil-Task': 'month-end', 'Counterfoil-Attempt': 'first'})
    assert_shown(page)  # by a live update
    assert 'Task\nmonth-end' in above_the_button(page)
    page.shot('approval-without-fields')

    review = [f'main a[href="#/operations/{operation}"]', f'main a[href="#/approvals/{operation}"]']
    for start, links in [('locks', ['#nav-approvals']), ('overview', ['main a[href="#/approvals"]']),
                         ('overview', review), ('operations?search=INV-7', review), ('operations?run=first', review)]:
        page.open(start)
        for link in links:
            page.wait_no_text('Approve…')
            follow(page, link)
        assert_shown(page)
    for url in page.url, chat.messages()[0].link.replace(CONSOLE, page.url), page.url + '/#/approvals?account=shop':
        page.leave()
        page.driver.get(url)
        assert_shown(page)

    page.press('Approve…')
    page.press('Approve request')
    upstream.wait_seen('/refunds')
    assert upstream.last('/refunds').body == REFUND


@pytest.mark.parametrize('kind', REQUESTS)
def test_every_kind_of_request_is_shown(page, submit, kind):
    # No part of it is hidden by scrolling, even on a phone.
    target, content_type, body, expected = REQUESTS[kind]
    submit(target, content_type, body)
    page.look(width=390)
    page.open('approvals')
    assert_shown(page, expected=expected)
    assert target in above_the_button(page) and not page.is_wider_than_screen()
    assert page.driver.execute_script(
        'return [...document.querySelectorAll("pre")].every((pre) => pre.scrollHeight <= pre.clientHeight)')
    page.shot(f'approval-{kind}')


@pytest.mark.slow
def test_list_is_reviewed_with_the_keyboard(page, submit, site):
    # A closed card has no button. One is a tool call, and the other has a compressed body.
    submit(body=gzip.compress(REFUND), headers={'Content-Encoding': 'gzip'})
    site.client('remote', key=site.gate.key('shop', 'bot')['key']).call(invoice='INV-7', amount=4900)
    page.open('approvals')
    page.wait_text('2 pending approvals')
    assert 'Approve…' not in page.buttons()
    for approval in Person(site.gate).waiting():
        operation = approval['operation']['id']
        page.write(f'[data-operation="{operation}"] summary', Keys.ENTER)
        assert_shown(page, operation)
    page.look(height=1600)
    page.shot('approval-list')


@pytest.mark.slow
def test_each_request_of_a_group_is_shown(page, submit, gate):
    # Only identical requests share a card. The viewer is an approver, who has no access to previews.
    submit()
    submit(body=REFUND.replace(b'INV-7', b'INV-8'))
    group = [submit('/reminders', headers={'Idempotency-Key': key}) for key in 'ab']
    page.forget()
    page.sign_in(gate.key('shop', 'ann', 'approver')['key'])
    page.wait_text('4 pending approvals')
    assert all(title in page.text for title in ('refund INV-7', 'refund INV-8', '+1 identical'))
    for _ in group:
        follow(page, ', '.join(f'[data-operation="{one}"] > details:not([open]) > summary' for one in group))
        assert '"amount": 4900' in above_the_button(page)
        page.press('Approve…')
        page.press('Approve request')
    page.wait_text('2 pending approvals')


@pytest.mark.slow
def test_another_body_is_not_called_identical(page, submit, gate):
    # The gateway compares only declared fields with the previous request.
    earlier = submit(body=b'{"invoice":"INV-6","amount":1}')
    Person(gate).approve(earlier)
    page.wait(lambda: Person(gate).see(earlier)['operation']['state'] == 'completed', 'the first refund')
    operation = submit()
    page.open('approvals')
    shown = above_the_button(page)
    assert 'Changes' not in shown and 'Identical' not in shown
    assert 'Changes' not in on_terminal(gate, 'approve', operation, say='no\n')[1]


@pytest.mark.parametrize('is_linked', [False, True])
@pytest.mark.parametrize('response', ['Promise.reject()', 'new Response("", {status: 503})', 'new Response("{")'])
def test_failed_load_offers_no_approval(page, submit, response, is_linked):
    # The card says so, and can load the request again.
    operation = submit()
    page.driver.execute_script(f'{INTERCEPT} () => {response}')
    page.open(f'approvals/{operation}' if is_linked else 'approvals')
    page.wait_text('cannot be approved yet')
    assert page.buttons() == ['Try again', 'Deny…'] and 'no body' not in page.text
    page.shot('approval-not-loaded')
    page.driver.execute_script('window.intercept = null; document.querySelector("article button").click()')
    assert_shown(page)


@pytest.mark.slow
def test_slow_load_offers_no_approval(page, submit):
    # The list has arrived, but the request has not.
    submit()
    page.driver.execute_script(INTERCEPT + '(send) => new Promise((go) => { window.resume = go; }).then(send)')
    page.open('approvals')
    page.wait(lambda: page.driver.execute_script('return Boolean(window.resume)'), 'the request for the approval')
    assert 'Loading…' in page.text and 'Approve…' not in page.buttons()
    page.driver.execute_script('window.intercept = null; window.resume()')
    assert_shown(page)


@pytest.mark.slow
def test_largest_body_is_shown(page, submit, gate):
    # Each of these bytes is written as a code, which makes the longest response.
    operation = submit('/refunds?invoice=INV-7', TEXT, b'\xff' * (MIB - 3) + b'end')
    approval = Person(gate).see(operation)
    assert approval['body_preview'].endswith('\\u{FF}end') and not approval['body_truncated']
    assert cli(gate, 'approve', operation, '--yes', '--fingerprint', approval['fingerprint']).returncode == 0


@pytest.mark.slow
@pytest.mark.parametrize('coding', ['identity', 'gzip'])
def test_truncated_body_is_left_to_the_command(page, submit, gate, upstream, coding):
    # The console names the command, and that command approves.
    body = b'\xff' * MIB + b'!'
    operation = submit('/refunds?invoice=INV-7', TEXT, gzip.compress(body) if coding == 'gzip' else body,
                       {'Content-Encoding': coding})
    page.open('approvals')
    assert f'counterfoil approve {operation}' in page.text_of('.card-actions')
    assert page.buttons() == ['Deny…']
    assert on_terminal(gate, 'approve', operation)[0] == 0
    upstream.wait_seen('/refunds')
