"""Protected server-sent events are streamed, and their end waits for a durable outcome."""
import http.client
from contextlib import closing

import pytest

from harness.client import assert_problem
from harness.gate import config
from harness.rules import ruled
from harness.upstream import Hold, Paced, behaviour, chunks, drop, held, raw

SSE = [('Content-Type', 'text/event-stream; charset=utf-8')]
HEAD = b'HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\nTransfer-Encoding: chunked\r\n\r\n'
EVENT = b'data: {"text": "[DONE]"}\r\n\r\n'
DONE = b'data: [DONE]\n\n'
END = raw(b'0\r\n\r\n')


def events(*pieces, then, interval=0):
    def act(exchange):
        exchange.send(HEAD)
        for piece in pieces:
            exchange.send(b'%x\r\n%s\r\n' % (len(piece), piece))
            exchange.wait(interval)
        then(exchange)
    return behaviour(act)


def open_stream(gate, path, token):
    connection = http.client.HTTPConnection('127.0.0.1', gate.port, timeout=30)
    connection.request('POST', path, b'', dict(gate.write_lines(token), Connection='close'))
    return closing(connection.getresponse())


def test_events_arrive_before_the_end_and_replay(start_gate, upstream, path, token):
    gate, hold = start_gate(upstream), Hold()
    upstream.plan(path, events(EVENT, DONE, then=held(hold, END)))
    with open_stream(gate, path, token) as stream:
        assert (stream.read(len(EVENT)), stream.getheader('Operation-State')) == (EVENT, 'running')
        hold.release()
        assert stream.read(len(DONE)) == DONE
        gate.kill9()
    gate.start()
    replay = gate.post(path, token, body=b'')
    assert (replay.body, replay.outcome, upstream.effects(path)) == (EVENT + DONE, 'replayed', 1)


@pytest.mark.parametrize('ending', [
    [DONE], [b'data:[DO', b'NE]\r\n\r\n', b': ping\n\n'], [b'event: message_stop\ndata: {}\n\n'],
    [b'data: {"type": "response.completed"}\n\n'], [b'data: unfinished\n'],
])
def test_broken_stream_never_shows_its_end(gate, upstream, path, token, ending):
    hold = Hold()
    upstream.plan(path, events(EVENT, *ending, then=held(hold, drop())))
    with open_stream(gate, path, token) as stream:
        assert stream.read(len(EVENT)) == EVENT
        hold.release()
        with pytest.raises(http.client.IncompleteRead) as broken:
            stream.read()
    assert broken.value.partial == b''
    retry = gate.post(path, token, body=b'')
    assert_problem(retry, 503, 'outcome-unknown')
    assert upstream.effects(path) == 1


@pytest.mark.parametrize('dispatch', ['sync', 'outbox'])
def test_stream_that_ends_by_closing_must_end_between_events(start_gate, upstream, token, number, dispatch):
    gate = start_gate(config=ruled(upstream, {'chat.create': {'route': 'POST /chat/{n}', 'dispatch': dispatch}}))
    head = b'HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\nConnection: close\r\n\r\n'
    for i, (ending, state) in enumerate([
            (b'data: {"te', 'unknown'), (b'data: {}\n', 'unknown'), (b'event: done\ndata: {"te', 'unknown'),
            (b'', 'completed'), (b': ping\n', 'completed'), (DONE[:-1], 'completed'), (DONE[:-2], 'completed')]):
        path, key = f'/chat/{number}-{i}', f'{token}-{i}'
        upstream.plan(path, raw(head + EVENT + ending))
        with open_stream(gate, path, key) as stream:
            gate.wait_state(stream.getheader('Operation-Id'), state)
        assert (gate.post(path, key, body=b'').state, upstream.effects(path)) == (state, 1)


def test_stream_is_stored_after_the_client_disconnects(gate, upstream, path, token):
    hold = Hold()
    upstream.plan(path, events(EVENT, DONE, then=held(hold, END)))
    with open_stream(gate, path, token) as stream:
        assert stream.read(len(EVENT)) == EVENT
    hold.release()
    replay = gate.post(path, token, body=b'', headers={'Prefer': 'wait=10'})
    assert (replay.body, upstream.effects(path)) == (EVENT + DONE, 1)


def test_timeout_limits_silence_not_duration(start_gate, clock, upstream, path, token):
    gate = start_gate(config=config({'url': upstream.url, 'timeout': '1m'}), env=clock.env)
    paced = Paced(EVENT, 3, then=END)
    upstream.plan(path, events(then=held(Hold())), events(then=paced))
    with open_stream(gate, path, token + '-silent') as silent, open_stream(gate, path, token) as lively:
        paced.read(lively, lambda: clock.advance(31))
        with pytest.raises(http.client.IncompleteRead):
            silent.read()


@pytest.mark.parametrize('pieces', [[], [EVENT, DONE], [b'no blank line']])
def test_stream_that_arrives_all_at_once(gate, upstream, path, token, pieces):
    upstream.plan(path, raw(HEAD + b''.join(b'%x\r\n%s\r\n' % (len(piece), piece) for piece in [*pieces, b''])))
    assert gate.post(path, token).body == gate.post(path, token).body == b''.join(pieces)
    assert upstream.effects(path) == 1


def test_stream_too_large_to_store_is_delivered_once(gate, upstream, path, token):
    pieces = [EVENT, b'data: ' + b'x' * (5 << 20) + b'\n\n', DONE]
    upstream.plan(path, chunks(*pieces, headers=SSE))
    assert gate.post(path, token).body == b''.join(pieces)
    assert_problem(gate.post(path, token), 410, 'response-not-retained')
    assert upstream.effects(path) == 1


@pytest.mark.idempotency_keys
def test_call_command_reads_a_stream(caller, url, upstream, path):
    upstream.plan(path, events(EVENT, DONE, interval=0.05, then=END))
    assert (caller.call(url, {'n': 1}).status, upstream.effects(path)) == (0, 1)


@pytest.mark.slow
def test_endless_stream_is_closed_after_its_client_left(start_gate, upstream, path, token):
    gate = start_gate(config=config({'url': upstream.url, 'timeout': '1s'}))
    upstream.plan(path, events(*[EVENT] * 600, interval=0.1, then=END))
    with open_stream(gate, path, token) as stream:
        operation = stream.getheader('Operation-Id')
    gate.wait_state(operation, 'unknown', seconds=40)
    upstream.wait_seen(path)
    assert (gate.post(path, token, body=b'').slug, upstream.effects(path)) == ('outcome-unknown', 1)
