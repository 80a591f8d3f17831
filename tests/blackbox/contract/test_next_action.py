"""In every state, all views say the same about what happens next, and an operator's decision does what they said.

tests/browser/test_next_action.py adds the console, and test_will_send.py lets the time pass.
"""
import json
import pathlib
import re
import types
from typing import Any

import pytest

from harness.fleet import HOST
from harness.gate import Gate
from harness.ports import reserve
from harness.rules import op, op_json
from harness.run import Run, Shell
from harness.upstream import Upstream
from harness.waiting import eventually

from .finishing import Shop
from .states import FOLLOWED, NO_WAIT, STATES, hold, reach, settings  # noqa: F401

ACTORS = {None: None, 'retry': 'client', 'approve': 'approver', 'decide': 'operator'}
PROXY = f'127.0.0.1:{reserve()}'


@pytest.fixture(scope='module')
def config_of_file(upstream: Upstream) -> str:
    file = json.loads(settings(upstream)) | {'proxy': {'listen': PROXY}}
    file['upstreams']['default']['hosts'] = [HOST]
    return json.dumps(file)


@pytest.mark.every_case
@pytest.mark.parametrize('name', STATES)
def test_views_agree(gate: Gate, upstream: Upstream, number: int, name: str) -> None:
    wanted = STATES[name]
    shop, first = reach(gate, upstream, number, wanted)
    id, token = first.operation, f'key-{number}'

    def entry(page: dict) -> dict:
        return next(each for each in page['operations'] if each['id'] == id)

    def status(query: str) -> dict:
        return gate.get('/.counterfoil/operations' + query,
                        headers=[('Counterfoil-Key', shop.key), ('Authorization', 'Bearer old')]).json()

    operators = [shop.show(first), entry(gate.operator(f'/api/operations?token={token}').json()),
                 op_json(gate, 'show', id), entry(op_json(gate, 'list', '--token', token)),
                 entry(op_json(gate, 'explain', id))]
    for view in operators:
        action = view.get('next_action', {})
        assert (action.get('what'), action.get('by'), action.get('if_not_executed')) == (
            wanted.step, ACTORS.get(wanted.step, 'gateway'), wanted.if_not_executed)
        assert (view.get('will_send', False), view.get('needs_operator', False)) == (
            wanted.will_send, wanted.needs_operator)
        assert (action, view.get('remedies')) == (operators[0].get('next_action', {}), operators[0].get('remedies'))
    assert shop.is_listed(first) == wanted.needs_operator
    assert gate.operator(f'/api/operations/count?needs_operator=true&token={token}').json()['count'] == (
        wanted.needs_operator)
    texts = [op(gate, 'show', id).stdout, op(gate, 'explain', id).stdout]
    if wanted.needs_operator:
        texts.append(op(gate, 'list', '--needs-operator', '--token', token).stderr)
    for text in (' '.join(each.split()) for each in texts):
        assert ('gateway will send it' in text) == (
            wanted.will_send and wanted.state != 'running' and 'stalled_by' not in operators[0])
        assert ('the gateway sends it at once' in text) == (wanted.if_not_executed == 'send' and not wanted.will_send)
        assert (f'a retry is sent from {action.get("retry_sent_from")}' in text) == (wanted.action == 'hold')
        assert set(re.findall(f'counterfoil (?:op )?([a-z]+) {id}', text)) == set(operators[0].get('remedies', ()))

    clients = [entry(status('')), entry(status(f'?token={token}')), status(f'/{id}')]
    assert [(view['retry'], view.get('will_send', False)) for view in clients] == [
        (clients[2]['retry'] | {'advice': wanted.advice}, wanted.will_send)] * 3
    if wanted.state == 'unknown':
        assert {view['needs_operator'] for view in clients} == {wanted.needs_operator}
        assert wanted.needs_operator or clients[2]['retry']['advice'] != 'human'
    if wanted.step != 'retry' and wanted.advice != 'same_key' and wanted.action != 'content':  # it sends nothing
        retry = shop.send(key=token, headers=NO_WAIT)
        assert (retry.operation, retry.get('Operation-State')) == (id, wanted.state)
        if name.startswith('forbidden'):
            assert retry.json()['retry']['advice'] == wanted.advice
        if wanted.state == 'unknown':
            assert (retry.get('Operation-Will-Send') == 'true') == wanted.will_send
    assert len(shop.statuses) == (wanted.plan is not None)

    if wanted.if_not_executed and not shop.made:
        assert shop.operate('resolve', first, '--did-not').returncode == 0
        if wanted.if_not_executed == 'retry':
            after = shop.show(first)
            assert (after['next_action']['what'], after['due'], shop.made) == ('retry', None, [])
            shop.send(key=token)
        eventually(lambda: len(shop.made) == 1)


