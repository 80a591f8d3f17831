"""Bounds: slow, large, many and greedy clients cost the gate little and the others nothing."""
import concurrent.futures
import contextlib
import resource
import time
import zlib

import pytest

from harness.client import Closed, Connection, assert_problem, build, chunked
from harness.gate import config, head_lines
from harness.rules import MEDIA
from harness.upstream import Hold, answer, held
from harness.waiting import eventually, wait_done

pytestmark = pytest.mark.usefixtures('inspectable')

MIB = 1 << 20


@pytest.fixture
def impatient(start_gate, clock, upstream):
    """A gate that waits two seconds for anything a client owes it."""
    return start_gate(config=config(upstream, threads=1, limits={
        'head_timeout': '2s', 'idle_timeout': '2s', 'body_timeout': '2s'}), env=clock.env)


def elapse(gate, clock, seconds):
    """With one worker, a response shows that it has read what came before, and run the timers that were due."""
    assert gate.get('/.counterfoil/help').status == 200
    clock.advance(seconds)
    assert gate.get('/.counterfoil/help').status == 200


@pytest.fixture
def many_files():
    """As many open files as the system lets us have, for us and the gates we start."""
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    yield hard
    resource.setrlimit(resource.RLIMIT_NOFILE, (soft, hard))


# -- slow ------------------------------------------------------------------------------


def test_a_head_that_dribbles(impatient, clock, upstream, path, token):
    # Shows that a head that comes a byte at a time is cut after head_timeout, however lively.
    data = build('POST', path, head_lines(token, headers={'Padding': 'x' * 40}), b'')
    elapsed = 0
    with clock.paused(), impatient.connect() as connection:
        try:
            for n in range(len(data) - 1):
                connection.send(data[n:n + 1])
                elapse(impatient, clock, 0.25)
                elapsed += 0.25
                if connection.has_bytes_within(0.01):
                    break
            else:
                pytest.fail('the connection stayed open as long as bytes kept coming')
        except Closed:
            pass
        assert connection.is_closed_within(8)
    assert 1.5 < elapsed
    assert upstream.seen(path) == []


def test_a_slow_head_gets_408(impatient, clock):
    # Shows that a client whose head does not come is told 408, and the connection ends.
    with impatient.connect() as connection:
        connection.send(b'POST /v1/x HTTP/1.1\r\nHost:')
        elapse(impatient, clock, 2)
        assert connection.read_response().status == 408
        assert connection.is_closed_within(8)


def test_an_idle_connection_ends(impatient, clock):
    # Shows that a connection between requests is closed after idle_timeout, without a word.
    with clock.paused(), impatient.connect() as connection:
        assert connection.request('GET', '/v1/x').status == 200
        elapse(impatient, clock, 1.5)
        assert not connection.is_closed_within(0.05)
        elapse(impatient, clock, 0.75)
        assert connection.read_all(8) == b'' and connection.is_closed_within(8)


def test_a_body_that_stops(impatient, clock, upstream, path, token):
    # Shows that a body without progress is cut, nothing is forwarded, and the token is free.
    with impatient.connect() as connection:
        connection.send(build('POST', path, [*impatient.write_lines(token), *MEDIA, ('Content-Length', '8')]))
        connection.send(b'{"n"')
        elapse(impatient, clock, 2)
        assert connection.read_response().status == 408
        assert connection.is_closed_within(8)
    assert upstream.seen(path) == []
    with clock.paused():
        assert impatient.post(path, token).outcome == 'created'


def test_a_slow_body_with_progress_is_heard(impatient, clock, path, token):
    # Shows that a body that keeps coming may take longer than body_timeout altogether.
    with clock.paused(), impatient.connect() as connection:
        connection.send(build('POST', path, [*impatient.write_lines(token), *MEDIA, ('Content-Length', '8')]))
        for byte in b'{"n": 1}':
            connection.send(bytes([byte]))
            elapse(impatient, clock, 0.6)
        assert connection.read_response('POST').outcome == 'created'


def test_a_slow_service_is_no_slow_client(impatient, clock, upstream, path, token):
    # Shows that none of the clients' time limits runs while the service is working.
    hold = Hold()
    upstream.plan(path, held(hold))
    with clock.paused(), concurrent.futures.ThreadPoolExecutor(1) as pool:
        first = pool.submit(impatient.post, path, token)
        hold.wait_entered()
        elapse(impatient, clock, 2.5)
        hold.release()
        assert first.result().outcome == 'created'


# -- large -----------------------------------------------------------------------------


