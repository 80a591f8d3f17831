"""The overview shows a refused reload, writes that need an operator and a full cap, until each is over."""
import json
from collections.abc import Iterator
from pathlib import Path

import pytest
from page import Page

from harness.changes import reload
from harness.gate import Gate, command
from harness.periods import within_one_day  # noqa: F401
from harness.upstream import Upstream, answer


def file(upstream: Upstream, by: str = 'invoice', writes: int = 1) -> str:
    pay = {'route': 'POST /trouble', 'unique': {'by': [by]}, 'caps': [{'writes': writes, 'per': 'day'}]}
    return json.dumps({'version': 2, 'undeclared': 'deny', 'upstreams': {'default': {'url': upstream.url}},
                       'accounts': {'from': 'key'}, 'actions': {'pay': pay}})


@pytest.fixture
def gate(upstream: Upstream, tmp_path: Path) -> Iterator[Gate]:
    running = Gate(tmp_path / 'gate', None, file(upstream)).start()
    yield running
    running.stop()


def test_notices_last_until_the_trouble_is_over(page: Page, gate: Gate, upstream: Upstream) -> None:
    upstream.always('/trouble', answer(502))
    headers = {'Counterfoil-Key': gate.key('acme', 'bot')['key']}
    stranded = gate.post('/trouble', headers=headers, json={'invoice': 'INV-1'}).operation
    assert reload(gate, file(upstream, by='amount'))
    notices = 'The configuration was not reloaded', '1 write needs an operator', 'is full for acme'
    page.use_link()
    for text in *notices, 'config accept':
        page.wait_text(text)
    page.shot('trouble')
    page.look(390, 844)
    page.wait(lambda: not page.is_wider_than_screen(), 'the page to fit')
    page.shot('trouble-phone')
    assert not reload(gate, file(upstream, writes=2))
    assert command('op', 'resolve', stranded, '--happened', '--why', 'found', '--data', gate.data).returncode == 0
    for text in notices:
        page.wait_no_text(text)
