"""A response completes an operation, or frees its business key, only on evidence."""
import base64
import gzip
import random
import string
import struct

import pytest

from harness.rules import MEDIA, needed, ruled, said
from harness.speakers import ALL
from harness.upstream import answer, drop

pytestmark = pytest.mark.idempotency_keys

MUTATION = {'query': 'mutation { pay(invoice: "1") { id } }'}
ERROR = {'message': 'no', 'locations': [{'line': 1, 'column': 12}]}
GRPC = 'application/grpc-web+proto'
MESSAGE = b'\0\0\0\0\x02\x08\x01'
REGISTERED = {*range(400, 418), *range(421, 427), 428, 429, 431, 451}
KNOWN_REFUSALS = {418, 419, 420, 440}
UNIQUE = ('/unique/', '/declared/', '/read/', '/shop/')


@pytest.fixture(scope='module')
def config_of_file(upstream):
    def unique(name, **more):
        return {'route': f'POST /{name}/{{n}}', 'unique': {'by': ['n']}, **more}

    return ruled(upstream, {
        'unique': unique('unique'),
        'declared': unique('declared', statuses={'completed': [303], 'failed': [499]}),
        'read': unique('read', failed_when=[{'at': '/error'}]),
        'keyed': {'route': 'POST /keyed/{n}', 'downstream_key': 'X-Key'},
        'orders': {'route': 'POST /shop/{n}/orders', 'fields': {'name': needed()}, 'unique': {'by': ['n']}},
    }, graphql=['/graphql/{n}'], limits={'max_response': '4KiB'})


def word(rng):
    return ''.join(rng.choices(string.ascii_lowercase, k=rng.randint(4, 9)))


def trailers(status):
    lines = f'grpc-message: why\r\nGrpc-Status: {status}\r\n'.encode()
    return struct.pack('>BI', 0x80, len(lines)) + lines


def grpc(body, media=GRPC, status=None):
    return answer(200, [('Content-Type', media), *([] if status is None else [('grpc-status', status)])], body)


def reason(gate, response):
    """Why the outcome is unknown. The gateway relays the upstream's own response, so only the operation says it."""
    return gate.operation(response.operation)['reason']


def check(gate, upstream, path, token, state, **request):
    """The first response, after checking its state, its retry and whether a new key executes."""
    first = gate.post(path, token, **request)
    assert first.state == state, first
    if not (state == 'failed' and path.startswith(UNIQUE)):  # that retry is sent
        assert gate.post(path, token, **request).outcome == ('unknown' if state == 'unknown' else 'replayed')
    assert len(upstream.seen(path)) == 1
    gate.post(path, token + '-new', **request)
    assert len(upstream.seen(path)) == (2 if state == 'failed' else 1)
    return first


@pytest.mark.parametrize('body, state', [
    ({'errors': [ERROR]}, 'failed'),
    ({'errors': [{**ERROR, 'path': ['mutation Pay', 'pya']}], 'extensions': {}}, 'failed'),
    ([{'errors': [ERROR]}, {'errors': [ERROR]}], 'failed'),
    ({'errors': [{'message': 'Something went wrong while executing your query.'}]}, 'unknown'),
    ({'errors': [ERROR, {'message': 'HTTP exception', 'extensions': {'code': 'unexpected', 'path': '$'}}]}, 'unknown'),
    ({'errors': [{**ERROR, 'locations': []}]}, 'unknown'),
    ({'errors': [ERROR], 'data': None}, 'unknown'),
    ({'errors': [ERROR], 'data': {'pay': None, '__typename': 'Mutation'}}, 'unknown'),
    ({'errors': [{**ERROR, 'path': ['pay']}]}, 'unknown'),
    ({'errors': [ERROR, {'extensions': {'code': 'INTERNAL_SERVER_ERROR'}}]}, 'unknown'),
    ({'errors': [{'extensions': {'code': 'DEADLINE_EXCEEDED'}}]}, 'unknown'),
    ([{'errors': [ERROR]}, {'errors': [ERROR], 'data': None}], 'unknown'),
    ({'data': {'pay': {'id': 1}}}, 'completed'),
    ({'data': {'pay': None}, 'errors': []}, 'completed'),
    ({'data': {'pay': {'id': 1, 'receipt': None}}, 'errors': [ERROR]}, 'completed'),
    ([{'errors': [ERROR]}, {'data': {'pay': True}}], 'completed'),
], ids=str)
def test_graphql_response(gate, upstream, number, token, body, state):
    # Shows that the response is relayed, and frees the business key only if execution never began.
    path = f'/unique/{number}'
    upstream.plan(path, said(body))
    first = check(gate, upstream, path, token, state, json=MUTATION)
    assert (first.status, first.json()) == (200, body)


