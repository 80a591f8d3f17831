"""Each answer to an unknown write says what the client's retry will get, and the defaults give it a result."""
import pathlib
from typing import Iterator

import pytest

from contract.states import STATES, reach, settings
from harness.gate import Gate
from harness.upstream import Upstream, answer

from page import Page

RESPONSE = '{"id": "found-1"}'


@pytest.fixture
def gate(upstream: Upstream, tmp_path: pathlib.Path) -> Iterator[Gate]:
    running = Gate(tmp_path / 'gate', None, settings(upstream)).start()
    yield running
    running.stop()


def begin(page: Page, id: str, button: str) -> None:
    page.use_link()
    page.open(f'unknown/{id}')
    page.wait_text('All unknown outcomes')
    page.press(button + '…')
    page.write('textarea[name=why]', 'looked it up')


@pytest.mark.every_case
@pytest.mark.parametrize('name', ['lost', 'made-despite-507'])
def test_executed_needs_a_response(page: Page, gate: Gate, upstream: Upstream, name: str) -> None:
    shop, first = reach(gate, upstream, 1, STATES[name])
    made = len(shop.made)
    begin(page, first.operation, 'Mark as executed')
    page.press('Mark as executed')
    assert page.all('textarea[name=response]:invalid') and shop.show(first)['state'] == 'unknown'
    assert page.text_of('.effect') == 'The write is never sent again. The client’s retry gets this response.'
    page.write('textarea[name=response]', RESPONSE)
    page.press('Mark as executed')
    page.wait_text('The client’s retry gets the stored response.')
    assert shop.send(key='key-1').json() == {'id': 'found-1'} and len(shop.made) == made


@pytest.mark.parametrize('keeps', [True, False])
def test_job_has_a_response_already(page: Page, gate: Gate, upstream: Upstream, keeps: bool) -> None:
    shop, first = reach(gate, upstream, 1, STATES['job'])
    begin(page, first.operation, 'Mark as executed')
    assert 'the response that accepted the job' in page.text_of('.effect') and '410' not in page.text_of('form')
    if not keeps:
        page.wait_for('input[name=no_response]').click()
        page.write('textarea[name=response]', '{"status": "done"}')
    page.press('Mark as executed')
    page.wait_text('The client’s retry gets the stored response.')
    assert shop.send(key='key-1').status == (202 if keeps else 200)


def test_response_is_left_out_deliberately(page: Page, gate: Gate, upstream: Upstream) -> None:
    shop, first = reach(gate, upstream, 1, STATES['lost'])
    begin(page, first.operation, 'Mark as executed')
    page.wait_for('input[name=no_response]').click()
    assert 'retry gets 410' in page.text_of('.effect')
    page.press('Mark as executed')
    page.wait_text('retry gets 410 until you add a response')
    assert shop.send(key='key-1').status == 410


@pytest.mark.every_case
@pytest.mark.parametrize('may_retry, effect, status, made', [
    (True, 'The client’s retry is sent', 201, 1), (False, 'The client’s retry gets 403', 403, 0)])
def test_not_executed(page: Page, gate: Gate, upstream: Upstream, may_retry: bool, effect: str, status: int,
                      made: int) -> None:
    shop, first = reach(gate, upstream, 1, STATES['lost'])
    begin(page, first.operation, 'Mark as not executed')
    if not may_retry:
        page.wait_for('input[name=retry]').click()
    assert effect in page.text_of('.effect')
    page.press('Mark as not executed')
    page.wait_text('Recorded as not executed')
    assert (shop.send(key='key-2').status, len(shop.made)) == (status, made)


def test_bulk_answer_says_what_retries_get(page: Page, gate: Gate, upstream: Upstream) -> None:
    reach(gate, upstream, 1, STATES['lost'])
    page.use_link()
    page.press('Resolve 1 operation…')
    page.wait_for('select[name=outcome]')
    effects = ['sent when its client retries', 'retries get an error', 'retry gets 410']
    for option, effect in zip(page.all('select[name=outcome] option')[1:], effects, strict=True):
        option.click()
        assert effect in page.text_of('.effect')


