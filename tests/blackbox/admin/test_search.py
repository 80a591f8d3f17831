"""One search for operators, the count of forwards, and what a proof says about a payment."""
import json
import random
import re
import urllib.parse

import pytest

from harness.gate import command, config_file, files_of
from harness.rules import money, needed, op, op_json, ruled, said, text
from harness.upstream import answer, drop
from harness.waiting import eventually

ACTIONS = {
    'pay': {'route': 'POST /pay', 'summary': 'Pay {amount} for {invoice}', 'response': {'reference': '/id'},
            'fields': {**money(unit='minor'), 'invoice': needed(), 'customer': text(searchable=True),
                       'card': text(secret=True),
                       'lines': {'type': 'array', 'items': {'type': 'object', 'fields': {
                           'sku': {'type': 'integer', 'searchable': True}, 'note': text()}}}},
            'unique': {'by': ['invoice'], 'scope': 'account', 'for': 'forever'}},
    'close': {'route': 'POST /orders/{order}/close', 'unique': {'by': ['order'], 'for': '1d'}},
}


@pytest.fixture(scope='module')
def config_of_file(upstream):
    return ruled(upstream, ACTIONS, undeclared='keyed', audit={'checkpoint_interval': '1s'})


def pay(gate, key, invoice, account=None, **fields):
    return gate.post('/pay', key, account=account,
                     json={'amount': 4900, 'currency': 'EUR', 'invoice': invoice, 'card': 'card-secret', **fields})


def page(gate, text, **more):
    response = gate.operator('/api/operations?' + urllib.parse.urlencode({'search': text, **more}))
    assert response.status == 200, response
    return response.json()


def found(gate, text, **more):
    return [operation['id'] for operation in page(gate, text, **more)['operations']]


def test_one_search_finds_by_every_name(gate, upstream, token, account):
    # Shows that each name finds the payment, and that a near miss or an unmarked field does not.
    upstream.plan('/pay', said({'id': 'ch_found'}, 201))
    id = pay(gate, token, 'INV-found', account, customer='Jörg Straße', lines=[{'sku': 4711, 'note': 'blue'}]).operation
    for name in (id, token, 'ch_found', 'INV-found', 'Jörg Straße', 'JÖRG STRASSE', '4711'):
        assert found(gate, name) == [id], name
        assert op_json(gate, 'show', name)['id'] == id
    assert [operation['id'] for operation in op_json(gate, 'explain', 'jörg straße')['operations']] == [id]
    for name in ('INV-foun', 'Jörg', 'blue', 'card-secret', "' OR 1=1 --"):
        assert found(gate, name) == [], name
    assert found(gate, '4711', state='failed') == found(gate, '4711', token='another') == []
    assert found(gate, '4711', state='completed', token=token) == [id]
    assert gate.operator('/api/operations?search=').status == 400
    assert not any('Jörg'.encode() in content for _, content in files_of(gate.data))


def test_a_search_stays_within_the_callers_account(gate, token, account):
    id = pay(gate, token, 'INV-mine', account, customer='cus_mine').operation
    other = [('Authorization', 'Bearer ' + gate.key('other', 'ann', 'operator')['key'])]
    for name in (id, token, 'INV-mine', 'cus_mine'):
        assert gate.admin(f'/api/operations?search={name}', headers=other).json()['operations'] == []
        assert found(gate, name) == [id]


def test_pages_of_several_indexes_miss_and_repeat_nothing(gate, upstream):
    # Shows that operations found by key, reference, business key and field come once each, newest first.
    chance, made, names = random.Random(32), [], ('key', 'reference', 'invoice', 'customer')
    for n in range(30):
        by = {name for name in names if chance.random() < 0.4}
        value = {name: 'shared' if name in by else f'{name}-{n}' for name in names}
        upstream.plan('/pay', said({'id': value['reference']}, 201))
        sent = pay(gate, value['key'], value['invoice'], f'Bearer paging-{n}', customer=value['customer'])
        assert sent.outcome == 'created'
        made += [sent.operation] if by else []
    for limit in (1, 3, 200):
        listed, cursor = [], {}
        for _ in range(60):
            document = page(gate, 'shared', limit=limit, **cursor)
            listed += [operation['id'] for operation in document['operations']]
            if not document['next']:
                break
            cursor = {'cursor': document['next']}
        assert listed == made[::-1]
    assert 'more than one' in op(gate, 'show', 'shared').stderr


@pytest.mark.parametrize('field, complaint', [
    ({'type': 'string', 'secret': True, 'searchable': True}, 'remove secret or searchable'),
    ({'type': 'object', 'secret': True, 'fields': {'a': text(searchable=True)}}, 'remove secret or searchable'),
    ({'type': 'object', 'searchable': True}, 'does not support searchable')])
def test_what_cannot_be_searchable(tmp_path, upstream, field, complaint):
    file = config_file(tmp_path, upstream, actions={'a': {'route': 'POST /a', 'fields': {'f': field}}})
    checked = command('config', 'check', file)
    assert checked.returncode == 2 and complaint in checked.stderr


