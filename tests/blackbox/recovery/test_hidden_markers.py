"""Through the gateway, a client reads back exactly what it wrote, and files stay as they are."""
import gzip
import json
import zlib

import pytest

from harness.client import Closed, Connection
from harness.rules import ruled, said
from harness.run import Shell
from harness.upstream import Hold, answer, behaviour, chunks, echo

from .tracker import APPEND, Tracker

MARKER = '\n\n<!-- counterfoil:' + 'a2' * 16 + ' -->'
JSON = ('Content-Type', 'application/json; charset=utf-8')
FILE = json.dumps({'body': 'saved' + MARKER}).encode()
SCAN = {'get': '/list/{n}', 'found': {'status': 200, 'as': 201}, 'settle': '0s', 'every': '1h',
        'scan': {'items': '/items', 'created': '/created_at', 'updated': '/updated_at', 'consistent': True}}
CODINGS = {
    'identity': ('identity', bytes, bytes),
    'gzip': ('gzip', lambda data: gzip.compress(data[:9], 1) + gzip.compress(data[9:], 1), gzip.decompress),
    'zlib': ('deflate', zlib.compress, zlib.decompress),
    'bare': ('deflate', lambda data: zlib.compress(data)[2:-4], lambda data: zlib.decompress(data, -15)),
}


@pytest.fixture(scope='module')
def config_of_file(upstream):
    return ruled(upstream, {
        'notes.create': {'route': 'POST /notes/{n}', 'marker': APPEND, 'probe': SCAN},
        'large.create': {'route': 'POST /large/{n}', 'marker': APPEND, 'max_response': '1KiB'},
        'shown.create': {'route': 'POST /shown/{n}', 'marker': {**APPEND, 'at': '/text', 'hide': False}},
    }, graphql=['/graphql'], reads=['POST /search/{n}'], mcp={'request': ['default']})


def like_go(value):
    return json.dumps(value).replace('<', '\\u003c').replace('>', '\\u003e').encode()


@pytest.mark.parametrize('faults', [[], ['response']])
@pytest.mark.parametrize('text', ['Seen.\n', '', 'A copy.' + MARKER])
def test_every_response_to_a_write_has_the_clients_text(gate, upstream, number, token, faults, text):
    tracker = Tracker(upstream, 'notes', number)
    tracker.faults = list(faults)
    responses = [gate.post(tracker.path, token, json={'body': text}) for _ in range(3)][len(faults):]
    responses.append(gate.get(f'/.counterfoil/operations/{responses[0].operation}/response'))
    assert {response.json()['body'] for response in responses} == {text}
    assert gate.get(f'/list/{number}').json()['items'][0]['body'] == text
    assert tracker.writes == 1 and tracker.items[0]['body'].count('counterfoil:') == 1 + text.count('counterfoil:')


@pytest.mark.parametrize('addition', ['', ' Fixed since.'])
def test_an_edit_that_drops_the_marker_causes_no_second_write(gate, upstream, number, token, addition):
    def edit(item):
        item['body'] = gate.get(f'/item/{number}').json()['body'] + addition
    tracker = Tracker(upstream, 'notes', number)
    upstream.always(f'/item/{number}', behaviour(lambda exchange: said(tracker.items[0])(exchange), works=False))
    tracker.faults, tracker.after_write = ['response'], edit
    states = [gate.post(tracker.path, token, json={'body': 'Seen at 09:00.'}).state for _ in range(3)]
    assert (states, tracker.writes, tracker.items[0]['body']) == (['unknown'] * 3, 1, 'Seen at 09:00.' + addition)
    assert tracker.reads


@pytest.mark.parametrize('size', [2_000, 300_000])
def test_a_response_too_large_to_store(gate, upstream, number, token, size):
    upstream.plan(f'/large/{number}', echo())
    assert gate.post(f'/large/{number}', token, json={'body': 'x' * size}).json() == {'body': 'x' * size}


