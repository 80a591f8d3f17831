"""The console asks only about unknown writes that block something."""
import pytest

from harness.gate import Gate
from harness.keyless import Keyless
from harness.rules import ruled
from harness.upstream import drop


@pytest.fixture
def gate(upstream, tmp_path):
    running = Gate(tmp_path / 'gate', None, ruled(upstream, {}, without_token='generate')).start()
    yield running
    running.stop()


def test_an_idempotent_write_is_left_out_and_explained(page, gate, upstream):
    upstream.always('/write', drop())
    put, post = (Keyless(gate, upstream, 'Bearer agent', '/write').write(method=m).operation for m in ('PUT', 'POST'))
    page.use_link()
    page.open('unknown')
    page.wait_text('1 other unknown write blocks nothing')
    page.wait_text('The hold on identical requests ends')
    assert [card.get_attribute('data-operation') for card in page.all('article')] == [post]
    page.wait(lambda: page.text_of('#count-unknown').startswith('1'), 'the badge')
    page.shot('unknown-unblocked')
    page.press('Resolve 1 operation…')
    page.wait_text('1 operation will be resolved')
    page.open(f'operations/{put}')
    page.wait_text('No action is needed: it is idempotent')