def test_a_large_head(gate, upstream, path):
    # Shows that a head over its limit is 431, and one under it passes.
    assert gate.get(path, headers={'X-A': 'x' * 20000}).status == 200
    assert gate.get(path, headers={'X-A': 'x' * 40000}).status == 431
    assert len(upstream.seen(path)) == 1


def test_an_endless_head(gate):
    # Shows that a head that never ends is refused at its limit, not at its end.
    with gate.connect() as connection:
        try:
            connection.send(b'GET /v1/x HTTP/1.1\r\nHost: gate.test\r\n')
            for _ in range(2000):
                connection.send(b'X-A: ' + b'x' * 1000 + b'\r\n')
        except Closed:
            pass
        try:
            assert connection.read_response().status == 431
        except Closed:
            pass               # reset because we were still sending: cut all the same
        assert connection.is_closed_within(8)


def test_many_fields(gate, upstream, path):
    # Shows that too many header lines are 431.
    assert gate.get(path, headers=[(f'X-{n}', '1') for n in range(80)]).status == 200
    assert gate.get(path, headers=[(f'X-{n}', '1') for n in range(1000)]).status == 431
    assert len(upstream.seen(path)) == 1


def test_a_long_target(gate, upstream, path):
    # Shows that a target over its limit is 414 (or 431, as part of the head).
    assert gate.get(path + '?' + 'a' * 4000).status == 200
    assert gate.get(path + '?' + 'a' * 20000).status in (414, 431)
    assert len(upstream.seen(path)) == 1


def test_a_large_body_is_refused_by_its_length(gate, upstream, path, token):
    # Shows that 413 comes at the head already, before a byte of the body was sent.
    with gate.connect() as connection:
        connection.send(build('POST', path, [*gate.write_lines(token), *MEDIA, ('Content-Length', str(MIB + 1))]))
        assert_problem(connection.read_response('POST'), 413, advice='fix', operation=False)
        assert connection.is_closed_within(8)
    assert upstream.seen(path) == []
    assert gate.post(path, token).outcome == 'created'


def test_a_large_chunked_body_is_refused_on_the_way(gate, upstream, path, token):
    # Shows that a body without a length is refused when it passes the limit, not at its end.
    sent = 0
    with gate.connect() as connection:
        connection.send(build('POST', path, [*gate.write_lines(token), *MEDIA, ('Transfer-Encoding', 'chunked')]))
        try:
            while sent < 64 * MIB and not connection.has_bytes_within(0):
                connection.send(b'10000\r\n' + b'x' * 65536 + b'\r\n')
                sent += 65536
        except Closed:
            pass
        try:
            assert connection.read_response('POST').status == 413
        except Closed:
            pass
    assert sent < 32 * MIB
    assert upstream.seen(path) == []
    assert gate.post(path, token).outcome == 'created'


def test_a_body_of_exactly_the_limit(gate, upstream, path, token):
    # Shows that max_body bytes pass, by length and in chunks.
    body = b'x' * MIB
    for framing, headers, data in (('length', [], body),
                                   ('chunked', [('Transfer-Encoding', 'chunked')], chunked(body[:1000], body[1000:]))):
        response = gate.request('POST', path, token=f'{token}-{framing}', body=data,
                                headers=[('Content-Type', 'text/plain'), *headers])
        assert response.outcome == 'created', response
        assert upstream.last(path).length == MIB


def test_a_compressed_bomb(gate, upstream, path, token):
    # Shows that a body is measured after decoding: a small gzip of 300 MiB is 413 and costs little.
    packer = zlib.compressobj(wbits=31, strategy=zlib.Z_RLE)
    bomb = b''.join(packer.compress(bytes(MIB)) for _ in range(300)) + packer.flush()
    assert len(bomb) < MIB
    gate.reset_peak()
    before = gate.rss()
    response = gate.request('POST', path, token=token, body=bomb, headers={
        'Content-Type': 'application/json', 'Content-Encoding': 'gzip'})
    assert_problem(response, 413, operation=False)
    assert gate.rss_peak() - before < 40 * MIB
    assert upstream.seen(path) == []


@pytest.mark.idempotency_keys
def test_a_deep_document(start_gate, upstream, path, token):
    # Shows that a million brackets are compared by their bytes, not recursed into.
    gate = start_gate(config=config(upstream, undeclared='keyed'))
    response = gate.post(path, token, body=b'[' * 1000000, headers={'Content-Type': 'application/json'})
    assert response.status == 201 and upstream.last(path).length == 1000000


# -- many ------------------------------------------------------------------------------


def idle(gate, count):
    """Open `count` connections that have sent half a head."""
    connections = []
    for _ in range(count):
        connection = gate.connect()
        connection.send(b'GET /v1/idle HTTP/1.1\r\n')
        connections.append(connection)
    return connections


