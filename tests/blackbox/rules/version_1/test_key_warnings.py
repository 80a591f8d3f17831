"""What `serve` says about version 1 business keys: in its log, its errors and an operation's history."""
import uuid

import pytest

from harness.gate import command, config
from harness.upstream import drop
from harness.waiting import eventually

FIELDS = {name: {'type': 'string', 'required': True} for name in ('invoice', 'amount')}
PAY = {'route': 'POST /v1/pay', 'fields': FIELDS, 'unique': {'by': ['invoice']}}
CHANGES = {
    'by': {'unique': {'by': ['invoice', 'amount']}},
    'for': {'unique': {'by': ['invoice'], 'for': '1h'}},
    'scope': {'unique': {'by': ['invoice'], 'scope': 'global'}},
    'no unique': {'unique': None},
    'route': {'route': 'POST /v2/pay'},
    'parameter': {'route': 'POST /{version}/pay'},
    'parameter in by': {'route': 'POST /{version}/pay', 'unique': {'by': ['version', 'invoice']}},
    'name': {'name': 'charge'},
    'url': {'host': 'localhost'},
    'moved_from': {'host': 'localhost', 'has_moved': True},
}


def file(upstream, is_named=True, name='pay', host='127.0.0.1', has_moved=False, **action):
    address = {'url': f'http://{host}:{upstream.port}', **({'moved_from': upstream.url} if has_moved else {})}
    return config(address, **({'undeclared': 'record'} if is_named else {}),
                  actions={name: {key: value for key, value in {**PAY, **action}.items() if value}})


def pay(gate, amount='49', has_key=True):
    return gate.post('/v1/pay', str(uuid.uuid4()) if has_key else None, account='Bearer one',
                     json={'invoice': 'INV-1', 'amount': amount})


def warnings_after(gate, settings, restarts=False):
    since = len(gate.log)
    if restarts:
        gate.stop()
        gate.write_config(settings)
        gate.restart()
    gate.reload(settings)
    gate.wait_log('"reloaded"', since)
    return sum('keys-freed' in line for line in gate.log[since:])


@pytest.mark.parametrize('restarts', [False, True])
@pytest.mark.parametrize('is_named', [True, False])
@pytest.mark.parametrize('change', CHANGES)
def test_warns_exactly_if_a_change_pays_twice(start_gate, upstream, change, is_named, restarts):
    upstream.forget()
    gate = start_gate(config=file(upstream, is_named))
    assert pay(gate).status == 201
    count = warnings_after(gate, file(upstream, is_named, **CHANGES[change]), restarts)
    pay(gate)
    assert count == upstream.effects() - 1


MONEY = {'type': 'money', 'currency': 'EUR', 'unit': 'major'}


@pytest.mark.parametrize('is_named', [True, False])
@pytest.mark.parametrize('before, after, value', [
    (MONEY, {}, '49.0'), ({}, MONEY, '49.0'), (MONEY, {**MONEY, 'unit': 'minor'}, 49),
    ({'type': 'timestamp'}, {}, '2026-01-01T01:00:00+01:00'),
    ({'type': 'integer'}, {}, 49), ({'type': 'string'}, {}, '49')])
def test_warns_if_another_type_pays_twice(start_gate, upstream, before, after, value, is_named):
    first, second = (file(upstream, is_named, fields={**FIELDS, 'amount': {'type': 'any', 'required': True, **each}},
                          **CHANGES['by']) for each in (before, after))
    upstream.forget()
    gate = start_gate(config=first)
    assert pay(gate, value).status == 201
    count = warnings_after(gate, second)
    assert pay(gate, value).status == 201 and count == upstream.effects() - 1


def test_only_live_keys_count_and_undoing_restores_them(start_gate, upstream):
    first, second = file(upstream), file(upstream, **CHANGES['by'])
    gate = start_gate(config=second)
    assert warnings_after(gate, first) == 0
    paid = pay(gate)
    assert [warnings_after(gate, each) for each in (second, second, first, second, first)] == [1, 0, 0, 1, 0]
    assert pay(gate).body == paid.body


@pytest.mark.parametrize('is_named', [True, False])
def test_explain_shows_a_replay_whose_fields_differed(start_gate, upstream, is_named):
    gate = start_gate(config=file(upstream, is_named))
    assert len({pay(gate, amount).body for amount in ('49', '49', '490')}) == 1
    eventually(lambda: command('op', 'explain', 'INV-1', '--data', gate.data).stdout.count('fields differed') == 1)


@pytest.mark.parametrize('mode, has_key', [('native', True), ('transparent', True), ('transparent', False)])
def test_corrected_request_is_not_said_to_be_stored(start_gate, upstream, mode, has_key):
    settings = file(upstream, approval={'when': 'always'}, client_mode=mode,
                    without_token=None if has_key else 'generate')
    gate = start_gate(config=settings)
    first, same, corrected = (pay(gate, amount, has_key) for amount in ('4900', '4900', '49'))
    assert corrected.status == first.status and b'not stored' not in same.body and b'has stored' not in corrected.body
    eventually(lambda: 'different_request' in gate.operator(f'/api/approvals/{first.operation}').json())
    remedy = corrected.json()['detail'].partition(': counterfoil ')[2].split()
    assert command(*remedy, '--data', gate.data).returncode == 0
    again = pay(gate, '49', has_key)
    assert again.outcome == 'awaiting_approval' and again.operation != first.operation


def test_graphql_errors(start_gate, upstream):
    gate = start_gate(config=file(upstream, route='POST /graphql', mutation='pay', fields=None))
    upstream.plan('/graphql', drop())
    for arguments in 'invoice: 1', 'invoice: 1', 'other: 1':
        response = gate.post('/graphql', str(uuid.uuid4()), json={'query': f'mutation {{ pay({arguments}) }}'})
        assert response.slug and response.json()['errors'][0]['message'] == response.json()['message']
