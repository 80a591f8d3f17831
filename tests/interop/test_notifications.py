"""From an event, through a real ntfy server, to a decision in Chromium on a phone.

Screenshots go to the folder that COUNTERFOIL_ARTEFACTS names, by default one beside the program.
"""
import json
import os
import pathlib
import re
import subprocess

import pytest

from harness.client import Connection
from harness.gate import BINARY
from harness.rules import money, needed, ruled
from harness.upstream import drop
from harness.waiting import eventually
from page import Page, start_browser
from servers import Server, installed

TOPIC = 'on-call'
ACTIONS = {'refunds.create': {
    'route': 'POST /v1/refunds', 'fields': {**money(), 'payment_id': needed()},
    'summary': 'Refund {amount} of {payment_id}',
    'approval': {'when': 'always', 'reversible': False, 'consequence': 'Pays the money back to the customer.'}}}


class Ntfy(Server):
    """Refuses everyone but the holder of `token`."""

    def start(self):
        (self.directory / 'server.yml').write_text(json.dumps({
            'listen-http': f'127.0.0.1:{self.port}', 'auth-default-access': 'deny-all',
            'auth-file': str(self.directory / 'users.db'), 'web-root': 'disable'}))
        self.spawn(installed('ntfy'), 'serve', '--config', self.directory / 'server.yml')

    def add_user(self):
        def run(group, *arguments):
            done = subprocess.run([installed('ntfy'), group, '--config', self.directory / 'server.yml', *arguments],
                                  env={**os.environ, 'NTFY_PASSWORD': 'unused'}, check=True, text=True,
                                  capture_output=True, timeout=60)
            return done.stdout + done.stderr
        run('user', 'add', '--role=admin', 'gateway')
        self.token = re.search(r'tk_\w+', run('token', 'add', 'gateway'))[0]

    def messages(self):
        with Connection(self.port) as connection:
            response = connection.request('GET', f'/{TOPIC}/json?poll=1', [('Authorization', 'Bearer ' + self.token)])
        assert response.status in (200, 429), response
        return [json.loads(line) for line in response.body.splitlines()] if response.status == 200 else []


@pytest.fixture
def ntfy():
    with Ntfy() as server:
        server.add_user()
        yield server


@pytest.fixture
def gateway(start_gateway, upstream, ntfy, tmp_path):
    (token := tmp_path / 'ntfy.token').touch(0o600)
    token.write_text(ntfy.token + '\n')
    notify = {'format': 'ntfy', 'url': f'http://127.0.0.1:{ntfy.port}/{TOPIC}', 'token_file': str(token)}
    return start_gateway(ruled(upstream, ACTIONS, notify=notify))


@pytest.fixture
def phone(gateway, tmp_path):
    artefacts = pathlib.Path(os.environ.get('COUNTERFOIL_ARTEFACTS') or BINARY.parent / 'artefacts')
    artefacts.mkdir(parents=True, exist_ok=True)
    driver = start_browser(tmp_path / 'chromium')
    try:
        page = Page(driver, gateway, artefacts)
        page.look(390, 844)
        yield page
        page.check_console()
    finally:
        driver.quit()


def receive(gateway, ntfy):
    gateway.wait_log('"notified"')
    message, = eventually(ntfy.messages)
    assert 'attachment' not in message and 'content_type' not in message  # plain text, not Markdown
    return message


def follow(phone, message, role, hidden):
    phone.driver.get(message['click'])
    field = phone.wait_for('#sign-in-key')
    assert hidden not in phone.text
    field.send_keys(phone.gate.key('ops', 'ann', role, all_accounts=True)['key'])
    phone.press('Sign in')
    phone.wait_text(hidden)
    assert not phone.is_wider_than_screen()


def test_a_lost_response_is_resolved_from_a_phone(gateway, upstream, ntfy, phone):
    def create():
        return gateway.post('/v1/tickets?notify=true', 'ticket-1', account='Bearer hunter2',
                            json={'title': 'Printer on fire', 'body': '<b>Floor 3</b>', 'password': 'hunter2'})
    upstream.plan('/v1/tickets', drop())
    id = create().operation
    message = receive(gateway, ntfy)
    assert message['title'] == 'A write has an unknown outcome' and 'POST /v1/tickets' in message['message']

    follow(phone, message, 'operator', 'Printer on fire')
    assert '<b>Floor 3</b>' in phone.text and 'hunter2' not in phone.driver.page_source
    phone.shot('phone-unknown')
    phone.press('Mark as executed…', id)
    phone.write('textarea[name=why]', 'Ticket 17 is there')
    phone.write('textarea[name=response]', '{"id": 17}')
    phone.shot('phone-unknown-confirm')
    phone.press('Mark as executed', id)
    phone.wait_text('Recorded as executed.')
    assert (create().state, upstream.effects()) == ('completed', 1)

    phone.driver.refresh()
    phone.wait_text('no longer unknown')
    phone.shot('phone-unknown-settled')


def test_a_request_is_approved_from_a_phone(gateway, upstream, ntfy, phone):
    id = gateway.post('/v1/refunds', 'refund-1', account='Bearer agent',
                      json={'amount': 3150, 'currency': 'EUR', 'payment_id': 'pay_1'}).operation
    message = receive(gateway, ntfy)
    assert message['title'] == 'Approval needed' and 'Refund 31.50 EUR of “pay_1”' in message['message']

    follow(phone, message, 'approver', '"payment_id": "pay_1"')
    phone.shot('phone-approval')
    phone.press('Approve…', id)
    phone.shot('phone-approval-confirm')
    assert upstream.effects() == 0
    phone.press('Approve request', id)
    gateway.wait_state(id, 'completed', account='Bearer agent')
    assert upstream.effects() == 1

    phone.driver.refresh()
    phone.wait_text('It was sent, and succeeded.')
    phone.shot('phone-approval-decided')