@pytest.mark.parametrize('coding', CODINGS)
@pytest.mark.parametrize('count', [3, 8000])
def test_lists_in_each_encoding(gate, upstream, number, coding, count):
    name, encode, decode = CODINGS[coding]
    body = encode(like_go([{'body': f'n{n}{MARKER}'} for n in range(count)]))
    headers = [JSON, ('Content-Encoding', name), ('ETag', '"v1"'), ('Content-Digest', 'sha-256=:x:')]
    step = len(body) // 100 + 1
    upstream.plan(f'/list/{number}', answer(200, headers, body),
                  chunks(*(body[at:at + step] for at in range(0, len(body), step)), headers=headers))
    with Connection(gate.port) as connection:
        for _ in range(2):
            response = gate.get(f'/list/{number}', connection=connection)
            assert json.loads(decode(response.body)) == [{'body': f'n{n}'} for n in range(count)]
            assert [response.get(header) for header, _ in headers[1:]] == [name, '"v1"', None]


def test_a_response_without_a_marker_keeps_its_bytes_and_headers(gate, upstream, number):
    body = gzip.compress(b'{"body": "a"}')
    upstream.plan(f'/list/{number}', answer(200, [JSON, ('Content-Encoding', 'gzip'), ('Content-MD5', 'x')], body))
    response = gate.get(f'/list/{number}')
    assert (response.body, response.get('Content-MD5'), response.get('Content-Length')) == (body, 'x', str(len(body)))


def test_a_broken_list_does_not_look_complete(gate, upstream, number):
    upstream.plan(f'/list/{number}', chunks(gzip.compress(FILE)[:-9], headers=[JSON, ('Content-Encoding', 'gzip')]))
    with pytest.raises(Closed):
        gate.get(f'/list/{number}')


def test_head_and_conditional_requests(gate, upstream, number):
    upstream.plan(f'/list/{number}', answer(200, [JSON], FILE), answer(304, [JSON, ('Content-Encoding', 'gzip')], b''))
    with Connection(gate.port) as connection:
        assert connection.request('HEAD', f'/list/{number}').get('Content-Length') is None
        assert connection.request('GET', f'/list/{number}', [('If-None-Match', '"v1"')]).status == 304
    assert upstream.last(f'/list/{number}').get('If-None-Match') == '"v1"'


@pytest.mark.parametrize('path, accepted, forwarded, has_range', [
    ('/notes/raw', 'br, gzip;q=0.5, zstd, *', 'gzip;q=0.5', False), ('/list', 'br', 'identity', True),
    ('/files/raw/a.json', 'br', 'br', True)])
def test_the_upstream_is_asked_for_what_can_be_filtered(gate, upstream, path, accepted, forwarded, has_range):
    gate.get(path, headers={'Accept-Encoding': accepted, 'Range': 'bytes=5-'})
    seen = upstream.last(path)
    assert (seen.get('Accept-Encoding'), bool(seen.get('Range'))) == (forwarded, has_range)


@pytest.mark.parametrize('path, status, headers', [
    ('/file', 200, [('Content-Type', 'text/plain')]), ('/file', 200, [('Content-Type', 'application/octet-stream')]),
    ('/file', 200, [('Content-Type', 'application/vnd.github.raw+json')]), ('/file/raw', 200, [JSON]),
    ('/file', 200, [JSON, ('Content-Disposition', 'inline; filename="a.json"')]),
    ('/file', 206, [JSON, ('Content-Range', f'bytes 0-{len(FILE) - 1}/999')])])
def test_files_are_unchanged(gate, upstream, path, status, headers):
    upstream.plan(path, answer(status, headers, FILE))
    assert gate.get(path).body == FILE


