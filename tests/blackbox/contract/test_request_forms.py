"""The key and the fingerprint of a version 2 write, for each form that an HTTP request can take."""
import gzip
import json
import random
import uuid

import pytest

from harness.upstream import answer, drop

MONEY = {'ref': {'type': 'string'}, 'amount': {'type': 'money', 'currency': 'EUR', 'unit': 'major'},
         'at': {'type': 'string', 'server_assigned': True}, 'memo': {'type': 'string'}}
ACTIONS = {
    'pay': {'route': 'POST /pay/{case}', 'unique': {'by': ['ref']}, 'may_differ': ['memo', '/items/*/at', 'scan']},
    'typed': {'route': 'POST /typed/{case}', 'unique': {'by': ['ref']}, 'fields': MONEY, 'may_differ': ['memo']},
    'soap': {'route': 'POST /soap/{case}', 'unique': {'by': ['header:X-Message']}},
    'keyed': {'route': 'POST /keyed/{case}'},
    'resent': {'route': 'POST /resent/{case}', 'unique': {'by': ['ref']},
               'downstream_key': {'field': 'request_id', 'for': '1h'}},
}
LONG = 10 ** 100 + 1


@pytest.fixture(scope='module')
def config_of_file(upstream):
    return json.dumps({'version': 2, 'upstreams': {'default': {'url': upstream.url}}, 'actions': ACTIONS})


@pytest.fixture(scope='module')
def key(gates_of_file):
    return {'Counterfoil-Key': gates_of_file().key('shop', 'bot')['key']}


def raw(body, media_type='application/json', query='', **headers):
    headers = {name.replace('_', '-'): value for name, value in headers.items()}
    return query, {'Content-Type': media_type, **headers}, body.encode() if isinstance(body, str) else body


def document(**fields):
    return raw(json.dumps({'ref': 1, **fields}))


def form(body, query=''):
    return raw(body, 'application/x-www-form-urlencoded', query)


def multipart(**parts):
    """A part whose value is bytes is a file."""
    boundary = uuid.uuid4().hex
    body = ''.join(f'--{boundary}\r\nContent-Disposition: form-data; name="{name}"'
                   + '; filename="f"' * isinstance(value, bytes) + f'\r\n\r\n{value}\r\n'
                   for name, value in parts.items())
    return raw(f'{body}--{boundary}--\r\n', f'multipart/form-data; boundary={boundary}')


def mutation(text, **variables):
    return raw(json.dumps({'query': 'mutation' + text, 'variables': variables}))


def rpc(number, method='pay', **params):
    return raw(json.dumps({'jsonrpc': '2.0', 'id': number, 'method': method, 'params': {'ref': 1, **params}}))


def items(at=0, last=0):
    return [{'n': n, 'at': at} for n in [*range(100), last]]


