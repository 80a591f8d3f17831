"""The console claims only what the gateway has compared, and shows a request only to those who may see it."""
import collections.abc
import pathlib

import pytest

from harness.gate import Gate
from harness.people import Person
from harness.upstream import Upstream, answer

from page import Page

TEXT = {'type': 'string'}
ACTIONS = {
    'refund': {'route': 'POST /refund', 'unique': {'by': ['order']}, 'fields': {'order': TEXT, 'reason': TEXT},
               'summary': 'Refund order {order}', 'approval': {'when': 'always'}},
    'note': {'route': 'POST /note', 'unique': {'per': 'content'},
             'fields': {'password': TEXT, 'title': TEXT, 'text': TEXT}},
}


@pytest.fixture
def gate(upstream: Upstream, tmp_path: pathlib.Path) -> collections.abc.Iterator[Gate]:
    running = Gate(tmp_path / 'gate', None, {'version': 2, 'undeclared': 'deny', 'accounts': {'from': 'credential'},
                                             'actions': ACTIONS,
                                             'upstreams': {'default': {'url': upstream.url}}}).start()
    yield running
    running.stop()


def test_operator_and_auditor(page: Page, gate: Gate, upstream: Upstream) -> None:
    def send(path: str, **fields: str) -> str:
        return gate.post(path, account='Bearer a', headers=[('Prefer', 'wait=0')], json=fields).operation

    def refund(order: str, state: str) -> str:
        operation = send('/refund', order=order, reason='Broken')
        Person(gate).approve(operation)
        gate.wait_state(operation, state, account='Bearer a')
        return operation

    upstream.plan('/refund', answer(402))
    declined, _ = refund('O-9', 'failed'), refund('O-10', 'completed')
    send('/refund', order='O-12', reason='Arrived late')
    for _ in range(2):
        send('/note', password='hunter2', title='Buy milk')
    send('/note', title='<img src=x> Plan the offsite', text='Book a room for twelve people, and ask about lunch. ' * 5)
    assert upstream.effects('/note') == 3
    page.use_link()
    page.open('approvals')
    page.wait_text('Arrived late')
    assert 'Changes' not in page.text
    page.shot('approval-of-another-key')
    page.open('operations/' + declined)
    page.wait_text('failed – the dispatcher')
    page.shot('declined-timeline')
    page.open('overview')
    page.wait_text('title=Buy milk')
    assert 'duplicate' not in page.text and 'hunter2' not in page.driver.page_source and not page.all('main img')
    for width in 390, 1280:
        page.look(width)
        assert not page.is_wider_than_screen()
        page.shot(f'arguments-{width}')

    page.forget()
    page.sign_in(gate.key(None, 'eve', 'auditor', all_accounts=True)['key'])
    page.wait_text('Sign out')
    for where, text in ('operations', 'content '), ('approvals', 'Your role cannot see'):
        page.open(where)
        page.wait_text(text)
        assert not any(value in page.driver.page_source for value in ('milk', 'O-12', 'Arrived late', 'has no body'))
        page.shot('auditor-' + where)
