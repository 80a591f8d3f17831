"""With proxy.listen, an agent cannot obtain a stored credential that the upstream echoes."""
import base64
import contextlib
import gzip
import http.client
import json
import random
import urllib.parse
from concurrent.futures import ThreadPoolExecutor

import pytest

from harness.client import Closed
from harness.gate import command
from harness.ports import reserve
from harness.rules import ruled, said
from harness.upstream import Hold, answer, chunks, drop, held, raw

SECRET = 'sk_live/4711+zebra'
ECHO = SECRET.encode()
MASK = b'[redacted]********'
GZIP = [('Content-Encoding', 'gzip')]


def settings(upstream, **more):
    probe = {'get': '/find?key={token}', 'found': {'status': 200}, 'absent': {'status': 404}, 'settle': '100ms'}
    default = {'url': upstream.url, 'credential': 'shared', 'hosts': ['api.test'], 'websockets': ['/socket'], **more}
    actions = {'things.probe': {'route': 'POST /probed', 'probe': probe}, 'things.create': {'route': 'POST /v1/{kind}'}}
    return ruled(default, actions, undeclared='record', accounts={'from': 'key'},
                 proxy={'listen': f'127.0.0.1:{reserve()}'})


@pytest.fixture(scope='module')
def config_of_file(upstream):
    return settings(upstream)


def prepare(gate, secret=SECRET):
    """Stores the secret, and returns an agent's Authorization value."""
    assert command('secret', 'set', 'shared', '--data', gate.data, stdin=secret).returncode == 0
    return 'Bearer ' + gate.key('acme', 'bot')['key']


@pytest.fixture
def agent(gate):
    return prepare(gate)


def test_reads_writes_and_replays(gate, upstream, path, token, agent):
    """Headers and escaped spellings are masked, the JSON stays valid, and the length is kept."""
    quoted = urllib.parse.quote(SECRET, safe='')
    body = json.dumps({'id': SECRET, 'nested': json.dumps(SECRET).replace('/', '\\/'), 'url': quoted}).encode()
    headers = [('Content-Type', 'application/json'), ('Location', f'/next?key={quoted}'), ('Link', f'</{quoted}>'),
               ('Set-Cookie', f'key={SECRET}')]
    upstream.always(path, answer(200, headers, body))
    responses = [gate.get(path, account=agent), gate.request('PUT', path, account=agent, json={}),
                 *(gate.post(path, token, account=agent) for _ in range(2))]
    for response in responses:
        assert b'zebra' not in response.head + response.body
        assert response.json()['id'] == MASK.decode() and response.one('Content-Length') == str(len(body))
        assert '[redacted]' in response.one('Location')
    assert upstream.effects(path) == 3 and upstream.last(path).get('Authorization') == f'Bearer {SECRET}'
    assert 'zebra' not in json.dumps(gate.operation(responses[-1].operation, agent))


def test_numeric_secret(gate, upstream, path):
    """Its mask is a number too, so that JSON stays valid."""
    upstream.plan(path, said({'key': 1234567890}))
    assert gate.get(path, account=prepare(gate, '1234567890')).json() == {'key': 9999999999}


def test_probe_result(gate, upstream, token, agent):
    """A result that reconciliation finds is masked too."""
    upstream.plan('/probed', drop())
    upstream.always('/find', said({'id': SECRET, 'token': token}))
    gate.wait_state(gate.post('/probed', token, account=agent).operation, 'completed', account=agent)
    assert gate.post('/probed', token, account=agent).json()['id'] == MASK.decode()
    assert upstream.effects('/probed') == 1


