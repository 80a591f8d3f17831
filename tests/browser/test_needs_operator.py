"""The console asks only about unknown writes that block something."""
import pytest

from harness.client import Closed
from harness.gate import Gate
from harness.keyless import Keyless
from harness.rules import ruled
from harness.upstream import drop

ACTIONS = {'write': {'route': 'POST /write', 'unique': {'by': ['name']}}}


@pytest.fixture
def gate(upstream, tmp_path):
    running = Gate(tmp_path / 'gate', None, ruled(upstream, ACTIONS)).start()
    yield running
    running.stop()


def test_an_unprotected_write_is_left_out_and_explained(page, gate, upstream):
    upstream.always('/write', drop())
    with pytest.raises(Closed):
        Keyless(gate, upstream, 'Bearer agent', '/write').write(method='PUT')
    put = Keyless(gate, upstream, 'Bearer agent', '/write').settled()['id']
    post = Keyless(gate, upstream, 'Bearer agent', '/write').write().operation
    page.use_link()
    page.open('unknown')
    page.wait_text('1 other unknown write blocks nothing')
    assert [card.get_attribute('data-operation') for card in page.all('article')] == [post]
    page.wait(lambda: page.text_of('#count-unknown').startswith('1'), 'the badge')
    page.shot('unknown-unblocked')
    page.press('Resolve 1 operation…')
    page.wait_text('1 operation will be resolved')
    page.open(f'operations/{put}')
    page.wait_text('Check the upstream for a duplicate')
