"""One action per GraphQL mutation: no way of writing a request gets it past the action's rules."""
import gzip
import hashlib
import json
from urllib.parse import quote

import pytest

from harness.client import PROBLEM
from harness.people import Person
from harness.rules import ruled, said
from harness.upstream import drop

INPUT = {'type': 'object', 'required': True, 'unknown_fields': 'keep',
         'fields': {'invoice': {'type': 'string', 'required': True}, 'amount': {'type': 'integer', 'required': True}}}
ACTIONS = {
    'pay': {'route': 'POST /graphql', 'mutation': 'payInvoice', 'fields': {'input': INPUT},
            'summary': 'Pay {/input/amount} for {/input/invoice}', 'client_mode': 'native',
            'approval': {'when': [{'field': '/input/amount', 'over': 100}]}},
    'book': {'route': 'POST /graphql', 'mutation': 'book', 'fields': {'seat': {'type': 'string', 'required': True}},
             'unique': {'by': ['seat'], 'scope': 'global'}, 'response': {'reference': '/data/book/id'},
             'failed_when': [{'at': '/data/book/ok', 'is': False}]},
    'note': {'route': 'POST /open', 'mutation': 'note', 'if_invalid': 'forward'},
}
CALL = 'payInvoice(input: {invoice: "A", amount: 500}) { id }'
PAY = f'mutation {{ {CALL} }}'
BY_VARIABLE = 'mutation Pay($i: PayInput!) { payInvoice(input: $i) { id } }'


@pytest.fixture(scope='module')
def config_of_file(upstream):
    return ruled(upstream, ACTIONS, undeclared='keyed')


@pytest.fixture
def sent(upstream):
    mark = upstream.mark()
    return lambda: upstream.seen(since=mark)


def persisted(text):
    return {'persistedQuery': {'version': 1, 'sha256Hash': hashlib.sha256(text.encode()).hexdigest()}}


@pytest.mark.parametrize('body', [
    {'query': PAY},
    {'query': f'mutation {{ book: {CALL} __typename }}'},
    {'query': f'mutation {{ ...F }} fragment F on Mutation {{ ...G }} fragment G on Mutation {{ {CALL} }}'},
    {'query': f'mutation {{ ... on Mutation @include(if: true) {{ ... {{ {CALL} }} }} }}'},
    {'query': f'\ufeff# book\r\nquery Q {{ me }} mutation M {{ ,,{CALL} }}', 'operationName': 'M'},
    {'query': BY_VARIABLE, 'variables': {'i': {'invoice': 'A', 'amount': 500}, 'input': {'amount': 1}}},
    {'query': 'mutation($n: Int = 500) { payInvoice(input: {invoice: """\n  A\n""", amount: $n}) { id } }'},
    {'query': 'mutation($n: Int = 1) { payInvoice(input: {invoice: "\\u0041", amount: $n}) { id } }',
     'variables': {'n': 500}},
    {'query': PAY, 'extensions': persisted(PAY)},
])
def test_rules_see_the_arguments_however_they_are_written(gate, upstream, sent, token, account, body):
    held = gate.post('/graphql', token, account=account, json=body)
    assert (held.status, held.state, sent()) == (202, 'awaiting_approval', [])
    approver = Person(gate)
    assert approver.see(held.operation)['summary'] == 'Pay 500 for “A”'
    assert approver.approve(held.operation).status == 200
    gate.wait_state(held.operation, 'completed', account=account)
    assert [request.json() for request in sent()] == [body]


def test_a_compressed_mutation_meets_the_rules(gate, sent, token):
    held = gate.post('/graphql', token, body=gzip.compress(json.dumps({'query': PAY}).encode()),
                     headers={'Content-Type': 'application/json', 'Content-Encoding': 'gzip'})
    assert (held.state, sent()) == ('awaiting_approval', [])


@pytest.mark.parametrize('body', [
    {'query': f'mutation {{ other {{ id }} {CALL} }}'},
    {'query': f'mutation {{ a: {CALL} b: {CALL} }}'},
    {'query': f'mutation A {{ other }} mutation B {{ {CALL} }}', 'operationName': 'A'},
    {'query': f'mutation {{ ...F ...F }} fragment F on Mutation {{ {CALL} }}'},
    {'query': f'mutation {{ ...F }} fragment F on Mutation {{ other }} fragment F on Mutation {{ {CALL} }}'},
    {'query': 'mutation { ...F } fragment F on Mutation { ...F }'},
    {'query': 'mutation { ...StoredOnTheServer }'},
    {'query': PAY.replace('payInvoice', 'pay_invoice')},
    {'query': PAY.replace('amount: 500', 'amount: 1, amount: 500')},
    {'query': f'mutation {{ other # \u2028 {CALL}\n }}'},
    {'query': f'mutation {{ other(a: """x\\""") {CALL} b(c: """) }}'},
    {'query': BY_VARIABLE, 'variables': json.dumps({'i': {'invoice': 'A', 'amount': 500}})},
    [{'query': PAY}],
    [{'query': '{ me }'}, {'query': 'mutation { other }'}, {'query': PAY}],
    {'extensions': persisted(PAY)},
    {'query': 'mutation { other }', 'extensions': persisted(PAY)},
    {'query': 'mutation { other }', 'documentId': 'pay'},
])
def test_a_request_that_might_hide_the_mutation_is_rejected(gate, sent, token, body):
    response = gate.post('/graphql', token, json=body)
    assert (response.status, response.json()['type']) == (400, PROBLEM + 'mutation-ambiguous')
    assert sent() == []