def test_chunks_and_trailers(gate, upstream, path, agent):
    """Framing cannot hide an echo, and the end of a close-delimited body is not lost."""
    upstream.plan(path, chunks(*(bytes([byte]) for byte in ECHO), trailers=b'X-Key: %s\r\n' % ECHO),
                  raw(b'HTTP/1.1 200 OK\r\n\r\n' + ECHO + ECHO[:5]))
    with gate.connect() as connection:
        connection.send_request('GET', path, [('Authorization', agent), ('Connection', 'close')])
        received = connection.read_all()
    assert received.count(MASK) == 2 and b'X-Key: ' + MASK in received
    assert gate.get(path, account=agent).body == MASK + ECHO[:5]


def test_event_stream(gate, upstream, path, agent):
    """A complete event arrives while the next one waits in the middle of the secret."""
    hold = Hold()

    def events(exchange):
        exchange.answer(200, [('Content-Type', 'text/event-stream')], b'data: 1\n\ndata: ' + ECHO[:9], length=False)
        held(hold, raw(ECHO[9:] + b'\n\n'))(exchange)

    upstream.plan(path, events)
    with contextlib.closing(http.client.HTTPConnection('127.0.0.1', gate.port, timeout=30)) as client:
        client.request('GET', path, headers={'Authorization': agent})
        response = client.getresponse()
        assert response.read(9) == b'data: 1\n\n'
        hold.release()
        assert response.read() == b'data: %s\n\n' % MASK


@pytest.mark.every_case
@pytest.mark.parametrize('headers', [[], GZIP], ids=['plain', 'gzip'])
def test_large_responses(gate, upstream, path, token, agent, headers):
    """A download and an oversized result reach a slow client whole, even if the upstream insists on gzip."""
    body = (random.Random(1).randbytes(1001) + ECHO) * 9000
    upstream.always(path, answer(200, headers, gzip.compress(body, 1) if headers else body))
    for method in ('GET', 'POST'):
        with gate.connect(receive_buffer=65536) as slow:
            response = gate.request(method, path, token=token, account=agent, connection=slow,
                                    headers={'Accept-Encoding': 'br, gzip'})
        is_intact = response.body == body.replace(ECHO, MASK)
        assert is_intact and not response.get('Content-Encoding')
        assert upstream.last(path).all('Accept-Encoding') == ['identity']


def test_unreadable_encodings(gate, upstream, path, token, agent):
    """The body is withheld. A read fails, and a write keeps its outcome."""
    upstream.always(path, answer(201, [('Content-Encoding', 'br')], ECHO))
    responses = [gate.get(path, account=agent), *(gate.post(path, token, account=agent) for _ in range(2))]
    assert [response.status for response in responses] == [502, 201, 201] and upstream.effects(path) == 2
    assert all(b'withheld' in response.body and ECHO not in response.body for response in responses)
    for broken in (ECHO, gzip.compress(ECHO)[:-4]):
        upstream.plan(path, answer(200, GZIP, broken))
        with pytest.raises(Closed):
            gate.get(path, account=agent)


def test_responses_without_a_body(gate, upstream, path, agent):
    """HEAD and 304 keep their headers, and a redirect is left to the client."""
    upstream.plan(path, answer(200, GZIP, b'12345'), answer(304, GZIP), answer(307, [('Location', path)], b''))
    assert gate.request('HEAD', path, account=agent).one('Content-Length') == '5'
    assert [gate.get(path, account=agent).status for _ in range(2)] == [304, 307]
    assert len(upstream.seen(path)) == 3