# The second request is sent, is replayed, or is refused with the name of what differs.
PAIRS = {
    'spelling': (raw('{"ref": 1, "a": 49.0, "b": "\\u0061"}'), raw('{"b":"a","a":49,"ref":"1"}'), 'replayed'),
    'gzip': (document(), raw(gzip.compress(b'{"ref":1}'), Content_Encoding='gzip'), 'replayed'),
    'charset': (document(), raw('{"ref":1}', 'application/json; charset=UTF-8'), 'replayed'),
    'media type': (document(), raw('{"ref":1}', 'application/merge-patch+json'), 'header Content-Type'),
    'long number': (document(ref=LONG), document(ref=str(LONG)), 'replayed'),
    'round number': (document(ref=LONG - 1), document(ref=str(LONG - 1)), 'replayed'),
    'next number': (document(ref=LONG), document(ref=LONG + 1), 'sent'),
    'type': (document(a=1), document(a='1'), 'a'),
    'null': (document(), document(a=None), 'a'),
    'list or object': (document(a=[1]), document(a={'0': 1}), '/a/0'),
    'longer name': (document(memos=1), document(memos=2), 'memos'),
    'overlong name': (document(a={'x' * 300: 1}), document(a={'x' * 300: 2}), 'a'),
    'subtree': (document(memo={'a': [1]}), document(memo='b'), 'replayed'),
    'many, may differ': (document(items=items(), memo=1), document(items=items(at=1), memo=2), 'replayed'),
    'many, last': (document(items=items()), document(items=items(last=1)), 'the rest of the body'),
    'one item': (document(lines=[{'n': 1}] * 2), document(lines=[{'n': 1}, {'n': 2}]), '/lines/1/n'),
    'every item': (document(lines=[{'n': 1}] * 12), document(lines=[{'n': 2}] * 12), '/lines/*/n'),
    'many, every item': (document(lines=items()), document(lines=items(at=1)), '/lines/*/at, the rest of the body'),
    'key beside tracing headers': (raw('{"ref":1}', X_Datadog_Api_Key='a', X_Datadog_Tags='a'),
                                   raw('{"ref":1}', X_Datadog_Api_Key='b', X_Datadog_Tags='b'),
                                   'header X-Datadog-Api-Key'),
    'many, shallow': (document(items=items(), z=1), document(items=items(), z=2), 'z'),
    'form': (form('ref=1&a=x+y&items[0][at]=1'), form('a=x%20y&items%5B0%5D%5Bat%5D=2&ref=1'), 'replayed'),
    'form list': (form('ref=1&a=1&a=2'), form('ref=1&a=2&a=1'), 'a'),
    'JSON as a form': (form('{"ref": 1, "memo": "5% off"}'), form('{"ref": 1}'), 'replayed'),
    'query': (form('', '?ref=1&a=1&memo=1'), form('', '?memo=2&a=1&ref=1'), 'replayed'),
    'multipart': (multipart(ref='a&b', f=b'1', scan=b'1'), multipart(scan=b'2', f=b'1', ref='a&b'), 'replayed'),
    'multipart key': (multipart(ref='a+b'), multipart(ref='a b'), 'sent'),
    'multipart file': (multipart(ref=1, f=b'1'), multipart(ref=1, f=b'2'), 'f'),
    'mutation': (mutation('{pay(ref: 1, memo: "a") {id}}'),
                 mutation('($r: ID) { pay(memo: "b", ref: $r) { id } }', r=1), 'replayed'),
    'mutation argument': (mutation('{pay(ref: 1, a: 1) {id}}'), mutation('{pay(ref: 1, a: 2) {id}}'), 'a'),
    'mutation selection': (mutation('{pay(ref: 1) {id}}'), mutation('{pay(ref: 1) {url}}'), 'query'),
    'mutation name': (mutation('{pay(ref: 1) {id}}'), mutation('{refund(ref: 1) {id}}'), 'sent'),
    'rpc': (rpc(1, memo=1), rpc(2, memo=2), 'replayed'),
    'rpc parameter': (rpc(1, id=1), rpc(1, id=2), 'id'),
    'rpc method': (rpc(1), rpc(1, 'refund'), 'sent'),
    'client token header': (raw('{"ref":1}', x_amzn_client_token='a'), raw('{"ref":1}', x_amzn_client_token='b'),
                            'replayed'),
    'client token outside AWS': (document(clientToken='a'), document(clientToken='b'), 'clientToken'),
    'typed: spelling': (document(ref='1', amount=49, at='1'), document(ref='1', amount='49.00', at='2', memo='a'),
                        'replayed'),
    'typed: amount': (document(ref='1', amount=49), document(ref='1', amount=490), 'amount'),
    'soap: same': (raw('<a/>', 'text/xml', X_Message='1'), raw('<a/>', 'text/xml', x_message='1'), 'replayed'),
    'soap: key': (raw('<a/>', 'text/xml', X_Message='1'), raw('<a/>', 'text/xml', X_Message='2'), 'sent'),
    'soap: body': (raw('<a/>', 'text/xml', X_Message='1'), raw('<b/>', 'text/xml', X_Message='1'),
                   'the rest of the body'),
}


@pytest.fixture
def second_of(gate, key, upstream):
    def send(first, second, action='pay'):
        path, before = f'/{action}/{uuid.uuid4().int % 10 ** 12}', len(upstream.seen())
        upstream.plan(path, answer(body=b'{"data": {"pay": {"id": 1}}}'))
        one, other = (gate.post(path + query, headers={**key, **headers}, body=body)
                      for query, headers, body in (first, second))
        assert one.outcome == 'created', one.body
        if len(upstream.seen()) == before + 2:
            return 'sent'
        if other.status == 422:
            return json.loads(other.body)['detail'].partition('differs in ')[2].partition(' from the write')[0]
        assert other.body == one.body
        return other.outcome
    return send


@pytest.mark.every_case
@pytest.mark.parametrize('name', PAIRS)
def test_second_request(second_of, name):
    """Spelling makes no difference, and everything else does."""
    first, second, expected = PAIRS[name]
    assert second_of(first, second, name.rpartition(':')[0] or 'pay') == expected