@pytest.mark.parametrize('route, request_body, media, state', [
    ('graphql', {'id': 'stored-document'}, 'application/json', 'failed'),
    ('plain', {'extensions': {'persistedQuery': {'version': 1}}}, 'application/json', 'failed'),
    ('plain', [MUTATION], 'application/json', 'failed'),
    ('plain', {}, 'application/graphql-response+json', 'failed'),
    ('plain', {'query': 'mutation testing', 'rows': [{}]}, 'application/json', 'completed'),
])
def test_only_graphql_errors_count(gate, upstream, number, token, route, request_body, media, state):
    # Shows that a bulk import which lists its rejected rows under `errors` still completes.
    path = f'/{route}/{number}'
    upstream.plan(path, answer(200, [('Content-Type', media), ('Content-Encoding', 'gzip')],
                               gzip.compress(b'{"errors": [{"row": 2, "locations": [{}]}]}')))
    assert gate.post(path, token, json=request_body).state == state


@pytest.mark.parametrize('error', [{'extensions': {'code': 'THROTTLED'}}, {'type': 'RATE_LIMITED'}], ids=str)
def test_throttled_mutation_keeps_its_key(gate, upstream, number, token, error):
    path = f'/graphql/{number}'
    upstream.plan(path, said({'errors': [error]}, works=False))
    first = gate.post(path, token, json=MUTATION)
    assert (first.status, first.json(), first.outcome) == (200, {'errors': [error]}, 'not_sent')
    assert [gate.post(path, token, json=MUTATION).outcome for _ in range(2)] == ['created', 'replayed']
    assert upstream.effects(path) == 1


@pytest.mark.parametrize('rejection', [said({'errors': [ERROR]}, works=False), grpc(b'', status=7)])
def test_rejected_resend_says_nothing_of_the_first_attempt(gate, upstream, number, token, rejection):
    path = f'/keyed/{number}'
    upstream.plan(path, drop())
    upstream.always(path, rejection)
    first = gate.post(path, token, json=MUTATION)
    assert gate.post(path, token, json=MUTATION).state in ('unknown', 'running')
    upstream.wait_seen(path, 2)
    assert gate.wait_state(first.operation, 'unknown', 'failed', 'completed')['state'] == 'unknown'


@pytest.mark.parametrize('speaker', ALL, ids=repr)
@pytest.mark.parametrize('body, state', [
    ({'errors': [ERROR]}, 'failed'), ({'errors': [ERROR], 'data': None}, 'unknown')], ids=['no data', 'null data'])
def test_clients_report_no_success_for_graphql_errors(gate, upstream, number, tmp_path, speaker, body, state):
    path = f'/graphql/{number}'
    upstream.plan(path, said(body))
    result = speaker.ask('send', journal=str(tmp_path / 'state' / 'journal.db'), method='POST', task='t', step='s',
                         url=f'http://127.0.0.1:{gate.port}{path}', json=MUTATION, wait=0)
    assert (result['state'], len(upstream.seen(path))) == (state, 1)