def test_ranges(gate, upstream, path, agent):
    """Each range is a slice of the masked resource. A slice that the gateway did not widen is refused."""
    body = b'a' * 500 + ECHO + b'b' * 50000 + ECHO
    masked, total = body.replace(ECHO, MASK), len(body)

    def serve(exchange):
        wanted = exchange.request.get('X-Range') or exchange.request.get('Range')
        if not wanted:
            return exchange.answer(200, [], body)
        first, last = wanted.removeprefix('bytes=').split('-')
        part = range(total)[int(first):int(last or total) + 1] if first else range(total)[-int(last):]
        exchange.answer(206, [('Content-Range', f'bytes {part[0]}-{part[-1]}/{total}')], body[part.start:part.stop])

    def get(wanted, **more):
        return gate.get(path, account=agent, headers={'Range': f'bytes={wanted}', **more})

    upstream.always(path, serve)
    assert b''.join(get(f'{at}-{at + 2}').body for at in range(495, 525, 3)) == masked[495:525]
    for wanted, first, end in (('0-0', 0, 1), ('505-', 505, total), ('-4', total - 4, total), ('9-40000', 9, 40001)):
        response = get(wanted)
        assert (response.status, response.body) == (206, masked[first:end])
        assert response.one('Content-Range') == f'bytes {first}-{end - 1}/{total}'
    assert get(f'{total}-').status == 416
    assert get('500-503,504-530').body == masked
    assert get('500-503', **{'X-Range': 'bytes=500-503'}).status == 502
    assert gate.get(path, account=agent, headers={'X-Range': 'bytes=500-503'}).status == 502


def test_secret_replaced_in_flight(gate, upstream, path, agent):
    """Both the secret that was sent and its replacement are masked."""
    hold = Hold()
    upstream.plan(path, held(hold, answer(200, body=ECHO + b' new-secret')))
    with ThreadPoolExecutor() as pool:
        response = pool.submit(gate.get, path, account=agent)
        hold.wait_entered()
        prepare(gate, 'new-secret')
        hold.release()
        assert response.result().body == MASK + b' [redacted]'


@pytest.mark.every_case
@pytest.mark.parametrize('form', ['basic', 'header', 'oauth2'])
def test_credential_forms(start_gate, upstream, path, form):
    """The value in the header is masked, and so is the secret in it or behind it."""
    credential, secret, sent = {
        'basic': ({'as': 'basic'}, f'bot:{SECRET}', base64.b64encode(b'bot:' + ECHO)),
        'header': ({'as': 'header', 'header': 'X-Key'}, f'Token {SECRET}', b'Token ' + ECHO),
        'oauth2': ({'oauth2': {'token_url': upstream.url + '/token', 'client_id': 'c'}}, SECRET, b'access-token'),
    }[form]
    upstream.always('/token', said({'access_token': 'access-token', 'token_type': 'Bearer', 'expires_in': 3600}))
    upstream.plan(path, answer(401, body=sent + b' ' + ECHO))
    gate = start_gate(upstream, settings(upstream, credential={'secret': 'shared', **credential}))
    assert gate.get(path, account=prepare(gate, secret)).body == b'[redacted]'.ljust(len(sent), b'*') + b' ' + MASK
    assert sent in upstream.last(path).head


def test_trace_and_websockets_are_refused(gate, upstream, agent):
    """Neither reaches the upstream, even at a path that `websockets` lists."""
    assert gate.request('TRACE', '/socket', account=agent).status == 501
    response = gate.get('/socket', account=agent, headers={'Connection': 'Upgrade', 'Upgrade': 'websocket'})
    assert response.slug == 'upgrade-unsupported' and not upstream.seen('/socket')


def test_credential_stays_at_its_host_and_base_path(start_gate, upstream, token):
    """A client cannot have it sent to another virtual host, or above the base path."""
    gate = start_gate(upstream, settings(upstream, url=upstream.url + '/v1', preserve_host=True))
    agent, mark = prepare(gate), upstream.mark()
    for method in ('GET', 'POST'):
        response = gate.request(method, '/v1/a', token=token, account=agent, headers={'Host': 'b.test'})
        assert b'preserve_host' in response.body
    for target in ('/../a', '/..;/a', '/%2e%2E%5ca'):
        assert gate.get(target, account=agent, headers={'Host': 'api.test'}).status in (400, 502)
    assert not upstream.seen(since=mark)
    assert gate.get('/a..b?c=/../', account=agent, headers={'Host': 'api.test'}).status == 200
