"""Uploads, streams and WebSockets give the same result directly and through the gateway.

Through the gateway, each write is also retried, and has one effect.
"""
import re
from types import SimpleNamespace

import pytest

from harness.rules import ruled
from harness.upstream import answer
from sdks import CALL_SECONDS
from vendors import Aws


def keyed(upstream, **settings):
    return ruled(upstream, {}, undeclared='keyed', websockets=['/chat'], **settings)


@pytest.fixture(params=['directly', 'through the gateway'])
def route(request):
    return SimpleNamespace(is_direct=request.param == 'directly', attempts=1 if request.param == 'directly' else 2)


@pytest.fixture
def server(driver, tmp_path):
    server = SimpleNamespace(port=0, files=tmp_path / 'files')
    server.files.mkdir()
    server.ask = lambda method, *args: driver.call('traffic_servers', method, server, None, *args).value()
    server.port = server.ask('start', str(server.files))
    yield server
    server.ask('stop')


@pytest.fixture
def call(driver, server, route, start_gateway):
    target = server if route.is_direct else start_gateway(keyed(f'http://127.0.0.1:{server.port}'))
    return lambda method, *args: driver.call('traffic', method, target, None, *args)


def test_s3_stream_upload(driver, upstream, route, start_gateway):
    lines = ['{"n": %d, "text": "%s"}\n' % (n, 'x' * 20000) for n in range(4)]
    upstream.default = answer(200, [('ETag', '"stored"')], b'')
    target = upstream if route.is_direct else start_gateway(keyed({'url': upstream.url, 'preserve_host': True}))

    def put(parts):
        return driver.call('traffic', 'putStream', target, Aws.credential, 'key', parts).result()

    assert put(lines) == {'value': '"stored"'}
    if not route.is_direct:
        # A new signature is a new credential, unless both attempts fall into the same second.
        retry = put([''.join(lines)])
        assert retry == {'value': '"stored"'} or retry['error']['code'] == 'credential-changed'
    stored, = upstream.seen()
    assert stored.get('Content-Encoding') == 'aws-chunked' and b'x-amz-checksum-' in stored.body
    assert b''.join(re.findall(rb'(?s)[0-9a-f]+\r\n(\{.*?\n)\r\n', stored.body)) == ''.join(lines).encode()


def test_s3_stream_upload_is_replayed_to_a_stable_account(driver, upstream, start_gateway):
    upstream.default = answer(200, [('ETag', '"stored"')], b'')
    gateway = start_gateway(keyed({'url': upstream.url, 'preserve_host': True}, **Aws.settings))
    first, retry, other = [driver.call('traffic', 'putStream', gateway, Aws.credential, 'key', parts).result()
                           for parts in (['a' * 20000, 'b' * 20000], ['a' * 20000 + 'b' * 20000], ['c' * 40000])]
    assert first == retry == {'value': '"stored"'} and other['error']['code'] == 'key-reused'
    assert upstream.effects() == 1


def test_tus_upload_of_equal_chunks(call, server, route):
    url = call('upload', 'key', 3500, not route.is_direct).value()
    assert (f':{server.port}/' in url) == route.is_direct
    assert {file.name: file.read_bytes() for file in server.files.iterdir() if not file.suffix} == {
        url.rpartition('/')[2]: bytes(3500)}


def test_grpc_web_call(call, server, route):
    for _ in range(route.attempts):
        assert call('createOrder', 'key-1', 'tea').value() == 'created tea'
        assert call('createOrder', 'key-2', '').error()['message'] == '[invalid_argument] a name is required'
    assert server.ask('listEffects') == ['tea']


@pytest.mark.parametrize('method, argument, expected', [
    ('importOrders', 'tea', ['started', 'finished']), ('pull', 'pull', [{'status': 'pulling'}, {'status': 'success'}])],
    ids=['gRPC-Web', 'NDJSON'])
def test_a_stream_arrives_before_its_end(call, server, route, method, argument, expected):
    for _ in range(route.attempts):
        stream = call(method, 'key', argument)
        assert stream.events.get(timeout=CALL_SECONDS) == {'event': expected[0]}
        server.ask('release')
        assert stream.value() == expected
    assert server.ask('listEffects') == [argument]


def test_a_grpc_web_stream_that_fails(call, server, route):
    stream = call('importOrders', 'key', 'too much')
    assert stream.events.get(timeout=CALL_SECONDS) == {'event': 'started'}
    server.ask('release')
    assert stream.error()['message'] == '[resource_exhausted] disk full'
    if not route.is_direct:
        call('importOrders', 'key', 'too much').error()
    assert server.ask('listEffects') == ['too much']


def test_websocket(call, server):
    messages = ['hello', 'hello', 'x' * 3_000_000]
    assert call('chat', messages).value() == {
        'protocol': 'chat.v1', 'extensions': 'permessage-deflate', 'replies': [text.upper() for text in messages],
        'code': 4000, 'reason': 'finished'}
    assert server.ask('listEffects') == [len(text) for text in messages]
