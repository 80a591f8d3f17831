"""Streams other than server-sent events are forwarded as they arrive, and trailers are relayed."""
import http.client
import json
import zlib
from contextlib import closing

import pytest

from harness.client import Closed
from harness.gate import command, config
from harness.rules import ruled
from harness.upstream import Hold, Paced, behaviour, chunks, drop, held

NDJSON, GRPC = 'application/x-ndjson', 'application/grpc-web+proto'
LINE, MESSAGE = b'{"n": 1, "step": {"done": true}}\n', b'\0\0\0\0\2hi'
WANTS_TRAILERS = {'TE': 'trailers', 'Connection': 'close, TE'}


def status_frame(status):
    return b'\x80\0\0\0\x0fgrpc-status:%d\r\n' % status


def end(*pieces, trailers=b''):
    return behaviour(lambda ex: ex.send(
        b''.join(b'%x\r\n%s\r\n' % (len(piece), piece) for piece in pieces) + b'0\r\n' + trailers + b'\r\n'))


def stream(media, *pieces, then, interval=0, status=200):
    def act(exchange):
        exchange.send(f'HTTP/1.1 {status} X\r\nContent-Type: {media}\r\nTransfer-Encoding: chunked\r\n\r\n'.encode())
        for piece in pieces:
            exchange.send(b'%x\r\n%s\r\n' % (len(piece), piece))
            exchange.wait(interval)
        then(exchange)
    return behaviour(act)


def open_stream(gate, path, token, method='POST'):
    connection = http.client.HTTPConnection('127.0.0.1', gate.port, timeout=30)
    connection.request(method, path, headers=dict(gate.write_lines(token), Connection='close'))
    return closing(connection.getresponse())


@pytest.mark.every_case
@pytest.mark.parametrize('media, first, last', [
    (NDJSON, LINE, LINE), ('application/jsonl', b'{"broken\n' + LINE, b'{}'), ('text/plain', b'step 1', b'step 2'),
    ('application/json', LINE + LINE, LINE), (GRPC, MESSAGE, status_frame(0)),
    ('application/vnd.amazon.eventstream', b'\0\1', b'\2'),
    pytest.param('text/plain', '€'.encode() * 20000, b'.', id='text-across-pieces'),
    pytest.param('audio/mpeg', b'\x80' * 40000, b'.', id='binary-across-pieces')])
def test_forwarded_before_its_end_and_replayed(gate, upstream, path, token, media, first, last):
    hold = Hold()
    upstream.plan(path, stream(media, first, then=held(hold, end(last))))
    with open_stream(gate, path, token) as response:
        assert (response.read(len(first)), response.getheader('Operation-State')) == (first, 'running')
        hold.release()
        assert response.read() == last
    replay = gate.post(path, token, body=b'')
    assert (replay.body, replay.outcome, upstream.effects(path)) == (first + last, 'replayed', 1)


@pytest.mark.parametrize('media, first, ending', [
    (NDJSON, LINE, b'{"text": "", "done": true}\n'), (NDJSON, LINE, b'{"type": "message_stop"}\n'),
    (NDJSON, LINE, b'{"n": 2'), (GRPC, MESSAGE, status_frame(0))])
def test_a_broken_stream_never_shows_its_end(gate, upstream, path, token, media, first, ending):
    hold = Hold()
    upstream.plan(path, stream(media, first, ending, then=held(hold, drop())))
    with open_stream(gate, path, token) as response:
        assert response.read(len(first)) == first
        hold.release()
        with pytest.raises(http.client.IncompleteRead) as broken:
            response.read()
    assert broken.value.partial == b''
    assert (gate.post(path, token, body=b'').slug, upstream.effects(path)) == ('outcome-unknown', 1)


def compressed(coding, *texts):
    """One piece for each text, flushed as a streaming server does, and one that ends the data."""
    packer = zlib.compressobj(wbits=31 if coding == 'gzip' else 15)
    return [packer.compress(text) + packer.flush(zlib.Z_SYNC_FLUSH) for text in texts] + [packer.flush()]


def read_decoded(response, unpacker, count):
    text = b''
    while len(text) < count and (byte := response.read(1)):
        text += unpacker.decompress(byte)
    return text


