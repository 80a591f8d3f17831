"""The AWS SDK signs each attempt again, so its retries carry a different Authorization header."""
import hashlib
import hmac
import json
import re

import pytest

from harness.gate import config
from harness.people import Person
from harness.rules import ruled
from harness.upstream import answer, drop
from harness.waiting import eventually
from vendors import Aws


@pytest.fixture
def aws(driver, upstream):
    vendor = Aws(driver)
    upstream.default = vendor.success()
    return vendor


def has_valid_signature(request):
    """Verify SigV4 for a request without a query, as the upstream received it."""
    scope, names, signature = re.fullmatch(r'AWS4-HMAC-SHA256 Credential=\w+/(.+), SignedHeaders=(.+), Signature=(.+)',
                                           request.get('Authorization')).groups()
    headers = ''.join(f'{name}:{request.get(name)}\n' for name in names.split(';'))
    canonical = '\n'.join([request.method, request.path, '', headers, names, request.digest])
    signed = ['AWS4-HMAC-SHA256', request.get('X-Amz-Date'), scope, hashlib.sha256(canonical.encode()).hexdigest()]
    digest = ('AWS4' + Aws.credential['secretAccessKey']).encode()
    for part in (*scope.split('/'), '\n'.join(signed)):
        digest = hmac.digest(digest, part.encode(), 'sha256')
    return digest.hex() == signature


@pytest.mark.parametrize('preserve_host', [True, False])
def test_the_signature_is_valid_only_with_preserve_host(aws, start_gateway, upstream, preserve_host):
    gateway = start_gateway(ruled({'url': upstream.url, 'preserve_host': preserve_host}, {}, undeclared='keyed'))
    aws.write(gateway, 'key').value()
    assert has_valid_signature(upstream.last('/')) == preserve_host


@pytest.mark.parametrize('header', ['Idempotency-Key', 'amz-sdk-invocation-id'])
def test_a_re_signed_retry_after_a_lost_response_is_not_sent(aws, start_gateway, upstream, header):
    gateway = start_gateway(ruled(upstream, {}, undeclared='keyed', tokens={'header': header}))
    upstream.plan('/', drop())
    error = aws.write(gateway, 'key', retries=2).error()
    assert (error['status'], error['code']) == (409, 'credential-changed')
    assert upstream.effects() == 1


@pytest.mark.parametrize('unique', [{'per': 'content'}, {'by': ['QueueUrl']}, {'by': ['QueueUrl'], 'scope': 'account'}],
                         ids=['content', 'by', 'account'])
def test_the_sdks_own_retry_of_a_declared_write_is_not_sent(aws, start_gateway, upstream, unique):
    actions = {'send': {'route': 'POST /', 'operation': 'SendMessage', 'unique': unique}}
    gateway = start_gateway(json.dumps(config({'url': upstream.url, 'preserve_host': True}, version=2, actions=actions,
                                              accounts={'from': 'credential'})))
    upstream.plan('/', aws.failure(500, 'Try again'))
    error = aws.write(gateway, 'key', retries=2).error()
    assert (error['status'], error['code'], len(upstream.seen('/'))) == (403, 'other-caller', 1)


@pytest.mark.parametrize('settings', [{}, Aws.settings], ids=['default', 'stable-account'])
def test_a_re_signed_retry_after_throttling_is_sent(aws, start_gateway, upstream, settings):
    gateway = start_gateway(ruled({'url': upstream.url, 'preserve_host': True}, {}, undeclared='keyed', **settings))
    upstream.plan('/', aws.failure(429, 'Slow down'))
    assert aws.id_of(aws.write(gateway, 'key', retries=2).value()) == 'created'
    throttled, sent = upstream.seen()
    assert throttled.get('Authorization') != sent.get('Authorization') and has_valid_signature(sent)


def test_a_re_signed_retry_opens_no_second_approval_request(aws, start_gateway, upstream):
    actions = {'send': {'route': 'POST /', 'approval': {'when': 'always'}}}
    gateway = start_gateway(ruled(upstream, actions))
    assert aws.write(gateway, 'key').error()['code'] == 'approval-pending'
    # The attempt limit is in a signed header, so this signature differs even within the same second.
    assert aws.write(gateway, 'key', retries=1).error()['code'] == 'credential-changed'
    request, = Person(gateway).waiting()
    assert Person(gateway).approve(request['operation']['id']).status == 200
    assert eventually(upstream.effects, 60) == 1


def test_s3_replays_an_upload_and_reads_rejections_as_xml(driver, start_gateway, upstream):
    actions = {'publish': {'route': 'PUT /bucket/public', 'approval': {'when': 'always'}}}
    gateway = start_gateway(ruled(upstream, actions, undeclared='keyed', **Aws.settings))
    upstream.default = answer(200, [('ETag', '"stored"')], b'')

    def put(name, body):
        return driver.call('aws', 'putObject', gateway, Aws.credential, name,
                           {'Bucket': 'bucket', 'Key': name, 'Body': body})

    assert [put('report', 'one').value()['ETag'] for _ in range(2)] == ['"stored"'] * 2
    assert put('report', 'two').error()['code'] == 'key-reused'
    assert put('public', 'one').error()['code'] == 'approval-pending'
    assert put('large', 'x' * (2 << 20)).error()['code'] == 'body-too-large'
    assert upstream.effects() == 1
