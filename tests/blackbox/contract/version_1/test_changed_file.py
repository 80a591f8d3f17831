"""The cases of ../test_changed_file.py that have a gateway or run with a version 1 file."""
import pytest

from harness.changes import confirm_move, reload
from upgrade.test_edits_in_the_move import REFUSED, UNSTORED

from .. import test_changed_file as shared
from ..test_changed_file import RENAMED, TENANT, file, pay, pay_in, project

shell = shared.shell


def move(gate, settings):
    if refusal := reload(gate, settings):
        confirm_move(refusal)
        assert not reload(gate, settings)


@pytest.mark.every_case
@pytest.mark.parametrize('old, new, differing', UNSTORED.values(), ids=UNSTORED)
def test_version_1_key_survives_an_edit_in_the_move(start_gate, upstream, old, new, differing):
    settings = file(upstream, version=1, **old) | ({'undeclared': 'deny'} if 'fields' in old else {})
    gate, headers = start_gate(config=settings), {'X-Zone': 'eu', 'Authorization': 'Bearer a'}
    assert pay(gate, upstream, headers=headers | {'Idempotency-Key': 'k1'}) == 'sent'
    move(gate, file(upstream, **new))
    other = {'invoice': 'B', 'due': '2031-01-01T00:00:00Z'}
    assert [pay(gate, upstream, headers=headers, **each) for each in ({}, {'memo': 1}, other)] == [
        'replayed', differing, 'sent']


@pytest.mark.slow
def test_wide_request_is_looked_up_under_version_1(start_gate, upstream):
    fields, headers = ({f'x-f{n}': f'V{n}' for n in range(count)} for count in (200, 40))
    by, gate = list(fields)[:6], start_gate(config=file(upstream, version=1, unique={'by': list(fields)[:3]}))
    assert pay(gate, upstream, headers=headers | {'Idempotency-Key': 'k1'}, **fields) == 'sent'
    assert not reload(gate, file(upstream, unique={'by': by}))
    assert [pay(gate, upstream, headers=headers, **fields | each) for each in ({}, {by[0]: 0})] == ['replayed', 'sent']


def test_version_1_key_without_a_tenant_is_no_key_of_a_tenant(start_gate, upstream):
    accounts = {'tenant_headers': ['X-Zone']}
    gate = start_gate(config=file(upstream, version=1, accounts=accounts))
    assert pay(gate, upstream, headers={'Idempotency-Key': 'k1'}) == 'sent'
    move(gate, file(upstream, accounts=accounts))
    assert [pay(gate, upstream), pay(gate, upstream, headers={'X-Zone': 'eu'})] == ['replayed', 'sent']


@pytest.mark.every_case
@pytest.mark.parametrize('old, new, cause', REFUSED)
def test_other_edits_in_the_move_are_refused(start_gate, upstream, old, new, cause):
    gate = start_gate(config=file(upstream, version=1, **old))
    headers = {'Counterfoil-Key': gate.key('shop', 'a')['key']} if 'accounts' in old else {}
    assert pay(gate, upstream, headers=headers | {'Idempotency-Key': 'k1'}) == 'sent'
    assert cause in reload(gate, file(upstream, **new))
    move(gate, file(upstream, **old))
    assert pay(gate, upstream, headers=headers) == 'replayed'


def test_idempotency_key_survives_the_move(start_gate, upstream):
    shared.test_idempotency_key_survives_an_edit(start_gate, upstream, {'version': 1} | TENANT, RENAMED)


def test_going_back_needs_acceptance(start_gate, upstream):
    shared.test_acceptance_needs_no_gateway_and_is_audited_once(start_gate, upstream, {'version': 1},
                                                                'version 1 file cannot find')


def test_concurrent_runs_of_both_versions_send_nothing_twice(shell, upstream):
    other = shell.open(*project(shell, 'other.yaml', file(upstream)))
    version_1 = shell.open(*project(shell, 'first.yaml', file(upstream, 'refunds', 1, route='POST /refunds')),
                           '--host', f'127.0.0.1:{upstream.port}')
    assert pay_in(version_1, upstream, '/refunds') == 'sent'

    moved = shell.open(*project(shell, 'moved.yaml', file(upstream, 'refunds', route='POST /refunds')))
    assert pay_in(moved, upstream, '/refunds') == 'replayed'
    assert [pay_in(run, upstream, '/refunds', invoice='B') for run in (moved, version_1)] == ['sent', 503]
    assert pay_in(other, upstream) == 'sent'
