"""What unmodified clients send, and the ways in which they leave."""
import gzip
import hashlib
import json
import random

import pytest

from harness.client import chunked
from harness.keyless import Keyless, assert_ran, assert_replayed, assert_stopped
from harness.metrics import sample
from harness.rules import MEDIA, ruled
from harness.upstream import Hold, answer, chunks, held
from harness.waiting import eventually

CHUNKED = {'Transfer-Encoding': 'chunked'}


def form(boundary):
    return {'headers': {'Content-Type': f'multipart/form-data; boundary={boundary}'},
            'body': (f'--{boundary}\r\nContent-Disposition: form-data; name="file"; filename="a.txt"\r\n\r\n'
                     f'text\r\n--{boundary}--\r\n').encode()}


@pytest.mark.parametrize('first, retry', [
    (form('one'), form('two')),
    ({'body': b'abcd'}, {'headers': {**CHUNKED, 'Expect': '100-continue'}, 'body': chunked(b'ab', b'cd')}),
    ({'headers': {'X-Request-Id': '1', 'User-Agent': 'a'}}, {'headers': {'X-Stainless-Retry-Count': '1'}}),
    ({'headers': MEDIA, 'body': b'{not json'},) * 2,
    ({'method': 'DELETE', 'body': b''},) * 2,
], ids=['boundary', 'framing', 'attempt headers', 'malformed', 'delete'])
def test_retry_in_another_form_is_replayed(on, first, retry):
    client = on('undeclared')
    client.lose(**first)
    assert_replayed(client.write(**retry))
    assert client.effects == 1 and not client.upstream.last(client.path).get('Idempotency-Key')


@pytest.mark.parametrize('header', ['Stripe-Account', 'X-Amz-Target', 'If-Match', 'X-Api-Key'])
def test_meaningful_header_makes_another_write(on, header):
    client = on('guarded')
    client.lose(headers={header: 'a'})
    assert_ran(client.write(headers={header: 'b'}))
    assert client.write(headers={header: 'a'}).outcome != 'created' and client.effects == 2


def test_unknown_header_never_duplicates_or_discloses(on):
    # It may change with each attempt, or select a mailbox. Only after a lost response does that matter.
    client = on('guarded')
    for value in 'ab':
        assert_ran(client.write(headers={'X-Widget': value}))
    lost = client.lose(headers={'X-Widget': 'c'})
    refused = client.write(headers={'X-Widget': 'd'})
    assert_stopped(refused, 'headers-changed')
    assert 'x-widget' in refused.json()['detail'].lower() and lost['id'].encode() not in refused.head + refused.body
    assert_replayed(client.write(headers={'X-Widget': 'c'}))
    assert_ran(client.write(headers={'X-Widget': 'd'}))
    assert client.effects == 4


def test_anonymous_clients_are_told_apart_by_address(start_gate, upstream, path):
    gate = start_gate(upstream, ruled(upstream, {'a': {'route': f'POST {path}'}}, without_token='generate',
                                      trusted_proxies=['127.0.0.1']))
    client = Keyless(gate, upstream, None, path)
    ann, bob = ({'X-Forwarded-For': f'192.0.2.1, 192.0.2.{n}'} for n in (2, 3))
    lost = client.lose(headers=ann)
    refused = client.write(headers=bob)
    assert_stopped(refused, 'possible-repeat')
    assert lost['id'].encode() not in refused.head + refused.body and b'obj_' not in refused.body
    assert_replayed(client.write(headers=ann))
    assert_ran(client.write(headers=bob))
    assert client.effects == 2


def test_regenerated_timestamp_needs_a_declaration(on):
    for kind, effects in ('undeclared', 2), ('stamped', 1), ('unique', 1):
        client = on(kind)
        client.lose(headers=MEDIA, body=b'{"name": "a", "at": 1}')
        assert client.write(headers=MEDIA, body=b'{"name": "a", "at": 2}').status == 201
        assert client.effects == effects


def test_toggle_runs_each_time(on):
    client = on('undeclared')
    for method in ['PUT', 'DELETE'] * 3:
        assert_ran(client.write(method=method, body=b''))
    assert client.effects == 6


