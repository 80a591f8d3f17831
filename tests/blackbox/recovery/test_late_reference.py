"""Resolving a payment without the upstream's reference, and adding that afterwards."""
import pytest

from harness.client import assert_problem
from harness.gate import command
from harness.rules import money, needed, op, op_json, ruled, said
from harness.upstream import drop
from harness.waiting import eventually

ACTIONS = {
    'pay': {'route': 'POST /pay', 'fields': money(), 'opens_budget': {'id': '/id', 'amount': 'amount'},
            'response': {'reference': '/id'}},
    'charge': {'route': 'POST /charge', 'fields': money(), 'opens_budget': {'id': '/id', 'amount': 'amount'}},
    'refund': {'route': 'POST /refund', 'fields': {**money(), 'payment': needed()},
               'budget': {'of': 'payment', 'amount': 'amount', 'if_unknown': 'refuse'}},
}


@pytest.fixture(scope='module')
def config_of_file(upstream):
    upstream.always('/pay', drop())
    return ruled(upstream, ACTIONS, audit={'checkpoint_interval': '1s'})


def lose(gate, key, account):
    return gate.post('/pay', key, account=account, json={'amount': 100, 'currency': 'EUR'}).operation


def refund(gate, key, account, payment, amount):
    return gate.post('/refund', key, account=account, json={'amount': amount, 'currency': 'EUR', 'payment': payment})


def add(gate, id, reference):
    return gate.operator(f'/api/operations/{id}/reference', 'POST', {'reference': reference, 'why': 'statement'})


def test_a_reference_added_later_opens_the_budget_once(gate, upstream, token, account):
    # Shows the warning before a bulk resolution, the refused refund, and that the reference lifts the refusal.
    first, second = lose(gate, token, account), lose(gate, token + '-2', account)
    assert 'refunds against it are refused' in op(gate, 'show', first).stdout
    assert 'warning' not in op(gate, 'resolve', first, second, '--did-not', '--dry-run').stderr
    resolved = op(gate, 'resolve', first, second, '--happened', '--why', 'report', '--yes')
    assert resolved.returncode == 0 and 'warning for 2 of these' in resolved.stderr
    assert f'counterfoil op reference {first} REFERENCE' in op(gate, 'show', first).stdout
    mark = upstream.mark()
    assert_problem(refund(gate, token + '-r1', account, 'pay_1', 60), 422, 'budget-unknown', operation=False)

    added = op_json(gate, 'reference', first, 'pay_1', '--why', 'statement')
    assert (added['state'], added['reference']) == ('completed', 'pay_1') and 'reference_warning' not in added
    assert refund(gate, token + '-r1', account, 'pay_1', 60).outcome == 'created'
    assert_problem(add(gate, first, 'pay_9'), 409, 'not-resolvable', operation=False)
    assert 'Another operation' in add(gate, second, 'pay_1').json()['detail']
    assert refund(gate, token + '-r2', account, 'pay_1', 60).status == 422
    assert gate.post('/pay', token, account=account, json={'amount': 100, 'currency': 'EUR'}).status == 410
    assert (upstream.effects('/refund', mark), upstream.effects('/pay', mark)) == (1, 0)
    [entry] = eventually(lambda: gate.operator(f'/api/audit?operation={first}&event=reference_added').json()['entries'])
    assert (entry['reference'], entry['reason'], entry['by']) == ('pay_1', 'statement', 'operator')

    again = op_json(gate, 'resolve', second, '--happened', '--reference', 'pay_2', '--why', 'again')
    assert again['reference'] == 'pay_2'
    assert refund(gate, token + '-r3', account, 'pay_2', 100).outcome == 'created'


@pytest.mark.parametrize('body, statuses', [({'id': 'ch_1'}, [201, 422]), ({}, [422, 201])])
def test_a_payment_opens_one_budget(gate, upstream, token, account, body, statuses):
    # Shows that a reference opens a budget only if the payment's response did not.
    upstream.plan('/charge', said(body, 201))
    id = gate.post('/charge', token, account=account, json={'amount': 100, 'currency': 'EUR'}).operation
    assert add(gate, id, 'order_1').status == 200
    assert [refund(gate, f'{token}-{name}', account, name, 100).status for name in ('ch_1', 'order_1')] == statuses


def test_a_reference_never_decides_an_outcome(gate, token, account):
    # Shows that only a completed operation takes one, and only from an operator.
    id = lose(gate, token, account)
    assert_problem(add(gate, id, 'pay_3'), 409, 'not-resolvable', operation=False)
    assert add(gate, id, '').status == 400
    assert op(gate, 'resolve', id, '--did-not', '--no-retry', '--why', 'report').returncode == 0
    assert add(gate, id, 'pay_3').status == 409
    assert refund(gate, token + '-r', account, 'pay_3', 1).status == 422


def test_the_store_still_agrees_with_the_log(start_gate, config_of_file, token, account):
    gate = start_gate(None, config_of_file)
    id = lose(gate, token, account)
    assert 'Warning: ' in op(gate, 'resolve', id, '--happened', '--why', 'report').stdout
    assert add(gate, id, 'pay_4').status == 200
    gate.stop()
    vkey = (gate.data / 'keys/audit.vkey').read_text().strip()
    assert command('audit', 'verify', '--vkey', vkey, '--state', gate.data).returncode == 0
