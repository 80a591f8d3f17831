"""A rule, written the way people commonly write it, either works or is rejected with the fix."""
import json
from dataclasses import dataclass, field

import pytest

from harness.gate import command
from harness.upstream import answer

FORM = {'Content-Type': 'application/x-www-form-urlencoded'}
HELD = {'outcome': 'awaiting_approval'}
SENT = {'outcome': 'created'}
REPLAYED = {'outcome': 'replayed'}
INVALID = {'status': 422}
FAILED = {'state': 'failed'}
COMPLETED = {'state': 'completed'}
BACKTRACKS = 'a' * 64 + '!'


@dataclass
class Step:
    body: object
    expected: dict
    reply: object = None
    key: str = ''
    headers: dict = field(default_factory=dict)
    account: object = 'Bearer a'
    suffix: str = ''


def ok(body):
    return answer(200, [('Content-Type', 'application/json')], json.dumps(body).encode())


def approval(kind, test):
    return f'fields: {{v: {{type: {kind}}}}}, approval: {{when: [{{field: v, {test}}}]}}'


def holds(kind, test, held, sent):
    return approval(kind, test), [*(Step({'v': value}, HELD) for value in held), Step({'v': sent}, SENT)], 1


def validates(pattern, valid, invalid):
    return (f"fields: {{v: {{type: string, pattern: '{pattern}'}}}}",
            [Step({'v': valid}, SENT), Step({'v': invalid}, INVALID)], 1)


def fails(test, failures, success):
    steps = [*(Step({}, FAILED, ok({'ok': value})) for value in failures), Step({}, COMPLETED, ok({'ok': success}))]
    return f'failed_when: [{{at: /ok, {test}}}]', steps, len(steps)


# name: (rules of the action at /name, requests, requests that reach the upstream)
CASES = {
    'matches-digit': holds('string', r"matches: '^prod-\d+$'", ['prod-12'], 'prod-dd'),
    'matches-word-in-brackets': holds('string', r"matches: '^[\w-]+$'", ['db-1'], 'db 1'),
    'matches-path': holds('string', "matches: '/admin/'", ['/v1/admin/users'], 'admin'),
    'matches-work-limit': holds('string', "matches: '^(a+)+$'", [BACKTRACKS], 'b'),
    'pattern-digit': validates(r'^INV-\d+$', 'INV-12', 'INV-dd'),
    'pattern-characters': validates('^.{1,1000}$', 'é' * 1000, 'e' * 1001),
    'pattern-work-limit': validates('^(?!(a+)+$)', 'b', BACKTRACKS),
    'is-capital': holds('boolean', 'is: False', [False], True),
    'is-yes': holds('boolean', 'is: yes', [True], False),
    'is-null': holds('string, nullable: true', 'is: NULL', [None, 'NULL'], 'x'),
    'is-untyped': holds('any', 'is: TRUE', [True, 'TRUE'], False),
    'is-norway': holds('string, enum: [NO, SE]', 'in: [NO]', ['NO'], 'SE'),
    'default-capital': (approval('boolean, default: True', 'is: true'), [Step({}, HELD)], 0),
    'failed-when-capital': fails('is: False', [False, 'False'], True),
    'failed-when-no': fails('in: [no, Null]', [False, 'no', None], True),
    'failed-when-quoted': fails('is: "False"', ['False'], None),
    'jobs:cancel': ('approval: {when: always}', [Step({}, HELD), Step({}, SENT, suffix='led')], 1),
    '$batch': ('approval: {when: always}', [Step({}, HELD)], 0),
    'errors-empty-list': (
        'fields: {invoice: {type: string}}, unique: {by: [invoice]}, failed_when: [{at: /errors}]',
        [Step({'invoice': 'A1'}, COMPLETED, ok({'errors': []})),
         Step({'invoice': 'A1'}, {'outcome': 'reused'}),
         Step({'invoice': 'A2'}, FAILED, ok({'errors': ['declined']}))], 2),
    'unique-empty': (
        'fields: {title: {type: string}, event: {type: string}}, unique: {by: [event]}',
        [Step({'title': 'Door jams', 'event': ''}, {'slug': 'business-key-missing'})], 0),
    'form-payment': (
        'fields: {amount: {type: money, currency: currency, unit: minor}, currency: {type: string}}, '
        'approval: {when: [{field: amount, over: 100000}]}',
        [Step(b'amount=500&currency=eur', SENT, headers=FORM),
         Step(b'amount=250000&currency=eur', HELD, headers=FORM)], 1),
    'pattern-many-texts': (
        "fields: {v: {type: array, items: {type: string, pattern: '^.{1,1000}$'}}}",
        [Step({'v': ['a' * 1000] * 900}, SENT)], 1),
    'length-characters': (
        'fields: {v: {type: string, min_length: 2, max_length: 3}}',
        [Step({'v': 'ÅÖ😀'}, SENT), Step({'v': '😀'}, INVALID), Step({'v': 'abcd'}, INVALID)], 1),
    'money-four-places': (
        'fields: {v: {type: money, currency: EUR, unit: major}}',
        [Step({'v': '19.9900'}, SENT, key='padded'), Step({'v': '19.99'}, REPLAYED, key='padded'),
         Step({'v': '19.9910'}, INVALID), Step({'v': '19.990'}, INVALID),
         Step(b'v=19.9900', SENT, headers=FORM), Step(b'v=19.990', INVALID, headers=FORM)], 2),
    'token-number': (
        'token: {from: body, pointer: /id}',
        [Step({'id': 700123}, SENT), Step({'id': 700123}, REPLAYED), Step({'id': True}, {'status': 400}),
         Step({'id': 10 ** 25}, SENT), Step({'id': 10 ** 25 + 1}, SENT)], 3),
    'token-integer-field': (
        'token: {from: body, pointer: /id}, fields: {id: {type: integer}}',
        [Step({'id': 7}, SENT), Step({'id': 7.0}, REPLAYED), Step(b'id=8', SENT, headers=FORM)], 2),
    'rate-limit-403': (
        None,
        [Step({}, {'status': 403}, answer(403, [('Retry-After', '0')]), key='limited'),
         Step({}, COMPLETED, key='limited'),
         Step({}, FAILED, answer(403), key='forbidden'),
         Step({}, {'status': 403, 'outcome': 'replayed'}, key='forbidden')], 3),
    'api-key-callers': (
        None,
        [Step({}, SENT, key='order-1', account=None, headers={'X-Api-Key': 'key-a'}),
         Step({}, {'slug': 'credential-changed'}, key='order-1', account=None, headers={'X-Api-Key': 'key-b'})], 1),
}