def graphql(document):
    return {'headers': MEDIA, 'body': json.dumps({'query': document}).encode()}


@pytest.mark.every_case
@pytest.mark.parametrize('path, read', [
    ('/api/graphql', graphql('query { viewer { id } }')),
    ('/a.git/git-upload-pack', {'headers': {'Content-Type': 'application/x-git-upload-pack-request'}, 'body': b'0000'}),
], ids=['graphql', 'git'])
def test_read_sent_as_post_is_no_write(on, number, path, read):
    # It is never replayed, and does not come between a write and its retry.
    client, path = on('graphql'), f'/{number}{path}'
    mutation = graphql('mutation { create { id } }')
    client.lose(**mutation)
    connection, hold = client.start(path, **read)
    connection.close()
    hold.release()
    assert client.write(path, **read).operation is None and client.upstream.effects(path) == 2
    assert_replayed(client.write(**mutation))
    assert client.effects == 1


def test_git_push_passes_through_and_counts(on, number):
    # Git probes with the same four bytes before each large push, also in parallel.
    client, path = on('undeclared'), f'/{number}.git/git-receive-pack'
    probe = {'headers': {'Content-Type': 'application/x-git-receive-pack-request'}, 'body': b'0000'}
    client.lose()
    connection, hold = client.start(path, **probe)
    with connection:
        assert client.write(path, **probe).status == 201
        hold.release()
        assert connection.read_response().status == 201
    assert_stopped(client.write(), 'possible-repeat')
    assert (client.upstream.effects(path), client.effects) == (2, 1)


@pytest.mark.parametrize('size', [65536, 65537, 3 << 20])
@pytest.mark.parametrize('is_chunked', [False, True])
def test_large_undeclared_body_passes_unprotected(on, gate, size, is_chunked):
    body = random.Random(size).randbytes(size)
    request = {'headers': CHUNKED, 'body': chunked(body[:9], body[9:])} if is_chunked else {'body': body}
    client, declared, is_over = on('undeclared'), on('guarded'), size > 65536
    response = client.write(**request)
    assert response.status == 201 and (response.operation is None) == is_over
    assert client.upstream.last(client.path).digest == hashlib.sha256(body).hexdigest()
    if is_over:
        eventually(lambda: any(line['event'] == 'write-unprotected' and line['path'] == client.path
                               for line in gate.log_lines()))
    if size < 1 << 20:
        assert declared.write(**request).status == (413 if is_over else 201)
        assert declared.effects == (not is_over)


def test_upload_that_breaks_off_has_no_effect(on):
    client = on('undeclared')
    for size in 100, 200000:
        client.send(headers=CHUNKED, body=chunked(bytes(size))[:-5]).close()
    assert_ran(client.write())
    assert client.effects == 1


def test_key_in_the_body_is_optional(on):
    client = on('in_body')
    client.lose()
    assert_replayed(client.write())
    assert client.upstream.last(client.path).json()['key']
    keyed = {'headers': MEDIA, 'body': b'{"name": "a", "key": "k"}'}
    assert [client.write(**keyed).outcome for _ in range(3)] == ['created', 'replayed', 'replayed']
    assert client.effects == 2


def test_client_that_leaves_during_the_response(on):
    # It has the head and no more than the socket buffers take.
    client = on('undeclared')
    client.upstream.plan(client.path, answer(201, body=bytes(16 << 20)))
    with client.send() as connection:
        assert connection.read_head()[0] == 201
    client.settled()
    assert client.write().slug == 'response-not-retained' and client.effects == 1


def test_client_that_is_killed_with_the_response_unread(on, gate):
    # Its reset looks like that of a proxy which has read the response, so neither is assumed.
    client = on('undeclared')
    gate.wait_gauge('connections_open', 0)
    with gate.connect() as connection:
        gate.wait_gauge('connections_open', 1)
        connection.send_request('POST', client.path, {'Authorization': client.account}, b'a')
        assert connection.has_bytes_within(25)
    gate.wait_gauge('connections_open', 0)
    assert client.write(body=b'a').slug == 'possible-repeat' and client.effects == 1