@pytest.mark.business_keys
def test_queries_searches_and_edits(gate, upstream, number):
    item = {'body': 'a' + MARKER, 'words': 'b' + MARKER, 'text': 'c' + MARKER}
    for path in ('/graphql', f'/search/{number}', f'/items/{number}'):
        upstream.plan(path, said({'data': item}))
    query = gate.post('/graphql', json={'query': '{ body words: body text }'})
    assert query.json() == {'data': {**item, 'body': 'a', 'words': 'b'}}
    assert gate.post(f'/search/{number}').json() == {'data': {**item, 'body': 'a'}}
    assert gate.request('PATCH', f'/items/{number}', token=f'edit-{number:020}').json()['data']['body'] == 'a'


def test_a_stream_is_not_delayed(gate, upstream, number):
    def watch(exchange):
        exchange.answer(200, [('Content-Type', 'application/x-ndjson')], FILE + b'\n', length=False)
        held.released.wait(30)
        exchange.close()
    held = Hold()
    upstream.plan(f'/list/{number}', behaviour(watch))
    with Connection(gate.port) as connection:
        connection.send(f'GET /list/{number} HTTP/1.0\r\n\r\n'.encode())
        connection.read_head()
        assert connection.has_bytes_within(20)
        held.release()
        assert connection.read_all() == b'{"body": "saved"}\n'


def test_a_marker_that_is_not_hidden_joins_any_text(gate, upstream, number, token):
    upstream.plan(f'/shown/{number}', echo())
    assert gate.post(f'/shown/{number}', token, json={'text': '/close'}).json()['text'].startswith('/close\n\n<!--')


@pytest.mark.parametrize('text', ['/close\n/label ~bug', 'See:\n```sh\nls'])
def test_a_text_that_would_show_the_marker_is_sent_as_it_is(gate, upstream, number, token, text):
    gate.post(f'/notes/{number}', token, json={'body': text})
    assert upstream.last(f'/notes/{number}').json() == {'body': text}


def test_a_bots_command_is_unmarked_and_never_taken_for_absent(gate, upstream, number, token):
    tracker = Tracker(upstream, 'notes', number)
    tracker.faults = ['response']
    states = [gate.post(tracker.path, token, json={'body': 'atlantis apply'}).state for _ in range(3)]
    assert (states, tracker.writes, tracker.items[0]['body']) == (['unknown'] * 3, 1, 'atlantis apply')
    assert not upstream.seen(f'/list/{number}')


def test_a_description_that_starts_with_a_bots_name_is_marked(gate, upstream, number, token):
    gate.post(f'/notes/{number}', token, json={'body': 'Atlantis is down', 'title': 'Outage'})
    assert 'counterfoil:' in upstream.last(f'/notes/{number}').json()['body']


@pytest.fixture
def shell(tmp_path):
    shell = Shell(tmp_path)
    yield shell
    shell.stop()


@pytest.mark.idempotency_keys
def test_the_gateways_own_tools(gate, shell, upstream, number, token):
    def call(**arguments):
        result = client.call('counterfoil_request', {'io.counterfoil/token': token}, **arguments)
        return result['structuredContent']['body']
    tracker = Tracker(upstream, 'notes', number)
    client = shell.attach('--config', gate.config_file, '--data', gate.data)
    assert call(method='POST', path=tracker.path, body={'body': 'a'})['body'] == 'a'
    assert call(method='GET', path=f'/list/{number}')['items'][0]['body'] == 'a'
    assert 'counterfoil:' in tracker.items[0]['body']


def test_under_run(shell, upstream, number):
    path, origin = f'/api/v1/repos/a/b/issues/{number}/comments', f'localhost:{upstream.port}'
    upstream.plan(path, echo(), answer(200, [JSON, ('Content-Encoding', 'gzip')], gzip.compress(FILE)))
    run = shell.open(*shell.declare(upstreams={'default': {'url': f'http://{origin}', 'profile': 'gitea'}},
                                    actions={'comments.create': {'unique': {'per': 'content'}}}))
    assert run.curl('--json', '{"body":"a"}', f'http://{origin}{path}') == (200, '{"body":"a"}')
    assert run.curl('--compressed', f'http://{origin}{path}') == (200, '{"body": "saved"}')
    assert b'counterfoil:' in upstream.seen(path)[0].body
