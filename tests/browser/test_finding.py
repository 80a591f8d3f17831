"""What an operator needs is on the page: a lock's waiters, the urgent approvals, one count of the backlog."""
import json
import pathlib
import re
from collections.abc import Iterator

import pytest

from harness.billing import BY_INVOICE, Billing, settings
from harness.gate import Gate
from harness.mcp import Host
from harness.people import Person
from harness.periods import within_one_day  # noqa: F401
from harness.rules import MEDIA, needed
from harness.run import Shell
from harness.upstream import Hold, Upstream, answer, drop, held
from harness.waiting import eventually

from page import Page

ACTIONS = {
    'deploy': {'route': 'POST /deploy', 'unique': BY_INVOICE, 'fields': {'invoice': needed(), 'service': needed()},
               'lock': {'on': ['service'], 'scope': 'global', 'held': 'queue'}},
    'mail': {'route': 'POST /mail', 'dispatch': 'outbox', 'client_mode': 'native'},
    'loans': {'route': 'POST /loans', 'unique': BY_INVOICE,
              'approval': {'when': 'always', 'by': {'roles': ['approver']}}},
    'gifts': {'route': 'POST /gifts', 'unique': BY_INVOICE, 'caps': [{'writes': 1, 'per': 'day'}]},
    'send': {'tool': 'mail/send', 'unique': BY_INVOICE, 'approval': {'when': 'always'}},
}


@pytest.fixture
def gate(upstream: Upstream, tmp_path: pathlib.Path) -> Iterator[Gate]:
    file = settings(upstream, **ACTIONS) | {'mcp_servers': {'mail': {}}, 'tokens': {'max_wait': '0s'}}
    running = Gate(tmp_path / 'gate', None, json.dumps(file)).start()
    yield running
    running.stop()


@pytest.fixture
def job(gate: Gate, upstream: Upstream) -> Billing:
    return Billing(gate, upstream)


def test_lock_of_another_account(page: Page, gate: Gate, job: Billing, upstream: Upstream) -> None:
    upstream.plan('/deploy', drop())
    owner = job.send('/deploy', invoice='1', service='web').operation
    waiter = Billing(gate, upstream, 'globex').send('/deploy', invoice='2', service='web').operation
    page.sign_in(gate.key('globex', 'gus', 'operator')['key'])
    page.wait_text('Sign out')
    page.open('locks')
    assert all(text in page.text_of('[aria-label=Locks]') for text in ('A write of another account', waiter))
    assert owner not in page.text
    page.use_link()
    page.wait_text('admin-token')
    page.open('unknown')
    page.wait_text('1 other write waits for this write’s lock')
    page.wait_for(f'[aria-label="Select {owner}"]').click()
    page.open('locks')
    page.click(lambda: page.wait_for('[aria-label=Locks] a[href*=release]'), 'the way to the release')
    page.write('input[name=why]', 'the deployment is over\n')
    eventually(lambda: upstream.effects('/deploy') == 2)
    page.open('unknown')
    page.wait_text('has changed since you selected it')
    assert not page.wait_for(f'[aria-label="Select {owner}"]').is_selected()


def test_only_approvers_get_buttons(page: Page, job: Billing) -> None:
    job.send('/loans', invoice='1')
    page.use_link()
    page.wait_text('You are not one of this action’s approvers')
    assert page.buttons() == []


def test_tool_call_whose_host_has_quit(page: Page, gate: Gate, tmp_path: pathlib.Path) -> None:
    host = Host(tmp_path)
    try:
        host.connect('--name', 'mail', '--data', gate.data).call('send', invoice='1')
    finally:
        host.stop()
    page.use_link()
    page.press('Approve…')
    page.wait_text('The gateway cannot send it yet')
    page.press('Approve request')
    page.wait_text('Approved. The gateway cannot send it yet')
    assert 'will send' not in page.text


def test_failed_background_writes(page: Page, gate: Gate, job: Billing, upstream: Upstream) -> None:
    # The overview and the navigation agree, a write shows what was sent, and many are dismissed at once.
    upstream.always('/mail', answer(402, works=False))
    ids = [job.send('/mail', f'key-{n}', to=f'reader-{n}').operation for n in range(3)]
    job.pay('INV-1', status=502)
    page.use_link()
    page.open('overview')
    for text in '4 writes need an operator', '1\nunknown', '3\nstalled', 'Unknown\n4':
        page.wait_text(text)
    page.open(f'operations/{ids[0]}')
    assert 'reader-0' in page.text_of('[aria-label=Request]')
    page.open('unknown')
    page.wait_for(f'[aria-label="Select {ids[0]}"]').click()
    for start, n, left in ('Dismiss 1 selected…', '1 operation', 3), ('Dismiss all 2 listed…', '2 operations', 1):
        page.press(start)
        page.write('textarea[name=why]', 'sent by hand')
        page.press(f'Dismiss {n}')
        page.wait_text(f'Dismissed {n}.')
        assert gate.operator('/api/operations/count?needs_operator=true').json()['count'] == left
    assert upstream.effects('/mail') == 0


def test_search_shows_progress_and_whole_hits(page: Page, job: Billing, upstream: Upstream) -> None:
    job.pay('INV-1', status=502)
    hold, hit = Hold(), {**{f'field_{n}': n for n in range(40)}, 'invoice': 'INV-1', 'id': 'pay_7'}
    upstream.plan('/payments', held(hold, answer(200, MEDIA, json.dumps([hit]).encode(), works=False)))
    page.use_link()
    assert re.search(r' at [-\d]+ [:\d]+ [A-Z]{3}', page.text_of('article'))
    page.press('Search the upstream…')
    page.press('Search')
    page.wait_text('Searching the upstream…')
    hold.release()
    page.wait_text('ID pay_7')
    assert page.driver.execute_script('const pre = document.querySelector(".hit pre");'
                                      'return pre.scrollHeight <= pre.clientHeight')


def test_bulk_says_who_sends(page: Page, gate: Gate, job: Billing, upstream: Upstream) -> None:
    upstream.plan('/payouts', drop())
    Person(gate).approve(job.send('/payouts', invoice='OUT-1').operation)
    job.pay('INV-1', status=502)
    page.use_link()
    page.press('Resolve all 2…')
    page.write('select[name=outcome]', 'Not executed: allow')
    effect = page.text_of('.effect')
    assert 'The gateway sends 1 at once' in effect and '1 is sent when its client retries' in effect
    assert 'Each' not in effect


def test_run_names_the_writes_that_a_cap_refused(page: Page, gate: Gate, upstream: Upstream,
                                                 tmp_path: pathlib.Path) -> None:
    script = '; '.join(f'curl -sd invoice=INV-{n} {upstream.url}/gifts' for n in range(3))
    Shell(tmp_path).under(('--data', gate.data), ('sh', '-c', script))
    page.use_link()
    page.open('runs')
    page.click(lambda: page.wait_for('main tbody a[href*=runs]'), 'the run')
    assert all(key in page.text_of('.run-report') for key in ('INV-1', 'INV-2')) and upstream.effects() == 1
