"""Signed requests reach the upstream with the headers that their client signed."""
import gzip
import json

import pytest

from harness.client import Connection, chunked
from harness.rules import MEDIA, ruled, said
from harness.upstream import answer, behaviour, drop

from .files import protect

GZIP = {'Accept-Encoding': 'gzip, deflate'}
BODY = b'x' * 100_000


def signed(headers):
    names = ';'.join(sorted(name.lower() for name in headers))
    return {**headers, 'Authorization': 'AWS4-HMAC-SHA256 Credential=AKID/20260101/us-east-1/s3/aws4_request, '
                                        f'SignedHeaders={names}, Signature=00'}


def compressed(value, status=201, works=True):
    headers = [*MEDIA, ('Content-Encoding', 'gzip'), ('X-Amz-Crc32', '1')]
    return answer(status, headers, gzip.compress(json.dumps(value).encode()), works=works)


def continue_and_answer(exchange):
    exchange.send(b'HTTP/1.1 100 Continue\r\n\r\n')
    exchange.answer(200)


def connect(run, server):
    """A tunnel to the server."""
    connection = Connection(run.port)
    connection.close()
    connection.sock = run.tunnel(f'127.0.0.1:{server.port}')
    return connection


@pytest.mark.parametrize('base_path', ['', '/v1'])
def test_run_forwards_every_signed_header(shell, plain, base_path):
    # As a recorded write and a read to a bare host, and as a protected write to a declared upstream with a path.
    declared = protect(shell, plain, 'POST /{n}', upstream={'url': plain.url + base_path, 'preserve_host': True})
    run = shell.open(*(declared if base_path else ()), '--host', f'127.0.0.1:{plain.port}')
    plain.default = behaviour(continue_and_answer)
    common = {'Host': f'127.0.0.1:{plain.port}', **GZIP, 'Expect': '100-continue', 'User-Agent': 'sdk', 'Via': '1.1 a',
              'X-Request-Id': 'not one word', 'X-Forwarded-For': '192.0.2.1', 'Cookie': 'a=1;b=2'}
    for method in ('POST', 'PUT', 'GET'):
        for headers, wire, body in (
                ({'Connection': 'keep-alive', 'Keep-Alive': 'timeout=5', 'Content-Length': '100000'}, BODY, BODY),
                ({'Connection': 'close', 'Transfer-Encoding': 'chunked'}, chunked(BODY), BODY),
                ({'Transfer-Encoding': 'chunked'}, chunked(), b''),
                ({'Content-Length': '0'}, b'', b'')):
            headers, path = {**common, **headers}, f'/v1/{plain.mark()}'
            with connect(run, plain) as connection:
                response = connection.request(method, path, signed(headers), wire)
            assert response.status == 200, response
            seen, = plain.seen(path)
            assert {name: seen.all(name) for name in headers} == {name: [value] for name, value in headers.items()}
            assert seen.body == body and len(seen.all('Content-Length') + seen.all('Transfer-Encoding')) == 1


@pytest.fixture
def gateway(start_gate, plain):
    return start_gate(config=ruled({'url': plain.url, 'preserve_host': True}, {
        'create': {'route': 'POST /things', 'response': {'reference': '/id'},
                   'probe': {'get': '/find?key={token}', 'found': {'status': 200, 'at': '/data/0'},
                             'absent': {'status': 200, 'empty': '/data'}, 'settle': '0s', 'every': '100ms'}}}))


def test_compressed_response_is_read_and_replayed(gateway, plain):
    # A client that accepts gzip gets the stored bytes, and any other the decoded ones.
    plain.plan('/things', compressed({'id': 'thing-1'}))
    headers = signed(GZIP)
    first, again = (gateway.post('/things', 'k', headers=headers) for _ in range(2))
    assert (again.outcome, again.body, again.one('X-Amz-Crc32')) == ('replayed', first.body, '1')
    assert json.loads(gzip.decompress(first.body)) == {'id': 'thing-1'}
    account = headers['Authorization']
    assert gateway.operation(first.operation, account)['reference'] == 'thing-1'
    for response in (gateway.post('/things', 'k', account=account),
                     gateway.get(f'/.counterfoil/operations/{first.operation}/response', account=account)):
        assert response.json() == {'id': 'thing-1'}
        assert not response.all('Content-Encoding') and not response.all('X-Amz-Crc32')
    assert plain.effects('/things') == 1


def test_compressed_throttling_error_allows_a_retry(gateway, plain):
    plain.plan('/x', compressed({'__type': 'ThrottlingException'}, 400, works=False))
    assert [gateway.post('/x', 'k', headers=signed(GZIP)).status for _ in range(2)] == [400, 201]
    assert plain.effects('/x') == 1


def test_probe_has_its_own_framing_and_encoding(gateway, plain, token):
    plain.plan('/things', drop())
    plain.always('/find', said({'data': [{'id': 'thing-1', 'key': token}]}, works=False))
    headers = signed({**GZIP, 'Transfer-Encoding': 'chunked', 'Expect': '100-continue'})
    lost = gateway.post('/things', token, headers=headers, body=chunked(b'{}'))
    gateway.wait_state(lost.operation, 'completed', account=headers['Authorization'])
    probe = plain.last('/find')
    assert (probe.all('Accept-Encoding'), probe.framing, probe.get('Expect')) == (['identity'], 'none', None)
    assert plain.effects('/things') == 1
