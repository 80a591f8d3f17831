"""The console lists unknown writes in a table."""
import re

import pytest
from harness.gate import Gate, config
from harness.upstream import answer


@pytest.fixture
def gate(upstream, tmp_path):
    pay = {'route': 'POST /payments', 'unique': {'by': ['invoice', 'password']}}
    running = Gate(tmp_path / 'gate', None, config(upstream, version=2, actions={'pay': pay})).start()
    yield running
    running.stop()


def test_table_shows_key_status_and_time(page, gate, upstream):
    # A key stays text, its secret part is masked, and a row leads to the write.
    headers = {'Counterfoil-Key': gate.key('shop', 'bot')['key']}
    for invoice, status in ('INV-1', 502), ('<img src=x>', 500):
        upstream.plan('/payments', answer(status))
        gate.post('/payments', json={'invoice': invoice, 'password': 'hunter2'}, headers=headers)
    page.use_link()
    page.open('unknown')
    page.wait_for('tbody tr')
    page.shot('unknown-table')
    assert re.search(r'<img src=x>, ••••\s500\s[-\d]+ [:\d]+ [A-Z]{3}\S*\spay\sINV-1, ••••\s502', page.text_of('tbody'))
    assert 'hunter2' not in page.driver.page_source and not page.all('main img')
    page.all('tbody a')[1].click()
    page.wait_text('All unknown outcomes')