@pytest.mark.every_case
@pytest.mark.parametrize('name', FOLLOWED)
def test_no_view_invites_a_repeat_of_a_later_write(gate: Gate, upstream: Upstream, number: int, name: str) -> None:
    wanted = FOLLOWED[name]
    shop, first = reach(gate, upstream, number, wanted)
    headers = [('Counterfoil-Key', shop.key), ('Authorization', 'Bearer old')]
    views = [gate.get(f'/.counterfoil/operations/{first.operation}', headers=headers).json(),
             gate.get('/.counterfoil/operations', headers=headers).json()['operations'][-1]]
    assert [(view['id'], view['retry']['advice']) for view in views] == [(first.operation, wanted.advice)] * 2
    assert not shop.is_listed(first) and not any(view.get('needs_operator') for view in views)
    text = op(gate, 'show', first.operation).stdout
    assert 'No action' not in text and ('for a duplicate' in text) == (wanted.state == 'unknown')
    assert len(shop.made) == 1


class ShopInRun(Shop):
    """Its command sends the write."""

    run: Run

    def send(self, key: str, headers: list[tuple[str, str]]) -> Any:
        lines = [f'-H{name}: {value}' for name, value in [('Idempotency-Key', key), *headers]]
        self.run.curl(*lines, '--json', '{"item": "A", "amount": 49, "currency": "EUR"}', f'https://{HOST}{self.path}')
        (stored,) = self.gate.operator(f'/api/operations?token={key}').json()['operations']
        return types.SimpleNamespace(operation=stored['id'])


@pytest.mark.every_case
@pytest.mark.parametrize('name', STATES)
def test_runs_report_agrees(gate: Gate, upstream: Upstream, number: int, name: str, tmp_path: pathlib.Path,
                            request: pytest.FixtureRequest) -> None:
    def start_run(*arguments: Any) -> Shop:
        shop = ShopInRun(*arguments)
        shop.run = shell.open('--gateway', f'http://{PROXY}', env={'COUNTERFOIL_KEY': shop.key})
        return shop

    wanted = STATES[name]
    request.addfinalizer((shell := Shell(tmp_path)).stop)
    shop, first = reach(gate, upstream, number, wanted, start_run)
    shop.run.process.stdin.write('\n')
    report = ' '.join(shell.finish(shop.run.process).stderr.split())
    assert ('the gateway will send it' in report) == wanted.will_send, report
    if wanted.needs_operator or wanted.will_send or wanted.step == 'approve':
        assert first.operation in report
    assert ('a retry is sent from 20' in report) == (wanted.action == 'hold'), report
    if name in ('found-absent', 'not-executed'):
        assert 'was not made' in report and first.operation in report
    if wanted.state == 'completed':
        assert first.operation not in report


def test_resolving_many_warns_of_the_sends(gate: Gate, upstream: Upstream, number: int) -> None:
    shop, first = reach(gate, upstream, number, STATES['approved-and-lost'])
    warning = 'makes the gateway send 1 of these at once'
    assert warning in ' '.join(shop.operate('resolve', first, '--did-not', '--dry-run').stderr.split())
    assert not shop.operate('resolve', first, '--did-not', '--no-retry', '--dry-run').stderr
