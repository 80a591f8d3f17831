"""Form bodies under `fields` and each rule, with effects counted at the upstream."""
import json
import uuid
from urllib.parse import parse_qs

import pytest

from harness.people import Person
from harness.rules import money, needed, ruled, said, text
from harness.upstream import drop

FORM = 'application/x-www-form-urlencoded'
FIELDS = {
    'count': {'type': 'integer'}, 'rate': {'type': 'decimal', 'nullable': True}, 'live': {'type': 'boolean'},
    'order_id': text(), 'pin': text(secret=True), 'tags': {'type': 'array', 'items': text()},
    'metadata': {'type': 'object', 'fields': {'invoice': text()}},
    'items': {'type': 'array', 'items': {'type': 'object', 'fields': {'sku': text(), 'n': {'type': 'integer'}}}},
}
KEY_IN_BODY = {'token': {'from': 'body', 'pointer': '/key'}}
ACTIONS = {
    'shown': {'fields': FIELDS, 'unknown_fields': 'keep', 'approval': {'when': 'always'}},
    'orders': {'fields': FIELDS, 'unknown_fields': 'keep',
               'approval': {'when': [{'field': 'live', 'is': True}, {'field': 'count', 'over': 10}]}},
    'once': {'fields': FIELDS, 'unique': {'by': ['/metadata/invoice']}},
    'payments': {'fields': money(), 'opens_budget': {'id': 'response/id', 'amount': 'amount'}},
    'refunds': {'fields': {'payment': needed(), **money()}, 'budget': {'of': 'payment', 'amount': 'amount'}},
    'locked': {'fields': {'site': needed(), 'version': {'type': 'integer'}},
               'lock': {'on': ['site'], 'version': 'version'}},
    'probed': {'fields': {'name': needed()},
               'probe': {'get': '/find?name={name}', 'found': {'status': 200}, 'absent': {'status': 404},
                         'settle': '50ms'}},
    'bare': KEY_IN_BODY,
    'added': {'fields': {'name': text()}, 'downstream_key': {'field': 'key'}},
    'shared': {'fields': {'name': text()}, 'downstream_key': {'field': 'key'}, **KEY_IN_BODY},
}


@pytest.fixture(scope='module')
def config_of_file(upstream):
    return ruled(upstream, {f'{name}.create': {'route': f'POST /{name}', **rules} for name, rules in ACTIONS.items()})


@pytest.fixture
def sent(upstream):
    mark = upstream.mark()
    return lambda path=None: [seen.body.decode() for seen in upstream.seen(path, since=mark)]


@pytest.fixture
def send(gate):
    def post(path, body, key=None, media=FORM):
        return gate.post(path, key or uuid.uuid4().hex, body=body.encode(), headers={'Content-Type': media})
    return post


@pytest.mark.parametrize('body, payload', [
    ('', {}),
    ('count=3&rate=1.50&live=0&order_id=007&pin=1', {'count': 3, 'rate': 1.5, 'live': False, 'order_id': '007',
                                                     'pin': '••••'}),
    ('metadata%5Binvoice%5D=caf%C3%A9+1&live=True', {'metadata': {'invoice': 'café 1'}, 'live': True}),
    ('tags=b&tags=a', {'tags': ['b', 'a']}), ('tags[]=b&tags[]=a', {'tags': ['b', 'a']}), ('tags=a', {'tags': ['a']}),
    ('&'.join(sorted(f'tags[{n}]={n}' for n in range(12))), {'tags': [str(n) for n in range(12)]}),
    ('items[0][sku]=a&items[1][sku]=b&items[0][n]=2', {'items': [{'sku': 'a', 'n': 2}, {'sku': 'b'}]}),
    ('items[][sku]=a&items[][n]=2&items[][sku]=b', {'items': [{'sku': 'a', 'n': 2}, {'sku': 'b'}]}),
    ('tags=&metadata=&rate=', {'tags': [], 'metadata': {}, 'rate': None}),
    ('other[0]=1&more[7]=2', {'other': ['1'], 'more': {'7': '2'}}),
])
def test_approvers_see_the_payload_and_the_upstream_gets_the_bytes(gate, send, sent, body, payload):
    id = send('/shown', body).operation
    assert Person(gate).see(id)['command'] == payload and not sent()
    assert Person(gate).approve(id).status == 200
    gate.wait_state(id, 'completed')
    assert sent() == [body]