def test_grpc_statuses(gate, upstream, number, token):
    # Shows every status in each place where gRPC-Web can put it.
    for status in [*range(18), 'x']:
        state = 'completed' if status == 0 else 'failed' if status in (3, 5, 7, 12, 16) else 'unknown'
        for place, response in enumerate([
                grpc(b'', status=status), grpc(trailers(status)),
                grpc(base64.b64encode(trailers(status)), 'application/grpc-web-text')]):
            path = f'/unique/{number}-{status}-{place}'
            upstream.plan(path, response)
            assert check(gate, upstream, path, f'{token}-{status}-{place}', state).status == 200


@pytest.mark.parametrize('response, state', [
    (grpc(MESSAGE + trailers(0)), 'completed'),
    (grpc(base64.b64encode(MESSAGE) + base64.b64encode(trailers(0)), 'application/grpc-web-text+proto'), 'completed'),
    (answer(200, [('Content-Type', GRPC), ('Content-Encoding', 'gzip')], gzip.compress(MESSAGE + trailers(0))),
     'completed'),
    (grpc(MESSAGE + trailers(5)), 'unknown'),
    (grpc(MESSAGE), 'unknown'),
    (grpc(MESSAGE + trailers(0)[:-3]), 'unknown'),
    (grpc(struct.pack('>BI', 0, len(trailers(0))) + trailers(0)), 'unknown'),
    (grpc(trailers(13), status=0), 'unknown'),
])
def test_grpc_framing(gate, upstream, number, token, response, state):
    path = f'/unique/{number}'
    upstream.plan(path, response)
    assert check(gate, upstream, path, token, state).status == 200


@pytest.mark.parametrize('status, state', [(0, 'completed'), (13, 'unknown')])
def test_grpc_status_after_a_body_that_is_too_large_to_store(gate, upstream, number, token, status, state):
    path = f'/unique/{number}'
    upstream.plan(path, grpc(struct.pack('>BI', 0, 200_000) + bytes(200_000) + trailers(status)))
    with gate.connect() as connection:
        connection.send_request('POST', path, [('Idempotency-Key', token), ('Connection', 'close')], b'')
        connection.read_all()
    assert (gate.post(path, token, body=b'').state, upstream.effects(path)) == (state, 1)


@pytest.mark.parametrize('location', [
    '{path}/1', '{path}/ord_7/?created=1', '{path}/lamp', '{path}', 'https://shop.test/base{path}/7', '/receipts/42',
    '{upstream}/receipts/0b0e1c52-7f2d-4a7e-9d55-1c7a1f1f3a10#top'])
def test_303_to_the_result_completes(gate, upstream, number, token, location):
    path = f'/shop/{number}/orders'
    upstream.plan(path, answer(303, [('Location', location.format(path=path, upstream=upstream.url))]))
    assert check(gate, upstream, path, token, 'completed', json={'name': 'lamp'}).status == 303


def test_303_to_an_invented_sign_in_page_is_unknown(gate, upstream, number, token):
    rng = random.Random(303)
    shapes = ['/login', '/', '', '{a}', '/{a}', '/{a}/{b}', '/v2/{a}', '{path}/{a}', '/shop/{a}', '{path}?{a}=1',
              'https://{a}.test/{b}/17', '//{a}.test/{b}/17', '/{a}/17?{b}=%2Fshop', '/sso/17', '/{a}.php#/{b}/17']
    for n, shape in enumerate(shapes * 3):
        path = f'/shop/{number}-{n}/orders'
        location = shape.format(a=word(rng), b=word(rng), path=path)
        upstream.plan(path, answer(303, [('Location', location)] if location else [], works=False))
        first = check(gate, upstream, path, f'{token}-{n}', 'unknown', json={'name': 'lamp'})
        assert 'statuses.completed' in reason(gate, first), location


def test_invented_statuses_keep_the_business_key(gate, upstream, number, token):
    # Shows that no unregistered status allows a second effect, also if its body matches failed_when.
    rng = random.Random(499)
    invented = sorted(set(range(400, 600)) - REGISTERED - KNOWN_REFUSALS - {501, 505, 506, 510, 511})
    for status in {499, 507, 508, *rng.sample(invented, 40)}:
        path = f'/{rng.choice(["unique", "read"])}/{number}-{status}'
        upstream.plan(path, said({'error': word(rng)}, status))
        first = check(gate, upstream, path, f'{token}-{status}', 'unknown')
        assert first.status == status


