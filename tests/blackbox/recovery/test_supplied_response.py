"""`op resolve --happened --response FILE`: the forms of the file, and adding it afterwards."""
import json

import pytest

from harness.rules import op, op_json, ruled
from harness.upstream import answer, drop
from harness.waiting import eventually

from .test_late_reference import ACTIONS, lose, refund

JSON = 'application/json'
LARGE = json.dumps(['"'] * 40_000).encode()


@pytest.fixture(scope='module')
def config_of_file(upstream):
    upstream.always('/pay', drop())
    pay = {**ACTIONS['pay'], 'failed_when': [{'at': '/state', 'is': 'declined'}]}
    return ruled(upstream, {**ACTIONS, 'pay': pay}, audit={'checkpoint_interval': '1s'})


@pytest.fixture
def supply(gate, tmp_path):
    def run(operation, content, *options):
        (tmp_path / 'response').write_bytes(content)
        return op(gate, 'resolve', operation, '--happened', '--response', tmp_path / 'response', '--why', 'x', *options)
    return run


def retry(gate, token, account):
    return gate.post('/pay', token, account=account, json={'amount': 100, 'currency': 'EUR'})


@pytest.mark.parametrize('content, expected', [
    (b'\xef\xbb\xbf{"id": 1.50}\r\n', (200, JSON, b'{"id": 1.50}\r\n')),
    (b'HTTP/1.1 201 Created\nContent-Type: text/xml\n\n<id>7</id>', (201, 'text/xml', b'<id>7</id>')),
    (b'HTTP/1.1 200 Connection established\r\n\r\nHTTP/2 201 \r\ncontent-type: application/json\r\nset-cookie: a=b\r\n'
     b'content-length: 99\r\ncontent-encoding: gzip\r\ntransfer-encoding: chunked\r\n\r\n{}', (201, JSON, b'{}')),
    (b'HTTP/1.1 204', (204, None, b'')),
    (LARGE, (200, JSON, LARGE)),
    (b'HTTP/1.1 201\nContent-Type: application/json\nContent-Length: 0\n\n', (201, 'application/json', b'')),
], ids=['json', 'typed', 'curl', 'no body', 'large', 'length 0'])
def test_retry_gets_the_response(gate, upstream, token, account, supply, content, expected):
    mark = upstream.mark()
    assert supply(lose(gate, token, account), content).returncode == 0
    replay = retry(gate, token, account)
    assert (replay.status, replay.get('Content-Type'), replay.body) == expected
    assert not replay.get('Set-Cookie') and not replay.get('Content-Encoding')
    assert (replay.outcome, upstream.effects('/pay', mark)) == ('replayed', 1)


def test_idempotency_key_must_select_one_write(gate, token, account, supply):
    operations = [lose(gate, token, each) for each in (account, f'{account}-other')]
    refused = supply(f'--token={token}', b'{"id": "pay_1"}')
    assert refused.returncode == 1 and all(each in refused.stderr for each in operations)
    assert supply(operations[1], b'{"id": "pay_2"}').returncode == 0
    assert supply(f'--token={token}', b'{"id": "pay_1"}').returncode == 0
    assert retry(gate, token, account).json() == {'id': 'pay_1'}


def test_bad_input_names_its_fault_and_resolves_nothing(gate, token, account, supply):
    operation = lose(gate, token, account)
    for content, message in [
        (b'HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\n', 'not -I'),
        (b'HTTP/2 200\ncontent-type: application/json\n\n\n', 'not -I'),
        (b' \n', 'is empty'), (b'{\n"id": ', 'not valid JSON'), (b'<id>7</id>', 'start with a status line'),
        ('{}'.encode('utf-16'), 'UTF-8'), (LARGE * 2, '256 KiB'), (b'HTTP/1.1 Created\n\n{}', 'status line must'),
        (b'HTTP/1.1 404 Not Found\n\n{}', 'must be a success'), (b'HTTP/1.1 201\n{"id": 7}', 'empty line'),
        (b'{"state": "declined"}', 'as a failure'), (b'HTTP/1.1 201\r\r7', 'end in LF'),
        (b'HTTP/1.1 201 {"id": 7}', 'end in LF'),
    ]:
        ran = supply(operation, content)
        assert ran.returncode and message in ran.stderr
    for verdict, message in ('--happened', 'cannot be read'), ('--did-not', '--response needs'):
        assert message in op(gate, 'resolve', operation, verdict, '--response', 'missing.json', '--why', 'x').stderr
    contradiction = {'happened': False, 'why': 'x', 'response': '{}'}
    assert gate.operator(f'/api/operations/{operation}/resolve', 'POST', contradiction).status == 400
    assert op_json(gate, 'show', operation)['state'] == 'unknown'


@pytest.mark.parametrize('earlier, budget', [(None, 'pay_1'), ((), 'pay_1'), (('--reference', 'pay_2'), 'pay_2')])
def test_one_budget_opens_and_follows_a_replaced_response(gate, token, account, supply, earlier, budget):
    operation = lose(gate, token, account)
    if earlier is not None:
        op_json(gate, 'resolve', operation, '--happened', '--why', 'x', *earlier)
        assert retry(gate, token, account).status == 410
    assert supply(operation, b'{"id": "pay_1"}').returncode == 0
    assert retry(gate, token, account).json() == {'id': 'pay_1'}
    assert op_json(gate, 'show', operation)['reference'] == budget
    payments = ('pay_1', 'pay_2', 'pay_3')
    assert [name for name in payments if refund(gate, token + name, account, name, 60).status == 201] == [budget]
    assert "budget's ID" in supply(operation, b'{}').stderr
    assert supply(operation, b'{"id": "pay_3"}').returncode == 0
    assert retry(gate, token, account).json() == {'id': 'pay_3'}
    assert [(name, amount) for amount in (41, 40) for name in payments
            if refund(gate, f'{token}{name}-{amount}', account, name, amount).status == 201] == [('pay_3', 40)]


def test_response_stands_in_for_one_that_was_too_large_and_is_audited(gate, upstream, token, supply):
    upstream.plan('/export', answer(201, [], b'x' * 2_000_000))
    operation = gate.post('/export', token).operation
    assert gate.post('/export', token).status == 410
    assert supply(operation, b'{}').returncode == 0
    assert (gate.post('/export', token).body, upstream.effects('/export')) == (b'{}', 1)
    query = f'/api/audit?operation={operation}&event=response_added'
    [entry] = eventually(lambda: gate.operator(query).json()['entries'])
    assert (entry['status'], entry['length'], entry['by']) == (200, 2, 'operator')