def test_no_changed_field_is_replayed(second_of):
    """On either side of the limit of named fields, order never counts and a value always does."""
    generator = random.Random(2)
    for count in (1, 62, 63, 64, 65, 200) * 3:
        fields = [(f'f{n}', generator.choice([n, [n], {'a': {'b': n}}])) for n in range(count)]
        first = document(**dict(fields))
        generator.shuffle(fields)
        assert second_of(first, document(memo=1, **dict(fields))) == 'replayed'
        for changed in (fields[1:], [*fields, (fields[0][0], -1)], [*fields, ('extra', [])]):
            assert second_of(first, document(**dict(changed))) not in ('sent', 'replayed')


def test_field_names_are_not_stored_in_plaintext(gate, second_of):
    """A name can be a customer's data."""
    request = document(shares={'jo@customer.example': 1})
    assert second_of(request, request) == 'replayed'
    assert not [file for file in gate.data.iterdir() if file.is_file() and b'jo@customer' in file.read_bytes()]


def test_one_idempotency_key_on_two_actions(gate, key, upstream):
    """Each action keeps its own write, and still rejects the key for another one."""
    def post(action, ref):
        return gate.post(f'/{action}/shared', 'order-41', headers=key, json={'ref': ref})
    first = [post('keyed', 1).body, post('pay', 1).body]
    assert [post('keyed', 1).body, post('pay', 1).body] == first
    assert [post('keyed', 2).status, post('pay', 2).status] == [422, 422]
    assert [len(upstream.seen(f'/{action}/shared')) for action in ('keyed', 'pay')] == [1, 1]


@pytest.mark.every_case
@pytest.mark.parametrize('action', ['keyed', 'pay'])
def test_status_api_checks_the_credential(gate, key, action):
    """A live token does not read a test token's result by its idempotency key."""
    gate.post(f'/{action}/status', action, account='Bearer test', headers=key, json={'ref': 1})
    for token, is_shown in ('Bearer test', True), ('Bearer live', False), (None, False):
        status = gate.get(f'/.counterfoil/operations?token={action}', account=token, headers=key)
        assert (b'"completed"' in status.body) == is_shown


def test_renewed_token_sends_a_keyed_write_after_401(gate, key, upstream):
    """The rejected token does not keep the idempotency key."""
    upstream.plan('/keyed/renewed', answer(401, works=False))
    statuses = [gate.post('/keyed/renewed', 'renewed', account=f'Bearer {token}', headers=key).status
                for token in ('old', 'new', 'new', 'old')]
    assert (statuses, len(upstream.seen('/keyed/renewed'))) == ([401, 201, 201, 403], 2)


@pytest.mark.every_case
@pytest.mark.parametrize('body, member', [
    (r'{"id": "\u00e9", "\u006asonrpc": "2.0", "\u006Dethod": "pay", "params": {}}', 'error'),
    (r'{"query": "m\u0075tation { pay }"}', 'errors')])
def test_escaped_request_is_refused_in_its_protocol(gate, key, upstream, body, member):
    plain, escaped = (gate.post('/pay/escaped', headers=key | raw(text)[1], body=text.encode())
                      for text in (json.dumps(json.loads(body)), body))
    assert (escaped.status, upstream.seen('/pay/escaped')) == (422, [])
    assert member in plain.json() and escaped.json().keys() == plain.json().keys()


@pytest.mark.every_case
@pytest.mark.parametrize('write', [document(a=2), form('ref=1&a=2'), form('a=2', '?ref=1')],
                         ids=['JSON', 'form', 'query'])
def test_upstream_idempotency_key_in_the_body_needs_no_fields(gate, key, upstream, token, write):
    path, (query, headers, body) = f'/resent/{token}', write
    upstream.plan(path, drop())
    statuses = [gate.post(path + query, headers=key | headers, body=body).status for _ in range(3)]
    lost, resent = upstream.seen(path)
    assert statuses[1:] == [201, 201] and lost.body == resent.body and b'request_id' in lost.body
    assert gate.post(path, headers=key, json={'ref': 2}).status == 201 and len(upstream.seen(path)) == 3


def test_advice_fits_an_unchanged_client(gate, key):
    """Such a client cannot add an idempotency key, and a file cannot be part of `by`."""
    assert 'give the action `unique`' in gate.post('/keyed/advice', headers=key, json={}).json()['detail']
    for _, headers, body in multipart(ref=1, f=b'1'), multipart(ref=1, f=b'2'):
        response = gate.post('/pay/advice', headers={**key, **headers}, body=body)
    assert 'not a file' in response.json()['detail']
