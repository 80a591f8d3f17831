"""The console's search box, its proof download, and adding a reference."""
import pytest

from harness.gate import Gate, command
from harness.rules import money, needed, ruled, said, text
from harness.upstream import drop
from harness.waiting import eventually

ACTIONS = {
    'payments.create': {
        'route': 'POST /pay', 'summary': 'Pay {amount} for {invoice}', 'response': {'reference': '/id'},
        'fields': {**money(), 'invoice': needed(), 'customer': text(searchable=True)},
        'unique': {'by': ['invoice'], 'for': 'forever'}, 'opens_budget': {'id': '/id', 'amount': 'amount'}},
    'refunds.create': {'route': 'POST /refund', 'fields': {**money(), 'payment': needed()},
                       'budget': {'of': 'payment', 'amount': 'amount', 'if_unknown': 'refuse'}},
    'pings.send': {'route': 'POST /ping', 'retention': '1s'},
}
DELAY_POSTS = """
    const send = window.fetch;
    window.fetch = async (url, options) => {
        const response = await send(url, options);
        if (options?.method === 'POST')
            await new Promise((resolve) => setTimeout(resolve, 2000));
        return response;
    };"""


@pytest.fixture
def gate(upstream, tmp_path):
    config = ruled(upstream, ACTIONS, undeclared='keyed', accounts={'tenant_headers': ['Stripe-Account']},
                   audit={'checkpoint_interval': '1s'})
    running = Gate(tmp_path / 'gate', None, config).start()
    yield running
    running.stop()


def pay(gate, key, invoice, customer='cus_1'):
    return gate.post('/pay', key, json={'amount': 4900, 'currency': 'EUR', 'invoice': invoice, 'customer': customer})


def find(page, text, *expected):
    page.open('overview')
    page.wait_no_text('Filter')
    page.open('operations')
    page.write('input[type=search]', text + '\n')
    page.wait(lambda: 'search=' in page.driver.current_url and
              [link.text for link in page.all('tbody a.id')] == list(expected), f'the results for {text}')


@pytest.mark.slow
def test_one_box_finds_by_every_name_on_a_phone(page, gate, upstream, tmp_path):
    upstream.plan('/pay', said({'id': 'ch_77'}, 201))
    id = pay(gate, 'first-key', 'INV-77').operation
    assert pay(gate, 'second-key', 'INV-77').outcome == 'reused'
    other = pay(gate, 'third-key', 'INV-770', '<b>cus_2</b>').operation
    eventually(lambda: gate.operator('/api/audit?token=third-key').json()['entries'] and
               gate.operator('/api/audit?token=second-key').json()['entries'])
    page.look(390, 844)
    page.use_link()
    for name in (id, 'ch_77', 'cus_1', 'second-key', 'INV-77'):
        find(page, name, id)
        assert ('A duplicate under another' in page.text) == (name in (id, 'ch_77'))
    page.wait(lambda: 'second-key' in page.wait_for('tbody').get_attribute('textContent'), 'the second key')
    assert page.wait(lambda: page.wait_for('tbody tr').location['y'], 'the row') < 400
    assert not page.is_wider_than_screen() and page.text_of('td[data-label=Forwarded]') == '1'
    assert 0 < max(link.rect['x'] + link.rect['width'] for link in page.all('.side a')) <= 390
    page.shot('search-phone')

    page.driver.execute_cdp_cmd('Browser.setDownloadBehavior', {'behavior': 'allow', 'downloadPath': str(tmp_path)})
    page.press('Download proof')
    file = tmp_path / f'{id}-proof.json'
    eventually(lambda: file.exists() and file.stat().st_size)
    checked = command('audit', 'verify', '--proof', file, '--vkey', page.text_of('.proof code').split()[-1])
    assert checked.returncode == 0 and all(word in checked.stdout for word in ('49.00 EUR', 'INV-77', 'reused'))

    find(page, '<b>cus_2</b>', other)
    find(page, 'payments', other, id)
    page.wait_text('Nothing matches exactly')
    page.wait_text('A duplicate under another')
    find(page, 'nothing like it')
    page.wait_text('No results')
    page.look()
    page.open(f'operations/{id}')
    page.wait_text('second-key')
    page.shot('operation-keys')