@pytest.mark.parametrize('is_broken', [False, True])
@pytest.mark.parametrize('media, coding, first, last', [
    (NDJSON, 'gzip', LINE * 500, b'{"done": true}\n'), ('application/json', 'gzip', LINE * 2, b'{"done": true}'),
    ('text/event-stream', 'deflate', b'data: 1\n\n', b'data: [DONE]\n\n')], ids=['ndjson', 'json', 'events'])
def test_a_compressed_stream_is_forwarded_up_to_its_last_record(gate, upstream, path, token, media, coding, first, last,
                                                                is_broken):
    hold, unpacker = Hold(), zlib.decompressobj(47)
    body = b''.join(compressed(coding, first, last))
    upstream.plan(path, stream(f'{media}\r\nContent-Encoding: {coding}', body,
                               then=held(hold, drop() if is_broken else end())))
    with open_stream(gate, path, token) as response:
        assert read_decoded(response, unpacker, len(first)) == first
        hold.release()
        if is_broken:
            with pytest.raises(http.client.IncompleteRead) as broken:
                response.read()
            assert unpacker.decompress(broken.value.partial) == b''
        else:
            assert (unpacker.decompress(response.read()), unpacker.eof) == (last, True)
    retry = gate.post(path, token, body=b'')
    assert (retry.state, upstream.effects(path)) == ('unknown' if is_broken else 'completed', 1)
    assert is_broken or retry.body == body


@pytest.mark.parametrize('coding', ['br', 'gzip'])
def test_a_stream_that_cannot_be_decoded_is_held_but_not_changed(gate, upstream, path, token, coding):
    hold, media = Hold(), f'{NDJSON}\r\nContent-Encoding: {coding}'
    upstream.plan(path, stream(media, b'??' + LINE, then=end()), stream(media, b'??' + LINE, then=held(hold, drop())))
    assert gate.post(path, token + '-whole').body == b'??' + LINE
    with open_stream(gate, path, token) as response:
        hold.release()
        with pytest.raises(http.client.IncompleteRead) as broken:
            response.read()
    assert LINE not in broken.value.partial


def test_a_record_that_only_looks_final_is_released(gate, upstream, path, token):
    hold, lines = Hold(), b'{"done":true}\n' + LINE
    upstream.plan(path, stream(NDJSON, lines, then=held(hold, end())))
    with open_stream(gate, path, token) as response:
        assert response.read(len(lines)) == lines
        hold.release()


def test_errors_documents_and_bodies_that_a_rule_reads_are_buffered(start_gate, upstream, token):
    gate = start_gate(config=ruled(upstream, {'jobs.create': {
        'route': 'POST /read', 'response': {'reference': '/id'}}}))
    cases = {'/error': (NDJSON, 400), '/document': ('application/json', 200), '/read': (NDJSON, 200)}
    connections = {path: gate.connect() for path in cases}
    for path, (media, status) in cases.items():
        upstream.plan(path, stream(media, LINE, interval=0.5, then=drop(), status=status))
        connections[path].send_request('POST', path, gate.write_lines(token + path), b'')
    for connection in connections.values():
        with connection:
            assert connection.read_response().slug == 'outcome-unknown'


@pytest.mark.parametrize('method', ['POST', 'GET'])
def test_timeout_limits_gaps_and_stream_timeout_the_whole(start_gate, clock, upstream, path, token, method):
    gate = start_gate(config=config({'url': upstream.url, 'timeout': '1m'}), env=clock.env)
    paced = Paced(LINE, 3, then=end())
    strict = start_gate(config=config(upstream, limits={'stream_timeout': '1s'}))
    upstream.plan(path, stream(NDJSON, then=held(Hold())), stream(NDJSON, *[LINE] * 600, interval=0.1, then=end()),
                  stream(NDJSON, then=paced))
    with open_stream(gate, path, token + '-1', method) as silent, open_stream(strict, path, token, method) as endless:
        with open_stream(gate, path, token, method) as lively:
            paced.read(lively, lambda: clock.advance(31))
        for response in (silent, endless):
            with pytest.raises(http.client.IncompleteRead):
                response.read()
    if method == 'POST':
        assert strict.post(path, token, body=b'').slug == 'outcome-unknown'


