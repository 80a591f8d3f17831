"""With `accounts.from: credential`, each signature is an account. An SDK's own retry must still not be sent."""
import json
import uuid
from concurrent.futures import ThreadPoolExecutor

import pytest

from harness.gate import config
from harness.rules import op
from harness.upstream import Hold, answer, held

UNIQUE = {
    'content': {'per': 'content', 'for': '10m'},
    'by': {'by': ['order']},
    'account': {'by': ['order'], 'scope': 'account'},
}
each_key = pytest.mark.parametrize('action', UNIQUE)


def file(upstream, **changes):
    unique = UNIQUE | {'plain': {'per': 'content'}, 'hold': {'per': 'content', 'hold': '0s'}} | changes
    return json.dumps(config({'url': upstream.url, 'pause': False, 'preserve_host': True}, version=2, undeclared='deny',
                             accounts={'from': 'credential', 'credential_headers': ['X-Login']},
                             actions={name: {'route': f'POST /{name}/{{case}}', 'unique': rule}
                                      for name, rule in unique.items()}))


@pytest.fixture(scope='module')
def config_of_file(upstream):
    return file(upstream)


def send(gate, path, access_key='AKIAFIRST', signature=None, key=None, headers=(), **fields):
    authorization = (f'AWS4-HMAC-SHA256 Credential={access_key}/20270101/us-east-1/sqs/aws4_request, '
                     f'SignedHeaders=x-amz-date, Signature={signature or uuid.uuid4().hex}')
    return gate.post(path, key, json={'order': 7, 'amount': 49, **fields},
                     headers=[('Authorization', authorization), *headers])


def is_refused(response):
    text = response.body.decode()
    return (response.status, response.operation) == (403, None) and 'other-caller' in text and 'use API keys' in text


@pytest.mark.every_case
@each_key
@pytest.mark.parametrize('status', [201, 500])
def test_retry_with_a_new_signature_is_refused(gate, upstream, number, action, status):
    # It sees nothing of the write. Only the first signature gets the replay.
    upstream.plan(path := f'/{action}/{number}', answer(status, body=b'secret-result'))
    assert send(gate, path, signature='first').status == status
    retry = send(gate, path)
    assert is_refused(retry) and b'secret-result' not in retry.body
    assert send(gate, path, signature='first').status == (201 if status == 201 else 503)
    assert len(upstream.seen(path)) == 1


@each_key
def test_retry_after_a_failure_is_sent_and_then_protected(gate, upstream, number, action):
    upstream.plan(path := f'/{action}/{number}', answer(400), answer(429), answer(500))
    assert [send(gate, path).status for _ in range(3)] == [400, 429, 500]
    assert is_refused(send(gate, path)) and len(upstream.seen(path)) == 3


@each_key
def test_only_one_of_concurrent_attempts_is_sent(gate, upstream, number, action):
    upstream.plan(path := f'/{action}/{number}', held(hold := Hold(), answer(201)))
    with ThreadPoolExecutor(8) as pool:
        attempts = [pool.submit(send, gate, path) for _ in range(8)]
        hold.wait_entered()
        hold.release()
    assert sorted(each.result().status for each in attempts) == [201] + [403] * 7
    assert len(upstream.seen(path)) == 1


@pytest.mark.parametrize('action', ['content', 'account'])
def test_other_callers_keep_their_own_business_keys(gate, upstream, number, action):
    upstream.always(path := f'/{action}/{number}', answer(201))
    callers = [{}, {'access_key': 'AKIASECOND'}, {'headers': [('X-Login', 'ann')]}, {'headers': [('X-Login', 'bob')]}]
    assert [send(gate, path, **caller).status for caller in callers] == [201] * 4
    assert all(is_refused(send(gate, path, **caller)) for caller in callers)
    assert send(gate, path, order=8).status == 201 and len(upstream.seen(path)) == 5


def test_wanted_repeats_are_sent(gate, upstream, number):
    # A delivered success ends a content key, except for its idempotency key. So does the end of a hold.
    upstream.always(path := f'/plain/{number}', answer(201))
    assert [send(gate, path, key=key).status for key in ('a', 'b', 'b')] == [201, 201, 403]
    upstream.plan(path := f'/hold/{number}', answer(500), answer(201))
    assert [send(gate, path).status for _ in range(2)] == [500, 201]


def test_operator_can_let_the_retry_pass(gate, upstream, number):
    upstream.plan(path := f'/account/{number}', answer(500), answer(201), answer(201))
    op(gate, 'resolve', send(gate, path).operation, '--did-not', '--why', 'checked')
    made = send(gate, path)
    assert made.status == 201 and is_refused(send(gate, path, amount=490))
    op(gate, 'repeat', made.operation, '--free-key', '--why', 'wanted')
    assert send(gate, path).status == 201 and len(upstream.seen(path)) == 3


def test_retry_is_refused_after_the_key_was_edited(start_gate, upstream, number):
    gate = start_gate(upstream, file(upstream))
    upstream.plan(path := f'/account/{number}', answer(500))
    assert send(gate, path).status == 500
    gate.reload(file(upstream, account={'by': ['order', 'amount'], 'scope': 'account'}))
    gate.wait_log('"reloaded"')
    assert is_refused(send(gate, path)) and len(upstream.seen(path)) == 1