def test_refusals_free_the_business_key(gate, upstream, number, token):
    for status in sorted(REGISTERED - {401, 408, 421, 425, 429} | KNOWN_REFUSALS):
        path = f'/unique/{number}-{status}'
        upstream.plan(path, answer(status, works=False))
        assert check(gate, upstream, path, f'{token}-{status}', 'failed').status == status


@pytest.mark.parametrize('status, state, setting', [(303, 'completed', 'completed'), (499, 'failed', 'failed')])
def test_the_named_setting_lifts_the_doubt(gate, upstream, number, token, status, state, setting):
    for name in ('unique', 'declared'):
        upstream.plan(f'/{name}/{number}', answer(status))
    assert f'statuses.{setting}' in reason(gate, gate.post(f'/unique/{number}', token + '-doubted'))
    assert check(gate, upstream, f'/declared/{number}', token, state).status == status


def test_dispatcher_retries_an_inconclusive_status_after_a_probe(start_gate, upstream, path, token):
    # Shows that a 499 that had no effect needs no operator.
    probe = {'get': path + '/{token}', 'found': {'status': 200}, 'absent': {'status': 404}, 'settle': '100ms',
             'every': '100ms'}
    gate = start_gate(upstream, ruled(upstream, {'a': {'route': f'POST {path}', 'dispatch': 'outbox', 'probe': probe}}))
    upstream.always(f'{path}/{token}', answer(404, body=b'', works=False))
    upstream.plan(path, answer(499, works=False))
    gate.wait_state(gate.post(path, token).operation, 'completed')
    assert (len(upstream.seen(path)), upstream.effects(path)) == (2, 1)


def test_sdk_receives_the_inconclusive_status(gate, upstream, number, token):
    upstream.plan(f'/unique/{number}', answer(499, MEDIA, b'{}'))
    response = gate.post(f'/unique/{number}', token, headers={'User-Agent': 'OpenAI/JS 6.49.0'})
    assert (response.status, response.state, response.body) == (499, 'unknown', b'{}')


@pytest.mark.parametrize('status, advice', [(499, 'human'), (507, 'human'), (419, 'new_key'), (422, 'new_key')])
def test_inconclusive_status_never_advises_a_new_key(gate, upstream, path, token, tmp_path, status, advice):
    # Shows that the gateway and each client give the same advice. Only the gateway can hold an unknown write.
    state = 'unknown' if advice == 'human' else 'failed'
    upstream.always(path, answer(status))
    first = gate.post(path, token)
    assert (first.state, gate.operation(first.operation)['retry']['advice']) == (state, advice)
    for speaker in ALL:
        for origin, expected in (upstream.url, 'failed'), (f'http://127.0.0.1:{gate.port}', state):
            result = speaker.ask('send', journal=str(tmp_path / repr(speaker) / 'journal.db'), method='POST',
                                 task='t', step=repr(speaker), url=origin + path, json={}, wait=0)
            advices = {'human', 'query'} if expected == 'unknown' else {advice}
            assert result['state'] == expected and result['retry']['advice'] in advices, (speaker, origin)


def test_zero_inside_an_invented_object_is_no_success(start_gate, upstream, token):
    rng = random.Random(0)
    states = {**{word(rng): 'unknown' for _ in range(20)}, 'problem': 'unknown', 'base_resp': 'completed'}
    gate = start_gate(upstream, ruled(upstream, {
        name: {'route': f'POST /zero/{name}', 'failed_when': [{'at': f'/{name}/code'}]} for name in states}))
    for name, state in states.items():
        upstream.plan(f'/zero/{name}', said({name: {'code': 0}}))
        assert gate.post(f'/zero/{name}', f'{token}-{name}').state == state, name