@pytest.mark.parametrize('status, body', [
    *((400, body) for body in [
        'count=1&count=99', 'count=1&%63ount=99', 'count=1&count[]=99', 'metadata[invoice]=1&metadata=',
        'tags[]=a&tags[0]=b', 'tags[1]=a', 'tags[00]=a', 'tags[99999999999999999999]=a', 'a=1&[count]=99', 'count]=99',
        'metadata[invoice=1', 'metadata[invoice]x=1', 'metadata.invoice=1', 'order.id=1', 'order+id=1', 'COUNT=99',
        'a=1& count=99', 'count%00=99', 'a=1;count=99', 'order_id=a]=b', '_method=DELETE', 'a=%FF', 'a=%1',
        'a' + '[a]' * 40 + '=1', '&' * 1000 + 'live=false']),
    *((422, body) for body in ['count=9000e-3', 'count=010', 'count=', 'count[]=99', 'live=yes', 'live=False',
                               'metadata[other]=1']),
    (415, '{"count": 99, "a": "&count=1&b="}'),
], ids=lambda value: str(value)[:30])
def test_an_ambiguous_or_invalid_form_is_not_sent(send, sent, status, body):
    response = send('/orders', body)
    assert response.status == status and b'quotes' not in response.body
    assert not sent()


def test_other_charsets_are_accepted_only_for_ascii(send, sent):
    assert send('/orders', 'a=1&count=1&live=0', media=FORM + '; charset=utf-7').status == 415
    assert send('/orders', 'a=%C3%A9', media=FORM + '; charset=ISO-8859-1').status == 400
    assert send('/orders', 'a=1&count=1&live=0', media=FORM + '; charset=ISO-8859-1').status == 201
    assert sent() == ['a=1&count=1&live=0']


def test_a_retry_may_use_another_notation(send, sent, token):
    first = send('/orders', 'live=0&count=1&tags[]=a&tags[]=b', token)
    assert send('/orders', 'tags%5B0%5D=a&tags%5B1%5D=b&live=0&count=1', token).body == first.body
    assert send('/orders', 'live=0&count=1&tags[]=b&tags[]=a', token).status == 422
    assert len(sent()) == 1


def test_approval_conditions(send, sent):
    bodies = 'count=11&live=0', 'count=10&live=1', 'count=10&live=0'
    assert [send('/orders', body).status for body in bodies] == [202, 202, 201]
    assert sent() == ['count=10&live=0']


def test_a_business_key_covers_forms_and_json(send, sent):
    first = send('/once', 'metadata[invoice]=in_1')
    assert send('/once', 'metadata%5Binvoice%5D=in%5F1').body == first.body
    send('/once', '{"metadata": {"invoice": "in_1"}}', media='application/json')
    assert len(sent()) == 1


def test_an_empty_string_is_not_a_business_key(send, sent):
    assert send('/once', 'metadata[invoice]=').slug == 'business-key-missing'
    assert send('/once', '{"metadata": {"invoice": ""}}', media='application/json').slug == 'business-key-missing'
    assert not sent()


def test_budget(upstream, send, sent):
    upstream.plan('/payments', said({'id': 'pi_1'}))
    send('/payments', 'amount=1000&currency=usd')
    refunds = [send('/refunds', f'payment=pi_1&amount={amount}&currency=usd') for amount in (600, 401, 400)]
    assert refunds[1].json()['type'].endswith(':budget-exceeded')
    assert [parse_qs(body)['amount'] for body in sent('/refunds')] == [['600'], ['400']]


def test_lock_and_version(upstream, send, sent):
    assert send('/locked', 'site=web&version=0').status == 201
    assert send('/locked', 'site=web&version=0').json()['type'].endswith(':version-mismatch')
    upstream.plan('/locked', drop())
    send('/locked', 'site=web&version=1')
    assert send('/locked', 'site=WEB').json()['type'].endswith(':lock-held')
    assert len(sent()) == 2


def test_probe(gate, upstream, send, sent):
    upstream.plan('/probed', drop())
    upstream.always('/find', said({'name': 'a b'}, works=False))
    gate.wait_state(send('/probed', 'name=a+b').operation, 'completed')
    assert upstream.last('/find').target == '/find?name=a%20b' and len(sent('/probed')) == 1


def test_a_key_in_the_body_needs_no_fields(send, sent, token):
    assert send('/bare', f'key={token}&a[b]=1').body == send('/bare', f'a[b]=1&key={token}').body
    assert len(sent()) == 1


@pytest.mark.parametrize('path, body, media', [
    ('/added', 'name=a', FORM), ('/shared', 'name=a&%6Bey=form-1', FORM),
    ('/shared', '{"name": "a",\n "key": "json-1"}', 'application/json'),
])
def test_a_resend_carries_the_same_upstream_key(gate, upstream, send, sent, token, path, body, media):
    upstream.plan(path, drop())
    assert [send(path, body, token, media).status for _ in range(2)] == [504, 201]
    first, second = sent()
    fields = {name: value for name, (value,) in parse_qs(first).items()} if media == FORM else json.loads(first)
    assert first == second and len(fields.pop('key')) == 32 and fields == {'name': 'a'}


def test_accounts_never_share_an_upstream_key(gate, sent, token):
    for account in ('Bearer one', 'Bearer two'):
        gate.post('/shared', json={'key': token}, account=account)
    assert len(set(sent())) == 2


def test_a_caller_cannot_choose_the_upstream_key(send, sent):
    assert [send('/added', body).status for body in ('key=mine', 'KEY=mine')] == [422, 400]
    assert not sent()
