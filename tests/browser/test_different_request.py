"""The console warns an approver of a different request with the same business key."""
import pytest
from harness.gate import Gate, config


@pytest.fixture
def gate(upstream, tmp_path):
    refund = {'route': 'POST /refunds', 'unique': {'by': ['invoice']}, 'approval': {'when': 'always'}}
    settings = config(upstream, version=2, undeclared='deny', actions={'refund': refund})
    running = Gate(tmp_path / 'gate', None, settings).start()
    yield running
    running.stop()


def test_open_approval_shows_the_warning(page, gate):
    # The page is not reloaded.
    headers = {'Counterfoil-Key': gate.key('shop', 'bot')['key'], 'Prefer': 'wait=0'}
    gate.post('/refunds', json={'invoice': 'A-1', 'amount': 49}, headers=headers)
    page.use_link()
    page.open('approvals')
    page.wait_text('Request payload')
    assert gate.post('/refunds', json={'invoice': 'A-1', 'amount': 490}, headers=headers).status == 422
    page.wait_text('It differs in amount')
