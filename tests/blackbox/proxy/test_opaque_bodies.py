"""A body that no rule reads is forwarded whatever its form, and compared by its bytes."""
import gzip
import uuid

import pytest

from harness.client import Connection, assert_problem
from harness.rules import MEDIA, needed, ruled, said

pytestmark = pytest.mark.idempotency_keys

JSON = dict(MEDIA)
FORM = {'Content-Type': 'application/x-www-form-urlencoded'}
BODIES = {
    'unknown coding': ({**JSON, 'Content-Encoding': 'snappy'}, b'\x07\x18{"a":1}'),
    'two codings': ({**JSON, 'Content-Encoding': 'gzip, br'}, b'\x0b1'),
    'mislabelled gzip': ({**JSON, 'Content-Encoding': 'gzip'}, b'{"a":1}'),
    'cut emoji': (JSON, b'{"a":"cut \\ud83d 1"}'),
    'duplicate name': (JSON, b'{"a":1,"a":2}'),
    'JSON lines': (JSON, b'{"a":1}\n{"a":2}\n'),
    'Latin-1': ({'Content-Type': 'application/json; charset=iso-8859-1'}, b'{"a":"\xe91"}'),
    'UTF-16': ({'Content-Type': 'application/json; charset=utf-16'}, '{"a":"1"}'.encode('utf-16')),
    'no subtype': ({'Content-Type': 'json'}, b'{"a":1}'),
    'repeated form field': (FORM, b'a=1&a=2'),
    'percent sign in a form': (FORM, b'a=1%'),
    'multipart with a preamble': ({'Content-Type': 'multipart/form-data; boundary=b'}, b'x\r\n--b\r\n\r\n1\r\n--b--'),
}
each_body = pytest.mark.parametrize('headers, body', BODIES.values(), ids=BODIES.keys())


@pytest.fixture(scope='module')
def config_of_file(upstream):
    fields = {'a': needed()}
    return ruled(upstream, {
        'plain.create': {'route': 'POST /plain'},
        'typed.create': {'route': 'POST /typed', 'fields': fields, 'lenient': True},
        'keyed.create': {'route': 'POST /keyed', 'token': {'from': 'body', 'pointer': '/a'}, 'lenient': True},
        'ruled.create': {'route': 'POST /ruled', 'fields': fields, 'unique': {'by': ['a']}, 'other_bodies': True},
        'lenient.create': {'route': 'POST /lenient', 'lenient': True},
        'other.create': {'route': 'POST /other', 'fields': fields, 'other_bodies': True},
        'cafe.create': {'route': 'POST /caf%C3%A9', 'fields': fields},
    }, graphql=['/graphql'], undeclared='keyed')


@each_body
def test_forwarded_once_and_compared_by_bytes(gate, upstream, path, token, headers, body):
    first, retry, changed = [gate.post(path, token, headers=headers, body=sent)
                             for sent in (body, body, body.replace(b'1', b'3'))]
    assert (first.status, retry.outcome, retry.body, changed.slug) == (201, 'replayed', first.body, 'key-reused')
    assert [(seen.body, seen.get('Content-Encoding')) for seen in upstream.seen(path)] == [
        (body, headers.get('Content-Encoding'))]


@each_body
def test_actions_stay_strict_and_leave_the_key_unused(gate, upstream, path, token, headers, body):
    mark = upstream.mark()
    for route in ('/plain', '/typed', '/keyed', '/ruled'):
        assert gate.post(route, token, headers=headers, body=body).status in (400, 415, 422), route
    assert upstream.seen(since=mark) == []
    assert gate.post(path, token).outcome == 'created'


def test_an_action_that_reads_nothing_can_opt_out(gate, token):
    snappy = {'Content-Type': 'application/x-protobuf', 'Content-Encoding': 'snappy'}
    assert gate.post('/lenient', token, headers=JSON, body=b'{"a":').status == 201
    assert gate.post('/other', token + '-1', headers=snappy, body=b'\x01').status == 201
    assert gate.post('/other', token + '-2', headers={**snappy, **JSON}, body=b'\x01').status == 415


