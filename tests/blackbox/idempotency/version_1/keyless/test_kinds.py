"""Which requests without a key are reads, and which are idempotent."""
import gzip
import json

import pytest

from harness.keyless import Keyless, assert_ran, assert_replayed, assert_stopped
from harness.rules import ruled
from harness.upstream import drop

JSON = {'Content-Type': 'application/json'}
FORM = {'Content-Type': 'application/x-www-form-urlencoded'}
GZIP = {**JSON, 'Content-Encoding': 'gzip'}


def rpc(*methods):
    calls = [{'jsonrpc': '2.0', 'id': n, 'method': method} for n, method in enumerate(methods)]
    return json.dumps(calls if len(calls) > 1 else calls[0]).encode()


def aws(operation):
    return {'Content-Type': 'application/x-amz-json-1.0', 'X-Amz-Target': f'DynamoDB_20120810.{operation}'}


READS = {
    'grant': ('POST', '/token', FORM, b'grant_type=client_credentials'),
    'login': ('POST', '/login', JSON, b'{"method": "password"}'),
    'segment': ('POST', '/_search', GZIP, gzip.compress(b'{}', mtime=0)),
    'bodiless': ('POST', '/getUpdates', {}, b''),
    'target': ('POST', '/', aws('Query'), b'{}'),
    'action': ('POST', '/', FORM, b'Action=DescribeInstances&Version=2016-11-15'),
    'batch': ('POST', '/rpc', JSON, rpc('host.get', 'tools/list')),
    'webdav': ('PROPFIND', '/a', {}, b''),
}
IDEMPOTENT = {'put': ('PUT', '/list', FORM, b'a=1'), 'delete': ('DELETE', '/search', {}, b'')}
OTHER_WRITES = {
    'noun': ('POST', '/lists', JSON, b'{}'),
    'body over path': ('POST', '/search', GZIP, gzip.compress(rpc('host.create'), mtime=0)),
    'put as post': ('PUT', '/a', {'X-HTTP-Method-Override': 'POST'}, b''),
}


def retry_after_lost_response(client, method, suffix, headers, body):
    """Returns the response to the retry, and how many requests the upstream got."""
    target = client.path + suffix
    path = target.partition('?')[0]
    client.upstream.plan(path, drop())
    assert client.write(target, method, headers, body).status in (502, 504)
    return client.write(target, method, headers, body), len(client.upstream.seen(path))


@pytest.mark.every_case
@pytest.mark.parametrize('name', ['segment', 'webdav', *IDEMPOTENT])
def test_retry_runs_after_an_unknown_outcome(on, name):
    # tests/vectors/request-kinds.json has more cases.
    retry, count = retry_after_lost_response(on('undeclared'), *{**READS, **IDEMPOTENT}[name])
    assert retry.status < 300 and count == 2
    assert (retry.outcome is None) == (name in READS)


@pytest.mark.parametrize('name', OTHER_WRITES)
def test_other_write_is_not_sent_again(on, name):
    # tests/vectors/request-kinds.json has more cases.
    retry, count = retry_after_lost_response(on('undeclared'), *OTHER_WRITES[name])
    assert_stopped(retry, 'outcome-unknown')
    assert count == 1


def test_reads_do_not_come_between_a_write_and_its_retry(on):
    client = on('undeclared')
    client.lose()
    for method, suffix, headers, body in READS.values():
        assert client.write('/reads' + suffix, method, headers, body).status < 300
        assert client.upstream.last('/reads' + suffix).body == body
    assert client.write('/v1/auth/userpass/login/ann', 'PUT', body=b'{"password": "a"}').status == 201
    assert_replayed(client.write())
    assert client.effects == 1


@pytest.mark.parametrize('method, is_recorded', [('host.get', False), ('host.create', True)])
def test_body_that_follows_its_head_decides_too(gate, upstream, account, number, method, is_recorded):
    body, path = rpc(method), f'/undeclared/{number}'
    with gate.connect() as connection:
        connection.send(f'POST {path} HTTP/1.1\r\nHost: a\r\nAuthorization: {account}\r\nExpect: 100-continue\r\n'
                        f'Content-Type: application/json\r\nContent-Length: {len(body)}\r\n\r\n'.encode())
        assert connection.read_interim() == 100
        connection.send(body)
        response = connection.read_response()
    assert (response.status, response.outcome == 'created') == (201, is_recorded)
    assert [seen.body for seen in upstream.seen(path)] == [body]


def test_read_by_name_with_a_key_is_stored(on):
    client = on('undeclared')
    client.path += '/list'
    assert_ran(client.write(headers={'Idempotency-Key': client.path}))
    assert_replayed(client.write(headers={'Idempotency-Key': client.path}))
    assert client.effects == 1


def test_name_exempts_nothing(start_gate, upstream, account, number):
    actions = {'search': {'route': 'POST /{n}/search', 'fields': {'name': {'type': 'string', 'max_length': 1}}}}
    gate = start_gate(upstream, ruled(upstream, actions, without_token='generate', undeclared='deny'))
    client = Keyless(gate, upstream, account, f'/{number}/search')
    mark = upstream.mark()
    assert client.write(name='long').status == 422
    for method, suffix, headers, body in READS.values():
        assert client.write(f'/{number}/a{suffix}', method, headers, body).slug == 'undeclared'
    assert not upstream.seen(since=mark)
    assert_ran(client.write())
    assert_stopped(client.write(), 'possible-repeat')


@pytest.mark.parametrize('settings', [{}, {'without_token': 'refuse'}])
def test_names_count_only_where_keys_are_generated(start_gate, upstream, account, number, settings):
    client = Keyless(start_gate(upstream, ruled(upstream, {}, **settings)), upstream, account, f'/{number}/search')
    assert client.write().slug == 'key-missing' and not upstream.seen(client.path)