def test_half_typed_response_survives_a_retry_and_is_replaced(page: Page, gate: Gate, upstream: Upstream) -> None:
    shop, first = reach(gate, upstream, 1, STATES['lost'])
    gate.operator(f'/api/operations/{first.operation}/resolve', 'POST', {'happened': True, 'why': 'seen'})
    page.use_link()
    page.open(f'operations/{first.operation}')
    page.click(lambda: next((e for e in page.all('summary') if e.text == 'Add response…'), None), 'the form')
    page.write('textarea[name=response]', RESPONSE[:8])
    page.wait_for('h1').click()  # the operator looks up the rest elsewhere
    assert shop.send(key='key-1').status == 410
    page.wait_text('A retry was refused')
    page.write('textarea[name=response]', RESPONSE[8:])
    page.write('details[open] input[name=why]', 'statement')
    page.press('Add response')
    page.wait_text('added the response; statement')
    assert shop.send(key='key-1').json() == {'id': 'found-1'}

    page.click(lambda: next((e for e in page.all('summary') if e.text == 'Replace response…'), None), 'the form')
    page.write('textarea[name=response]', '{"id": "found-2"}')
    page.write('details[open] input[name=why]', 'a typo')
    page.press('Replace response')
    page.wait_text('replaced the response, changing /id; a typo')
    assert shop.send(key='key-1').json() == {'id': 'found-2'}


def test_search_that_decides_nothing(page: Page, gate: Gate, upstream: Upstream) -> None:
    shop, first = reach(gate, upstream, 1, STATES['lost'])
    hits = b'[{"id": "<img src=x>", "password": "hunter2hunter2"}]'
    upstream.plan('/find', answer(500, works=False),
                  answer(200, [('Content-Type', 'application/json')], hits, works=False))
    page.use_link()
    page.press('Search the upstream…')
    for search, shown in (('/find?q={nothing}', 'no single value for {nothing}'), ('/find', 'GET /find failed'),
                          ('/find', '<img src=x>')):
        page.wait_for('input[name=search]').clear()
        page.write('input[name=search]', search + '\n')
        page.wait_text(shown)
        assert ('Mark as not executed…' in page.buttons()) == shown.startswith('<img')
    page.press('Use this result…')
    page.wait_text('The client’s retry gets this result as it is.')
    page.wait_text('There was no earlier response to compare')
    assert 'hunter2' not in page.driver.page_source and not page.all('main img')
    assert shop.show(first)['state'] == 'unknown'
    page.press('Mark as executed')
    page.wait_for('input[name=confirm]').click()
    page.press('Mark as executed')
    page.wait_text('gets the stored response. There was no earlier response to compare')


def test_doubtful_hit_is_confirmed_or_typed(page: Page, gate: Gate, upstream: Upstream) -> None:
    shop, first = reach(gate, upstream, 1, STATES['lost'])
    upstream.plan('/find', answer(200, [('Content-Type', 'application/json')], b'{"orders": null}', works=False))
    page.use_link()
    page.press('Search the upstream…')
    page.wait_for('input[name=search]').clear()
    page.write('input[name=search]', '/find\n')
    page.wait_text('found 1 result, but no exact match')
    page.press('Use this result…')
    page.press('Mark as executed')
    page.wait_text('Nothing was recorded yet. The response has no value')
    page.shot('response-warning')
    page.press('Type the response instead…')
    page.write('textarea[name=response]', f'[{RESPONSE}]')
    page.write('textarea[name=why]', 'looked it up')
    page.press('Mark as executed')
    page.wait_text('The response is a list')
    assert shop.show(first)['state'] == 'unknown'
    page.wait_for('input[name=confirm]').click()
    page.press('Mark as executed')
    page.wait_text('The client’s retry gets the stored response.')
    assert 'Confirmed despite a warning' in shop.show(first)['reason']


def test_api_key_is_told_how_to_search(page: Page, gate: Gate, upstream: Upstream) -> None:
    reach(gate, upstream, 1, STATES['lost'])
    page.sign_in(gate.key('ops', 'ann', 'operator', all_accounts=True)['key'])
    page.wait_text('To search the upstream from here, sign in with a link from counterfoil console.')
    assert 'Search the upstream…' not in page.buttons()
