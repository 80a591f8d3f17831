"""The console shows a paused upstream."""
import pytest

from harness.gate import Gate, config
from harness.upstream import answer


@pytest.fixture
def gate(upstream, tmp_path):
    file = config(upstream, actions={'pay': {'route': 'POST /outage'}})
    file['upstreams']['default']['pause'] = True
    running = Gate(tmp_path / 'gate', None, file).start()
    yield running
    running.stop()


def test_the_first_page_names_the_paused_upstream(page, gate, upstream):
    upstream.always('/outage', answer(502))
    for number in range(3):
        gate.post('/outage', f'key-{number}', json={'number': number})
    page.use_link()
    page.wait_text('Writes to default have been paused since')