def test_coding_and_charset_count(gate, path, token):
    headers, body = BODIES['Latin-1']
    assert gate.post(path, token, headers=headers, body=body).status == 201
    for other in ({**headers, 'Content-Encoding': 'br'}, {'Content-Type': 'application/json; charset=koi8-r'}):
        assert gate.post(path, token, headers=other, body=body).slug == 'key-reused'


def test_a_retry_may_be_compressed_or_signed_again(gate, upstream, path, token):
    def signed(signature, *chunks):
        return b''.join(b'%x;chunk-signature=%s\r\n%s\r\n' % (len(c), signature, c) for c in (*chunks, b''))

    for coding, bodies in {
        'gzip': [gzip.compress(b'{"a":', mtime=1), gzip.compress(b'{"a":', mtime=2), gzip.compress(b'{"b":')],
        'aws-chunked': [signed(b'aa', b'hello'), signed(b'bb', b'he', b'llo'), signed(b'aa', b'hellO')],
    }.items():
        responses = [gate.post(path, token + coding, headers={**JSON, 'Content-Encoding': coding}, body=body)
                     for body in bodies]
        assert [response.outcome for response in responses] == ['created', 'replayed', 'conflict']
    assert upstream.effects(path) == 2


@each_body
def test_an_unreadable_graphql_request_is_never_sent(gate, upstream, token, headers, body):
    assert gate.post('/graphql', token, headers=headers, body=body).status in (400, 415)
    assert upstream.seen('/graphql') == []


def test_graphql_errors_are_no_success_on_an_undeclared_route(gate, upstream, path, token):
    upstream.plan(path, said({'errors': [{'message': 'no'}]}))
    response = gate.post(path, token, headers={**JSON, 'Content-Encoding': 'br'}, body=b'\x0b1')
    assert (response.status, response.state, response.json()['errors']) == (200, 'unknown', [{'message': 'no'}])


def test_a_hidden_credential_keeps_the_response_private(gate, path, token):
    body = '{"client_id":"alice","secret":"s"}'.encode('utf-16')
    first = gate.post(path, token, headers=JSON, body=body)
    assert gate.get(f'/.counterfoil/operations/{first.operation}/response').status >= 400
    assert gate.post(path, token, headers=JSON, body=body).body == first.body


def test_a_uuid_that_may_be_hidden_in_the_body_is_shared_with_nobody(gate, upstream, path):
    key, (headers, body) = str(uuid.uuid4()), BODIES['unknown coding']
    responses = [gate.post(path, key, account=account, headers={**headers, 'Branch': branch}, body=body)
                 for account, branch in [('a', 'paris'), ('a', 'rome'), ('b', 'paris'), ('a', 'paris')]]
    assert [response.status for response in responses] == [201, 409, 409, 201]
    assert upstream.effects(path) == 1


@pytest.mark.parametrize('method', ['GET', 'POST'])
def test_targets_that_nginx_relays(start_gate, nginx, upstream, path, token, method):
    gate = start_gate(upstream, ruled(upstream, {}, undeclared='keyed'))
    for n, end in enumerate([b'?q={"a":"<b>"}', b'?q=caf\xc3\xa9', b'?q=\xe9&r=100%', b'/caf\xc3\xa9', b'/\xff"<>',
                             b'/a%0Ab%09', b'//a;b|c']):
        target, mark = path.encode() + end, upstream.mark()
        request = b'%s %s HTTP/1.1\r\nHost: h\r\nIdempotency-Key: %s-%d\r\nContent-Length: 0\r\n\r\n' % (
            method.encode(), target, token.encode(), n)
        statuses = set()
        for port in (nginx.port, gate.port, gate.port):
            with Connection(port) as connection:
                connection.send(request)
                statuses.add(connection.read_response().status)
        assert statuses == {200 if method == 'GET' else 201}, target
        assert [seen.target.encode('latin-1') for seen in upstream.seen(since=mark)] == [target] * (
            2 if method == 'GET' else 1)
    assert gate.operator('/api/operations').json() is not None


def test_a_target_cannot_evade_an_action(gate, upstream, token):
    mark = upstream.mark()
    assert_problem(gate.post('/café', token, json={}), 422, 'command-invalid', operation=False)
    for target in ('/typed%0A', '/x/../typed', '/typed#x', '/x\\..\\typed'):
        assert gate.post(target, token, json={}).status == 400
    assert upstream.seen(since=mark) == []
