"""The console counts held writes, and finds a business key weeks later."""
import pytest

from harness.clock import Clock, RealClock
from harness.fault import IS_STATIC
from harness.gate import Gate, config
from harness.mcp import Host
from harness.postgres import ON_POSTGRES
from harness.rules import MEDIA
from harness.run import Shell
from harness.upstream import answer, drop

BY_INVOICE = {'unique': {'by': ['invoice']}}
ACTIONS = {'payments': {'route': 'POST /v1/payments', **BY_INVOICE}, 'paid': {'tool': 'books/mark_paid', **BY_INVOICE}}


@pytest.fixture
def clock(tmp_path):
    return RealClock() if IS_STATIC else Clock(tmp_path)


@pytest.fixture
def gate(upstream, tmp_path, clock):
    settings = config(upstream.url, version=2, undeclared='record', mcp_servers={'books': {}}, actions=ACTIONS,
                      audit={'checkpoint_interval': '100ms'})
    running = Gate(tmp_path / 'gate', None, settings, env=clock.env).start()
    yield running
    running.stop()


def run_agent(gate, upstream, home):
    """Its payments are declared, and its receipts are not."""
    def created(id):
        return answer(201, MEDIA, f'{{"id": "{id}"}}'.encode())

    upstream.plan('/v1/payments', created('pay_1'), drop())
    upstream.plan('/v1/receipts', created('rcpt_1'), created('rcpt_2'))
    agent = home / 'billing-agent'
    agent.write_text('#!/bin/sh\n' + ''.join(
        2 * f'curl -sd invoice={invoice} {upstream.url}/v1/{path}\n'
        for path, invoice in (('payments', 'INV-1'), ('receipts', 'INV-1'), ('payments', 'INV-2'))))
    agent.chmod(0o700)
    Shell(home).under(('--data', gate.data), [agent])
    assert upstream.effects('/v1/payments') == upstream.effects('/v1/receipts') == 2


def test_counts_and_searches(page, gate, upstream, clock, tmp_path):
    """A run, the overview and the search agree on what executed."""
    run_agent(gate, upstream, tmp_path)
    page.use_link()
    page.open('runs')
    page.wait_text('6 writes, 1 replayed, 1 held, 1 unknown')
    page.click(lambda: page.wait_for('main tbody a'), 'the run')
    page.wait_text('possible duplicate')
    page.open('overview')
    page.wait_text('1\nheld in 24 h')
    page.shot('overview-counts')

    host = Host(tmp_path)
    try:
        client = host.connect('--name', 'books', '--data', gate.data)
        client.call('mark_paid', invoice='INV-1')
    finally:
        host.stop()
    if not ON_POSTGRES:
        page.leave()
        clock.advance(20 * 86400)
        page.forget()
        page.sign_in((gate.data / 'admin-token').read_text().strip())
    page.open('operations?search=INV-1')
    page.wait_text('mark_paid: 1 operation, 1 completed\npayments: 1 operation, 1 completed')
    assert 'twice' not in page.text and 'tools/call' not in page.text
    page.shot('search-routes')
    page.open('operations?search=INV-9')
    page.wait_text('No operations match')
    assert 'Searched back to the oldest stored operation' in page.text and 'kept for 1 day' in page.text