@pytest.fixture(scope='module')
def config_of_file(upstream):
    actions = ''.join(f'  action{index}: {{route: "POST /{name}", {rules}}}\n'
                      for index, (name, (rules, _, _)) in enumerate(CASES.items()) if rules)
    return (f'version: 2\nundeclared: keyed\nclient_mode: auto\naccounts: {{from: credential}}\n'
            f'upstreams: {{default: {{url: "{upstream.url}"}}}}\nactions:\n{actions}')


@pytest.mark.parametrize('name', CASES)
def test_rule_does_what_it_says(gate, upstream, token, name):
    _, steps, sent = CASES[name]
    for index, step in enumerate(steps):
        if step.reply:
            upstream.plan(f'/{name}', step.reply)
        payload = {'body' if isinstance(step.body, bytes) else 'json': step.body}
        response = gate.post(f'/{name}{step.suffix}', step.key or f'{token}-{index}', account=step.account,
                             headers=step.headers, **payload)
        assert {part: getattr(response, part) for part in step.expected} == step.expected, (index, response)
    assert sum(len(upstream.seen(path)) for path in {f'/{name}{step.suffix}' for step in steps}) == sent


def test_anonymous_caller_cannot_list_an_api_key_callers_operations(gate, path, token):
    assert gate.post(path, token, headers={'X-Api-Key': 'key-a'}).status == 201
    assert token.encode() not in gate.get('/.counterfoil/operations').body


@pytest.mark.parametrize('text, fix', [
    ("actions: {a: {route: 'POST /payments/:id/refunds'}}", '/{'), ('tokens: {retention: 6M}', 'months'),
    ('log:\n  level:\u00a0info', 'no-break spaces')])
def test_rule_that_cannot_work_is_rejected_with_the_fix(tmp_path, text, fix):
    # tests/unit/config/check/test_fixes.c has the full table.
    file = tmp_path / 'gate.yaml'
    file.write_text(f'version: 2\nupstreams:\n  default: {{url: "http://127.0.0.1:9"}}\n{text}\n')
    result = command('config', 'check', '--json', file)
    [error] = json.loads(result.stdout)['errors']
    assert result.returncode == 2
    assert fix in error['mend'], error


def drill(tmp_path, upstream, path, members):
    file = tmp_path / 'drill.yaml'
    file.write_text(f'target: ${{TARGET}}\nwrite: {{path: {path}, body: {{subject: "${{marker}}", {members}}}}}\n'
                    "id: /id\neffects: {command: 'N=0; echo ${N}'}\nsettle: 100ms\n")
    return command('drill', file, '--case', 'replay', env={'TARGET': upstream.url})


def test_drill_reads_booleans_and_variables(tmp_path, upstream, path):
    result = drill(tmp_path, upstream, path, 'a: True, b: FALSE, c: NULL, d: "True", e: NO, f: "$${X}"')
    assert upstream.seen(path), result
    body = upstream.seen(path)[0].json()
    subject = body.pop('subject')
    assert subject.startswith('$') and '{' not in subject
    assert body == {'a': True, 'b': False, 'c': None, 'd': 'True', 'e': 'NO', 'f': '${X}'}


def test_drill_reads_yaml_like_the_configuration(tmp_path, upstream, path):
    file = tmp_path / 'drill.yaml'
    file.write_text('''\ufeffx-mail: &mail {subject: "{marker}", text: "Pay ${amount}", copies: 1}
name: |
  Two
  lines
target: >
  ${TARGET}
write:
  path: ${ROUTE}
  body: {<<: *mail, copies: 2}
id: /id
effects: {command: echo 0}
settle: 0.1 seconds
expiry:
  # after: 3s
''')
    result = command('drill', file, '--case', 'replay', env={'TARGET': upstream.url, 'ROUTE': path})
    assert upstream.seen(path), result
    body = upstream.seen(path)[0].json()
    assert (body['text'], body['copies']) == ('Pay ${amount}', 2)


def test_drill_rejects_an_ambiguous_boolean(tmp_path, upstream, path):
    result = drill(tmp_path, upstream, path, 'test_mode: yes')
    assert result.returncode == 2 and 'true or false' in result.stderr
    assert not upstream.seen(path)