@pytest.mark.slow
def test_the_gateways_own_clients_get_a_long_stream_with_its_final_state(start_gate, upstream, path, token):
    gate = start_gate(config=config({'url': upstream.url, 'timeout': '3s'}))
    upstream.plan(path, stream(NDJSON, *[LINE] * 35, interval=0.1, then=end()))
    response = gate.post(path, token, headers={'User-Agent': 'counterfoil/0.2.0'})
    assert (response.state, response.body) == ('completed', LINE * 35)


@pytest.mark.idempotency_keys
def test_call_with_an_explicit_key_reads_a_stream(caller, url, upstream, path, token):
    upstream.plan(path, stream(NDJSON, LINE, then=end()))
    done = command('call', 'POST', url, '--key', token, '--data', '{}', '--wait', '0', '--journal', caller.journal)
    assert (done.returncode, json.loads(done.stdout)['outcome'], upstream.effects(path)) == (0, 'created', 1), done


def raw_response(gate, method, path, token=None):
    with gate.connect() as connection:
        connection.send_request(method, path, {**WANTS_TRAILERS, **dict(gate.write_lines(token) if token else ())}, b'')
        return connection.read_all()


@pytest.mark.parametrize('media', [NDJSON, 'application/json'])
def test_trailers_are_relayed_and_replayed(gate, upstream, path, token, media):
    upstream.always(path, chunks(LINE, headers=[('Content-Type', media), ('Trailer', 'X-Sum')], trailers=(
        b'X-Sum: 7\r\nX-Error-Count: 0\r\nOperation-State: failed\r\nSet-Cookie: a=b\r\n')))
    passed, first, replay = [raw_response(gate, method, path, token) for method in ('GET', 'POST', 'POST')]
    operation = gate.post(path, token, body=b'').operation
    stored = raw_response(gate, 'GET', f'/.counterfoil/operations/{operation}/response')
    for response, cookie in [(passed, b'Set-Cookie: a=b\r\n'), (first, b'Set-Cookie: a=b\r\n'), (replay, b''),
                             (stored, b'')]:
        assert response.endswith(LINE + b'\r\n0\r\nX-Sum: 7\r\nX-Error-Count: 0\r\n' + cookie + b'\r\n'), response
        assert b'\r\nTrailer: X-Sum\r\n' in response and b'Operation-Trailer' not in response
    assert [seen.get('TE') for seen in upstream.seen(path)] == ['trailers'] * 2


@pytest.mark.parametrize('media', [NDJSON, 'application/json'])
@pytest.mark.parametrize('trailer, state', [
    (b'X-Stream-Error: disk full', 'unknown'), (b'grpc-status: 13', 'unknown'), (b'grpc-status: 3', 'unknown'),
    (b'grpc-status: 0', 'completed')])
def test_a_trailer_can_carry_the_outcome(gate, upstream, path, token, media, trailer, state):
    upstream.plan(path, stream(media, LINE, then=end(trailers=trailer + b'\r\n')))
    assert raw_response(gate, 'POST', path, token).endswith(LINE + b'\r\n0\r\n' + trailer + b'\r\n\r\n')
    assert (gate.post(path, token, body=b'').state, upstream.effects(path)) == (state, 1)


def test_a_grpc_stream_that_fails_reaches_its_caller_whole(gate, upstream, path, token):
    hold = Hold()
    upstream.plan(path, stream(GRPC, MESSAGE, then=held(hold, end(status_frame(8)))))
    with open_stream(gate, path, token) as response:
        assert response.read(len(MESSAGE)) == MESSAGE
        hold.release()
        assert response.read() == status_frame(8)
    assert gate.post(path, token, body=b'').state == 'unknown'


@pytest.mark.parametrize('method', ['POST', 'GET'])
@pytest.mark.idempotency_keys
def test_http_1_0_sees_an_error_trailer_as_a_broken_connection(gate, upstream, path, token, method):
    upstream.plan(path, stream(NDJSON, LINE, then=end(trailers=b'X-Stream-Error: disk full\r\n')))
    with gate.connect() as connection, pytest.raises(Closed):
        connection.send(f'{method} {path} HTTP/1.0\r\nIdempotency-Key: {token}\r\n\r\n'.encode())
        connection.read_response()