def test_a_payment_without_an_action_is_found_by_its_invoice_and_its_id(page, gate, upstream):
    upstream.plan('/charges', *(said({'id': f'pay_{n}', 'invoice': 'INV-7'}, 201) for n in (1, 2)))
    first, second = (gate.post('/charges', key, json={'invoice': 'INV-7'}).operation for key in ('one', 'two'))
    page.use_link()
    find(page, 'INV-7', second, first)
    assert 'The same request was executed twice' in page.text and 'Searched 2 stored responses' in page.text
    assert 'pay_2' in page.text_of('tbody') and f'127.0.0.1:{upstream.port}' in page.text_of('tbody')
    page.shot('search-responses')
    gate.post('/charges', 'three', json={})
    page.press('Find')
    page.wait_text('Searched 3 stored responses')
    find(page, 'pay_1', first, second)
    assert 'The same request was executed twice' in page.text and 'masked values' not in page.text
    page.shot('search-identical')
    page.click(lambda: page.wait_for('.hint a'), 'the link in the hint')
    page.wait_text('Searched 3 stored responses')


def test_one_request_for_two_tenants_is_no_duplicate(page, gate, upstream):
    upstream.plan('/charges', *[said({'invoice': 'INV-7'})] * 2)
    first, second = (gate.post('/charges', name, headers=[('Stripe-Account', name)]).operation for name in 'ab')
    page.use_link()
    find(page, 'INV-7', second, first)
    assert 'twice' not in page.text


def test_a_purged_operation_is_found_in_the_audit_log(page, gate):
    id = gate.post('/ping', 'brief-key').operation
    eventually(lambda: gate.operator(f'/api/operations/{id}').status == 404)
    eventually(lambda: gate.operator(f'/api/audit?operation={id}&event=completed').json()['entries'])
    page.use_link()
    find(page, 'brief-key', id)
    page.wait_text('purged')


def test_resolving_warns_of_blocked_refunds_and_the_reference_can_follow(page, gate, upstream):
    upstream.always('/pay', drop())
    id = pay(gate, 'lost-key', 'INV-1').operation
    refund = {'amount': 100, 'currency': 'EUR', 'payment': 'pay_1'}
    page.use_link()
    page.open('unknown')
    page.press('Mark as executed…')
    page.wait_text('refunds against it are refused')
    page.press('Back')
    page.press('Resolve 1 operation…')
    page.wait_for('select[name=outcome]')
    assert 'refunds against it' not in page.text
    page.write('select[name=outcome]', 'Executed')
    page.wait_text('For 1 of these')
    page.write('.bulk textarea', 'settlement report')
    page.shot('bulk-warning')
    page.press('Resolve 1 operation')
    page.wait_text('Resolved 1 operation')
    assert gate.post('/refund', 'refund-key', json=refund).status == 422

    page.open(f'operations/{id}')
    page.wait_text('refunds against it are refused')
    page.write('input[name=reference]', 'pay_1')
    page.write('input[name=why]', 'bank statement')
    page.driver.execute_script(DELAY_POSTS)  # the live update arrives first, while the form has the focus
    page.press('Add reference')
    page.wait_text('added the reference; bank statement')
    assert gate.post('/refund', 'refund-key', json=refund).status == 201 and upstream.effects('/refund') == 1


def test_a_response_is_given_with_the_resolution_or_afterwards(page, gate, upstream):
    upstream.always('/pay', drop())
    late = pay(gate, 'late-key', 'INV-1').operation
    gate.operator(f'/api/operations/{late}/resolve', 'POST', {'happened': True, 'reference': 'pay_1', 'why': 'seen'})
    pay(gate, 'lost-key', 'INV-2')
    page.use_link()
    page.open('unknown')
    page.press('Mark as executed…')
    page.write('textarea[name=why]', 'seen')
    page.write('textarea[name=response]', '{"id": "pay_2"}')
    page.press('Mark as executed')
    page.wait_text('Recorded as executed')

    page.open(f'operations/{late}')
    page.wait_for('.decisions summary').click()
    page.write('textarea[name=response]', '{"id": "pay_1"}')
    page.write('input[name=why]', 'statement')
    page.press('Add response')
    page.wait_text('added the response; statement')
    retries = pay(gate, 'late-key', 'INV-1'), pay(gate, 'lost-key', 'INV-2')
    assert [retry.json()['id'] for retry in retries] == ['pay_1', 'pay_2'] and upstream.effects('/pay') == 2


def test_an_indexed_value_does_not_hide_stored_responses(page, gate, upstream):
    upstream.always('/charges', said({'invoice': 'INV-7'}))
    indexed = pay(gate, 'indexed', 'INV-7').operation
    first, second = (gate.post('/charges', key, json={}).operation for key in ('one', 'two'))
    page.use_link()
    find(page, 'INV-7', indexed, second, first)
    assert 'The same request was executed twice' in page.text and 'POST /charges: 2 operations' in page.text