SMALL = json.dumps({'query': BY_VARIABLE, 'variables': {'i': {'invoice': 'A', 'amount': 1}}})


@pytest.mark.parametrize('method, target, media, body', [
    ('GET', '/graphql?query=' + quote(PAY), None, None),
    ('PUT', '/graphql', 'application/json', json.dumps({'query': PAY})),
    ('POST', '/GraphQL', 'application/json', json.dumps({'query': PAY})),
    ('POST', '/graphql?query=' + quote(PAY), 'application/json', SMALL),
    ('POST', '/graphql?variables=' + quote('{"i":{"amount":500}}'), 'application/json', SMALL),
    ('POST', '/graphql', 'application/graphql', PAY),
    ('POST', '/graphql', 'application/x-www-form-urlencoded', 'query=' + quote(PAY)),
    ('POST', '/graphql', 'application/json', '{"query": "{ me }", "query": %s}' % json.dumps(PAY)),
    ('POST', '/graphql', 'multipart/form-data; boundary=b',
     '--b\r\nContent-Disposition: form-data; name="operations"\r\n\r\n%s\r\n--b--\r\n' % json.dumps({'query': PAY})),
])
def test_other_transports_are_rejected(gate, sent, token, method, target, media, body):
    response = gate.request(method, target, token=token, headers={'Content-Type': media} if media else (),
                            body=body and body.encode())
    assert (response.status, sent()) == (400, [])


@pytest.mark.parametrize('target, body, action', [
    ('/graphql', {'query': PAY.replace('500', '5')}, 'pay'),
    ('/graphql', {'query': 'mutation { payInvoice: other(note: "payInvoice") { payInvoice } }'}, None),
    ('/graphql', [{'query': 'mutation { a b }'}, {'query': '{ payInvoice }'}], None),
    ('/open', {'query': 'mutation { note(text: "x") }'}, 'note'),
    ('/open', [{'query': 'mutation { note(text: "x") }'}], None),
    ('/open', {'extensions': persisted(PAY)}, None),
])
def test_other_mutations_run_once(gate, sent, token, account, target, body, action):
    first = gate.post(target, token, account=account, json=body)
    assert gate.post(target, token, account=account, json=body).outcome == 'replayed'
    assert (first.status, len(sent())) == (201, 1)
    assert (gate.operation(first.operation, account).get('action') or None) == action


def test_a_query_needs_no_key(gate, sent):
    for _ in range(2):
        assert gate.post('/graphql', json={'query': '{ payInvoice { id } }'}).operation is None
    assert len(sent()) == 2


def test_response_rules_and_business_keys_hold_under_an_alias(gate, upstream, sent, token, account):
    def book(key, alias=''):
        return gate.post('/graphql', token + key, account=account,
                         json={'query': f'mutation {{ t: __typename {alias} book(seat: "{token}") {{ ok id }} }}'})

    upstream.plan('/graphql', said({'data': {'t': 'Mutation', 'x': {'ok': False}}}),
                  said({'data': {'t': 'Mutation', 'y': {'ok': True, 'id': 'b1'}}}))
    assert book('1', 'x:').state == 'failed'
    booked = book('2', 'y:')
    assert gate.operation(booked.operation, account)['reference'] == 'b1'
    assert book('3', 'y:').outcome == 'reused'
    assert book('4').outcome == 'conflict'  # the stored response has another alias
    assert len(sent()) == 2


def test_a_key_belongs_to_the_whole_request(gate, upstream, token, account):
    upstream.plan('/open', drop())
    gate.post('/open', token, account=account, json={'query': 'mutation { note { a } }'})
    assert gate.post('/open', token, account=account, json={'query': 'mutation { note { b } }'}).outcome == 'conflict'


@pytest.mark.parametrize('base_path, state', [('', 'awaiting_approval'), ('/other', 'completed')])
def test_an_action_guards_its_api_under_any_upstream_name(start_gate, upstream, token, base_path, state):
    upstream.always('/graphql', said({}, 201))
    gate = start_gate(config=json.dumps({
        'upstreams': {'default': {'url': upstream.url, 'graphql': ['/graphql']},
                      'second': {'url': upstream.url + base_path}},
        'actions': {'pay': {**ACTIONS['pay'], 'upstream': 'second'}}}))
    assert gate.post('/graphql', token, json={'query': PAY}).state == state
    assert gate.get('/graphql?query=' + quote(PAY), token=token + '2').status == 400


@pytest.mark.parametrize('depth', [40, 300])
def test_a_deeply_nested_mutation_is_told_the_limits(gate, sent, token, depth):
    response = gate.post('/graphql', token, json={'query': PAY.replace('500', '[' * depth + '500' + ']' * depth)})
    assert response.status == 400 and 'levels deep' in response.json()['detail'] and sent() == []


def test_a_final_slash_has_the_same_action(gate, sent, token):
    assert (gate.post('/graphql/', token, json={'query': PAY}).outcome, sent()) == ('awaiting_approval', [])
