"""The cases of ../test_corrected_retry.py that only version 1 has."""
import pytest

from harness.people import Person
from harness.rules import needed, op_json, ruled

from .. import test_corrected_retry as shared
from ..test_corrected_retry import redirect, refuse  # noqa: F401 (fixtures)


def test_a_correction_passes_rules_and_approval_again(start_gate, upstream, path, token):
    # Shows that the new location's action applies, that each form needs its own approval, and what the history says.
    gate = start_gate(upstream, ruled(upstream, {'pay': {
        'route': f'POST {path}-pay', 'fields': {'invoice': needed()}, 'unique': {'by': ['invoice']},
        'approval': {'when': 'always'}}}))
    upstream.always(path, redirect(f'{path}-pay'))
    upstream.plan(f'{path}-pay', refuse(403))
    ids = [gate.post(path, token, json={'invoice': '1'}).operation]
    for sent, (csrf, state) in enumerate((('old', 'failed'), ('new', 'completed'))):
        pending = gate.post(f'{path}-pay', token, json={'invoice': '1'}, headers={'X-CSRF-Token': csrf})
        assert (pending.outcome, len(upstream.seen(f'{path}-pay'))) == ('awaiting_approval', sent)
        assert Person(gate).approve(pending.operation).status == 200
        gate.wait_state(pending.operation, state)
        ids.append(pending.operation)
    gate.post(path, f'{token}-2', json={'invoice': '1'})
    assert gate.post(f'{path}-pay', f'{token}-2', json={'invoice': '1'}).outcome == 'reused'
    assert upstream.effects(f'{path}-pay') == 1

    explained = [op_json(gate, 'explain', each)['operations'][0] for each in ids]
    assert [(each['state'], each['retry_of']) for each in explained] == [
        ('failed', None), ('failed', ids[0]), ('completed', ids[1])]
    assert [each['attempts'][0].get('note') for each in explained] == [
        None, "followed the redirect after the upstream's 307", "corrected a header after the upstream's 403"]
    assert gate.get(f'/.counterfoil/operations?token={token}').json()['operations'][0]['id'] == ids[2]


@pytest.mark.parametrize('undeclared, status', [('protect', 400), ('deny', 403)])
@pytest.mark.parametrize('declared, other', [('', '/'), ('/', '')])
def test_an_action_follows_its_redirect_to_a_final_slash(start_gate, upstream, path, token, declared, other,
                                                         undeclared, status):
    # Shows that only the redirected key gets there, and that the action's business key and approval still apply.
    gate = start_gate(upstream, ruled(upstream, {'pay': {
        'route': f'POST {path}/{{invoice}}{declared}', 'fields': {'n': {'type': 'integer'}},
        'unique': {'by': ['invoice']}, 'approval': {'when': [{'field': 'n', 'over': 1}]}}}, undeclared=undeclared))
    first, target = f'{path}/7{declared}', f'{path}/7{other}'
    upstream.always(first, redirect(target))
    assert (gate.post(target, token).status, gate.post(target).status) == (status, status)
    assert gate.post(first, token).status == 307
    assert gate.post(target, token, json={'n': 0}).slug == 'key-reused'
    assert [gate.post(target, token).outcome for _ in range(2)] == ['created', 'replayed']
    assert gate.post(target, f'{token}-2').status == status
    assert (gate.post(first, f'{token}-2').outcome, upstream.effects(target)) == ('reused', 1)

    first, target = f'{path}/8{declared}', f'{path}/8{other}'
    upstream.always(first, redirect(target))
    for each, state in ((first, 'failed'), (target, 'completed')):
        pending = gate.post(each, f'{token}-3', json={'n': 2})
        assert (pending.outcome, upstream.effects(target)) == ('awaiting_approval', 0)
        Person(gate).approve(pending.operation)
        gate.wait_state(pending.operation, state)


@pytest.mark.parametrize('is_random', [False, True])
def test_a_csrf_cookie_can_be_corrected(start_gate, upstream, path, token, monkeypatch, is_random):
    gate = start_gate(upstream)
    cookies = [{'headers': {'Cookie': f'csrftoken={value}'}} for value in ('old', 'new')]
    monkeypatch.setitem(shared.CORRECTIONS, 'csrf-cookie', (refuse(403), *cookies))
    shared.test_a_corrected_retry_executes_once(gate, upstream, path, token, 'csrf-cookie', is_random)
