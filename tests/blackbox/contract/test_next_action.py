"""In every state, all views say the same about what happens next, and an operator's decision does what they said.

tests/browser/test_next_action.py adds the console, and test_will_send.py lets the time pass.
"""
import pytest

from harness.gate import Gate
from harness.rules import op, op_json
from harness.upstream import Upstream
from harness.waiting import eventually

from .states import NO_WAIT, STATES, reach, settings

ACTORS = {None: None, 'retry': 'client', 'approve': 'approver', 'decide': 'operator'}


@pytest.fixture(scope='module')
def config_of_file(upstream: Upstream) -> str:
    return settings(upstream)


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
                 op_json(gate, 'show', id), entry(op_json(gate, 'list', '--token', token))]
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
    text = ' '.join(op(gate, 'show', id).stdout.split())
    assert ('gateway will send it' in text) == (wanted.will_send and 'stalled_by' not in operators[0])
    assert ('the gateway sends it at once' in text) == (wanted.if_not_executed == 'send' and not wanted.will_send)

    clients = [entry(status('')), entry(status(f'?token={token}')), status(f'/{id}')]
    assert [(view['retry'], view.get('will_send', False)) for view in clients] == [
        (clients[2]['retry'] | {'advice': wanted.advice}, wanted.will_send)] * 3
    if wanted.state == 'unknown':
        assert {view['needs_operator'] for view in clients} == {wanted.needs_operator}
    if wanted.state == 'unknown' and wanted.step != 'retry':
        retry = shop.send(key=token, headers=NO_WAIT)
        assert (retry.get('Operation-Will-Send') == 'true') == wanted.will_send
    assert len(shop.statuses) == (wanted.plan is not None)

    if wanted.if_not_executed and not shop.made:
        assert shop.operate('resolve', first, '--did-not').returncode == 0
        if wanted.if_not_executed == 'retry':
            after = shop.show(first)
            assert (after['next_action']['what'], after['due'], shop.made) == ('retry', None, [])
            shop.send(key=token)
        eventually(lambda: len(shop.made) == 1)


def test_resolving_many_warns_of_the_sends(gate: Gate, upstream: Upstream, number: int) -> None:
    shop, first = reach(gate, upstream, number, STATES['approved-and-lost'])
    warning = 'makes the gateway send 1 of these at once'
    assert warning in ' '.join(shop.operate('resolve', first, '--did-not', '--dry-run').stderr.split())
    assert not shop.operate('resolve', first, '--did-not', '--no-retry', '--dry-run').stderr