def test_client_that_half_closes_gets_its_response(on):
    # A relay does the same when its own client has died, so the write must not run again.
    client = on('undeclared')
    connection, hold = client.start()
    with connection:
        connection.half_close()
        hold.release()
        assert_ran(connection.read_response())
    assert client.write().outcome != 'created' and client.effects == 1


def test_client_that_half_closes_at_once_never_causes_a_duplicate(on):
    # Whether the repeat is stopped or replayed depends on how soon the gateway sees the close.
    client, hold = on('undeclared'), Hold()
    client.upstream.plan(client.path, held(hold))
    with client.send() as connection:
        connection.half_close()
        hold.wait_entered()
        hold.release()
        assert_ran(connection.read_response())
    repeat = client.write()
    assert (repeat.outcome == 'replayed' or repeat.slug == 'possible-repeat') and client.effects == 1


def test_event_stream_is_answered_or_replayed(on):
    client = on('undeclared')
    events = chunks(b'data: 1\n\n', b'data: [DONE]\n\n', status=201, headers=[('Content-Type', 'text/event-stream')])
    client.upstream.plan(client.path, events)
    assert_ran(client.write())
    client.lose(then=events)
    assert_replayed(client.write())
    assert client.effects == 2


@pytest.mark.parametrize('closing', [{}, {'Connection': 'close'}])
def test_over_tls(start_gate, upstream, certs, account, path, closing):
    tls = {'certificate': str(certs.certificate), 'key': str(certs.key)}
    gate = start_gate(upstream, ruled(upstream, {}, without_token='generate', tls=tls), tls=certs.client())
    client = Keyless(gate, upstream, account, path)
    client.lose(headers=closing)
    assert_replayed(client.write(headers=closing))
    for _ in range(5):
        assert_ran(client.write(headers=closing))
    assert client.effects == 6


def test_error_tells_a_model_what_to_do(on, gate):
    # SDKs show only the message. The earlier response is quoted without its compression.
    client, before = on('guarded'), sample(gate, 'repeats_stopped_total{result="held"}')
    headers = [*MEDIA, ('Content-Encoding', 'gzip'), ('Location', '/issues/41')]
    client.upstream.plan(client.path, answer(201, headers, gzip.compress(('{"title": "' + 'é' * 9000 + '"}').encode())))
    first = client.write(headers={'Accept-Encoding': 'gzip'})
    error = client.write(headers={'Accept': 'application/vnd.github+json'})
    for part in 'was not sent', 'status 201: {"title": "éé', 'Idempotency-Key', f'op repeat {first.operation}':
        assert part in error.json()['message']
    assert (error.status, error.one('X-Should-Retry'), error.one('Location')) == (409, 'false', '/issues/41')
    assert b'op repeat' in client.write(headers={'Accept': 'text/plain'}).body
    eventually(lambda: sample(gate, 'repeats_stopped_total{result="held"}') == before + 2)


def test_blocked_retry_is_told_why(on):
    # The first client gets the upstream's error. For the retry that would read as a second failure.
    client = on('undeclared')
    client.upstream.plan(client.path, answer(500, body=b'oops'))
    assert client.write().body == b'oops'
    retry = client.write()
    assert_stopped(retry, 'outcome-unknown')
    assert 'was not sent' in retry.json()['detail'] and '`earlier_response`' in retry.json()['message']
    assert retry.json()['earlier_response'] == {'status': 500, 'body': 'oops'}
    assert client.effects == 1


def test_result_that_was_not_stored_never_counts_as_delivered(on):
    client = on('undeclared')
    client.lose(then=answer(201, body=bytes(16 << 20)))
    for _ in range(2):
        refusal = client.write()
        assert refusal.slug == 'response-not-retained' and 'held until 20' in refusal.json()['detail']
        assert 'Check the upstream' in refusal.json()['message'] and 'Idempotency-Key' in refusal.json()['message']
    assert client.effects == 1