def check_idle(gate, count, growth_max):
    before = gate.rss()
    connections = idle(gate, count)
    try:
        assert gate.get('/v1/x').status == 200
        grown = gate.rss() - before
        assert grown < growth_max, f'{count} connections: {grown} bytes'
    finally:
        for connection in connections:
            connection.close()


def test_a_thousand_idle_connections(gate, many_files):
    # Shows that a thousand half-sent requests cost little memory and nobody else's time.
    check_idle(gate, 1000, 32 * MIB)


@pytest.mark.long
def test_ten_thousand_idle_connections(many_files, start_gate, upstream):
    # Shows the same for ten thousand, and that their files are given back.
    if many_files < 11000:    # a process may have that many
        pytest.skip(f'only {many_files} files may be open')
    gate = start_gate(upstream)
    files = gate.open_files()
    check_idle(gate, 10000, 160 * MIB)
    eventually(lambda: gate.open_files() <= files + 50, 10, lambda: f'{files} open files, not {gate.open_files()}')


def test_more_connections_than_allowed(start_gate, upstream, path):
    # Shows that over max_connections new ones are turned away and logged, and that the gate
    # serves again when there is room.
    gate = start_gate(upstream, config(upstream, limits={'max_connections': 20}))
    before = len(gate.log)
    connections = []
    served = 0
    for _ in range(40):
        connection = gate.connect()
        connections.append(connection)
        try:
            served += connection.request('GET', path).status == 200
        except (Closed, OSError):
            pass
    assert 15 <= served <= 20, served
    line = gate.wait_log('connection', since=before)
    assert line
    for connection in connections:
        connection.close()

    def served():
        with contextlib.suppress(Closed, OSError):
            return gate.get(path)
    assert eventually(served).status == 200


def test_more_waiters_than_allowed(start_gate, upstream, path, token):
    # Shows that when max_waiters wait already, one more is answered without waiting.
    gate = start_gate(upstream, config(upstream, tokens={'max_waiters': 2}))
    hold = Hold()
    upstream.plan(path, held(hold))
    wish = {'Prefer': 'wait=20'}
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        first = pool.submit(gate.post, path, token)
        hold.wait_entered()
        waiters = [pool.submit(gate.post, path, token, headers=wish) for _ in range(5)]
        gate.wait_gauge('waiters', 2)
        done, waiting = wait_done(waiters, 3)
        hold.release()
        assert (len(done), len(waiting)) == (3, 2)
        assert {w.result().slug for w in done} == {'operation-running'}
        assert {w.result().outcome for w in waiting} == {'replayed'}
        assert first.result().outcome == 'created'
    assert upstream.effects(path) == 1


def test_more_work_than_the_service_takes(start_gate, upstream, path, token):
    # Shows that over the upstream's max_connections nobody is lost: each write is made once, or
    # told that it was not sent.
    gate = start_gate(upstream, config({'url': upstream.url, 'max_connections': 2}))
    with concurrent.futures.ThreadPoolExecutor(20) as pool:
        answers = list(pool.map(lambda n: gate.post(f'{path}-{n}', f'{token}-{n}'), range(40)))
    for n, response in enumerate(answers):
        assert response.outcome in ('created', 'not_sent'), response
        assert upstream.effects(f'{path}-{n}') == (1 if response.outcome == 'created' else 0)
    assert any(a.outcome == 'created' for a in answers)


def test_pipelining_without_reading(gate, upstream, path):
    # Shows that a client that asks and asks and reads nothing does not fill the gate's memory.
    upstream.always(path, answer(200, body=b'x' * MIB))
    gate.reset_peak()
    before = gate.rss()
    with gate.connect(receive_buffer=16384) as connection:
        connection.sock.settimeout(2)
        try:
            for _ in range(150):
                connection.send(build('GET', path))
        except (Closed, OSError):
            pass
        time.sleep(1.5)
        assert gate.rss_peak() - before < 40 * MIB
        assert len(upstream.seen(path)) < 60
    assert gate.get(path + '-other').status == 200


def test_connections_that_come_and_go(gate, upstream):
    # Shows that hundreds of aborted connections leave no open file behind.
    gate.get('/v1/x')
    files = gate.open_files()
    for n in range(300):
        connection = Connection(gate.port)
        if n % 3:
            connection.send(b'POST /v1/x HTTP/1.1\r\nContent-Length: 10\r\n' + (b'\r\n' if n % 2 else b''))
        connection.abort()
    eventually(lambda: gate.open_files() <= files + 20, what=lambda: f'{files} open files, not {gate.open_files()}')
    assert gate.get('/v1/x').status == 200