def test_lists_count_forwards_not_attempts(gate, upstream, path, token):
    # Shows that a refused connection and replays do not count, also once the history is cut short.
    upstream.plan(path, answer(429, works=False), answer(201))
    id = gate.post(path, token).operation
    assert page(gate, id)['operations'][0]['forwarded'] == 0
    for _ in range(80):
        assert gate.post(path, token).status == 201
    eventually(lambda: page(gate, token)['operations'][0]['attempt_count'] == 81)
    assert page(gate, token)['operations'][0]['forwarded'] == upstream.effects(path) == 1
    assert len(op_json(gate, 'show', id)['attempts']) == 64
    heading, row = op(gate, 'list', '--key', token).stdout.splitlines()
    assert dict(zip(heading.split(), row.split()))['FORWARDED'] == '1' and '(anonymous)' in row


def test_lists_count_stopped_retries(gate, upstream, path, token):
    # Shows that blocked and replayed retries count, but not one that was sent, nor an operator's decision.
    upstream.plan(path, answer(429, works=False), drop())
    id = gate.post(path, token).operation
    assert gate.post(path, token).status == 504
    assert page(gate, id)['operations'][0]['stopped'] == 0
    assert gate.post(path, token).state == 'unknown'
    assert op(gate, 'resolve', id, '--happened', '--why', 'checked').returncode == 0
    assert gate.post(path, token).outcome == 'replayed'
    eventually(lambda: page(gate, id)['operations'][0]['attempt_count'] == 5)
    assert (page(gate, id)['operations'][0]['stopped'], upstream.effects(path)) == (2, 1)


def test_explain_says_when_a_field_must_be_declared(gate, path, token):
    # Shows that an invoice which no action declares is not reported as simply unpaid.
    gate.post(path, token, json={'invoice': 'INV-undeclared'})
    done = op(gate, 'explain', 'INV-undeclared')
    assert done.returncode == 1 and all(word in done.stderr for word in ('searchable: true', 'op list'))


def verify(gate, file, vkey=None):
    vkey = vkey or (gate.data / 'keys/audit.vkey').read_text().strip()
    return command('audit', 'verify', '--proof', file, '--vkey', vkey)


def test_the_proof_binds_invoice_and_amount(gate, start_gate, upstream, token, account, tmp_path):
    # Shows that the proof names what was paid, that no change to it verifies, and that the log has none of it.
    pay(gate, token, 'INV-proof', account, customer='cus_proof')
    file = tmp_path / 'proof.json'
    assert op(gate, 'explain', 'INV-proof', '--proof', file).returncode == 0
    checked = verify(gate, file)
    assert checked.returncode == 0 and checked.stdout.startswith('ok\n')
    for shown in ('Pay 49.00 EUR for “INV-proof”', 'Business key INV-proof', 'amount: 49.00 EUR', 'completed'):
        assert shown in checked.stdout
    assert 'card-secret' not in file.read_text()
    logged = command('audit', 'show', gate.data, '--json', '--token', token).stdout + '\n'.join(gate.log)
    assert 'summary_digest' in logged
    assert not re.findall(r'INV-proof|cus_proof|\b49\.00\b', logged)  # a time may be 12:34:49.001

    original = file.read_text()
    first, second = json.loads(original)['counterfoil_evidence']
    moved = {**second, 'summary': first['summary'], 'salt': first['salt']}
    for changed, reason in (
            (original.replace('49.00', '94.00'), 'item 1 of the file fails: its summary'),
            (original.replace('["INV-proof"]', '["INV-other"]'), 'item 1 of the file fails: its summary'),
            (original.replace(first['salt'], '0' * 64), 'item 1 of the file fails: its summary'),
            (original.replace('"status":201', '"status":402'), 'item 2 of the file fails: its readable entry'),
            (json.dumps({'counterfoil_evidence': [first, moved]}), 'item 2 of the file fails: its summary'),
            (json.dumps({'counterfoil_evidence': [second, first]}), 'out of order'),
            (original[:200], 'damaged')):
        file.write_text(changed)
        checked = verify(gate, file)
        assert checked.returncode == 1 and reason in checked.stderr and 'INV-' not in checked.stdout, changed
    file.write_text(json.dumps(json.loads(original), indent=2))
    assert verify(gate, file).returncode == 0
    other = verify(gate, file, (start_gate(upstream).data / 'keys/audit.vkey').read_text().strip())
    assert other.returncode == 2 and 'not signed with this key' in other.stderr


def test_the_proof_names_the_other_key_of_an_invoice(gate, token, account, tmp_path):
    # Shows that the verified story answers "was it paid under a second key too?".
    pay(gate, token, 'INV-twice', account)
    assert pay(gate, 'second-key', 'INV-twice', account).outcome == 'reused'
    eventually(lambda: gate.operator('/api/audit?token=second-key').json()['entries'])
    assert op(gate, 'explain', 'second-key', '--proof', tmp_path / 'proof.json').returncode == 0
    assert 'reused  key second-key' in verify(gate, tmp_path / 'proof.json').stdout


def test_the_proof_names_a_business_key_from_the_path(gate, token, tmp_path):
    gate.post('/orders/A%2017/close', token, body=b'')
    assert op(gate, 'explain', 'A 17', '--proof', tmp_path / 'proof.json').returncode == 0
    assert 'Business key A 17' in verify(gate, tmp_path / 'proof.json').stdout
