"""Markers go into a request without changing anything else, and stay with their operation."""
import base64
import gzip
import json
import re
import urllib.parse
import uuid
import zlib

import pytest

from harness.gate import command
from harness.people import Person, cli, on_terminal
from harness.rules import op_json, ruled, said
from harness.upstream import answer, drop
from harness.waiting import eventually

from .tracker import APPEND, Tracker

JSON, FORM = 'application/json', 'application/x-www-form-urlencoded'
SCAN = {'get': '/list/{n}', 'found': {'status': 200, 'as': 201}, 'settle': '0s', 'every': '1h',
        'scan': {'items': '/items', 'consistent': True}}
BY_ID = {'post': '/graphql/{n}', 'query': 'query($id: ID!) { issue(id: $id) { id } }', 'with': {'id': '{marker}'},
         'found': {'status': 200, 'at': '/data/issue',
                   'body': {'ok': True, 'team': '{request/team}', 'ids': ['{result/id}'], 'issue': '{result}'}},
         'absent': {'status': 200, 'empty': '/data/issue'}, 'settle': '0s', 'every': '1h'}
MUTATION = {'mutation': 'issueCreate', 'marker': {'at': '/input/id', 'format': 'uuid'},
            'response': {'reference': '/data/issueCreate/id'},
            'probe': {**BY_ID, 'found': {**BY_ID['found'], 'body': {'data': {'issueCreate': {
                'id': '{result/id}', 'title': '{request/input/title}'}}}}}}
MARKERS = {
    'append': {'at': '/body', 'append': ' [{marker}]', 'max_length': 50},
    'create': {'at': '/a/body', 'append': '\n{marker}', 'create': True},
    'set': {'at': '/a/id'},
    'short': {'at': '/id', 'set': 'counterfoil-{marker}', 'max_length': 40},
    'add': {'at': '/labels', 'add': 'x-{marker}', 'create': True, 'max_length': 3},
    'query': {'at': '/ref', 'in': 'query'},
    'slack': {'at': '/metadata/payload/id', 'nested': 'json', 'create': True, 'defaults': {'/metadata/type': 'write'}},
    'nonce': {'at': '/nonce', 'format': 'hex', 'length': 25, 'defaults': {'/enforce': True}},
}


def jwt(claims):
    payload = base64.urlsafe_b64encode(json.dumps(claims).encode()).decode().rstrip('=')
    return f'Bearer eyJhbGciOiJub25lIn0.{payload}.x'


@pytest.fixture(scope='module')
def config_of_file(upstream):
    actions = {name: {'marker': marker, 'probe': SCAN} for name, marker in MARKERS.items()}
    actions['asked'] = {'marker': APPEND, 'approval': {'when': 'always'}, 'client_mode': 'native'}
    actions['chosen'] = {'marker': {'at': '/id', 'format': 'uuid', 'adopt': True}, 'probe': BY_ID,
                         'fields': {'team': {'type': 'any'}}, 'unknown_fields': 'keep'}
    actions['mutation'] = MUTATION
    return ruled(upstream, {f'{name}.create': {'route': f'POST /{name}/{{n}}', **rules}
                            for name, rules in actions.items()})


@pytest.fixture
def send(gate, upstream, number, token):
    def run(name, body, media=JSON, query='', headers=None):
        path = f'/{name}/{number}'
        response = gate.post(path + query, token, body=body if isinstance(body, bytes) else body.encode(),
                             headers={'Content-Type': media, **(headers or {})})
        return response, upstream.last(path), gate.operation(response.operation)['marker']
    return run


@pytest.mark.parametrize('name, media, body, expected', [
    ('append', JSON, '{ "n": 1.50e0,\r\n "b\\u006fdy" : "\\u00e9\\"" }',
     '{ "n": 1.50e0,\r\n "b\\u006fdy" : "\\u00e9\\" [M]" }'),
    ('append', FORM, 'z=%7e&body=a+b&a=1', 'z=%7e&body=a+b%20%5BM%5D&a=1'),
    ('append', FORM, 'a=\0&body=b&c=\0d', 'a=\0&body=b%20%5BM%5D&c=\0d'),
    ('create', JSON, '{"t":1}', '{"a":{"body":"M"},"t":1}'),
    ('create', JSON, '{"a":null}', '{"a":{"body":"M"}}'),
    ('create', JSON, '{"a":{"body":null }}', '{"a":{"body":"M" }}'),
    ('create', JSON, '{"a":{"body":""}}', '{"a":{"body":"M"}}'),
    ('create', FORM, 'a[body]=x', 'a[body]=x%0AM'),
    ('set', JSON, '{"a":{ }}', '{"a":{"id":"M" }}'),
    ('set', FORM, 'a[b]=1', 'a[b]=1&a%5Bid%5D=M'),
    ('add', JSON, '{"labels":["]", [1] ]}', '{"labels":["]", [1] ,"x-M"]}'),
    ('add', JSON, '{"labels":[]}', '{"labels":["x-M"]}'),
    ('add', JSON, '{}', '{"labels":["x-M"]}'),
    ('add', FORM, 'labels[]=a', 'labels[]=a&labels%5B%5D=x-M'),
    ('slack', JSON, '{"text":"a"}', '{"metadata":{"type":"write","payload":{"id":"M"}},"text":"a"}'),
    ('slack', JSON, '{"metadata":"{\\"type\\":\\"own\\"}"}',
     '{"metadata":"{\\"payload\\":{\\"id\\":\\"M\\"},\\"type\\":\\"own\\"}"}'),
    ('slack', FORM, 'text=a', 'text=a&metadata=' + urllib.parse.quote('{"type":"write","payload":{"id":"M"}}')),
    ('slack', FORM, 'metadata={"type":"own","payload":{"k":1}}&text=a',
     'metadata=' + urllib.parse.quote('{"type":"own","payload":{"id":"M","k":1}}') + '&text=a'),
    ('nonce', JSON, '{"enforce":false}', '{"nonce":"M","enforce":false}'),
    ('nonce', FORM, 'a=1', 'a=1&nonce=M&enforce=true')])
def test_only_the_marker_is_added(send, name, media, body, expected):
    response, seen, marker = send(name, body, media)
    assert re.fullmatch('[0-9a-f]{25}' if name == 'nonce' else '[a-z2-7]{32}', marker['value'])
    assert (response.status, seen.body.decode()) == (201, expected.replace('M', marker['value']))
    assert send(name, body, media)[0].outcome == 'replayed'


def test_a_value_over_the_fields_limit_is_not_set(send):
    response, seen, _ = send('short', '{}')
    assert (response.status, seen.body) == (201, b'{}')


def test_a_marker_in_the_query(send):
    _, seen, marker = send('query', 'any bytes', 'text/plain', '?a=%7e')
    assert (seen.target.partition('?')[2], seen.body) == (f'a=%7e&ref={marker["value"]}', b'any bytes')


@pytest.mark.parametrize('coding, module', [('gzip', gzip), ('deflate', zlib)])
def test_a_compressed_body_stays_compressed(send, coding, module):
    _, seen, marker = send('append', module.compress(b'{"body":"a"}'), headers={'Content-Encoding': coding})
    assert seen.get('Content-Encoding') == coding
    assert json.loads(module.decompress(seen.body)) == {'body': f'a [{marker["value"]}]'}


@pytest.mark.parametrize('name, body, options', [
    ('append', '{}', {}), ('append', '{"body":null}', {}), ('append', '{"body":" "}', {}), ('append', '{"body":5}', {}),
    ('append', '{"body":{"a":"b"}}', {}), ('append', '{"body":"0123456789abcdef"}', {}), ('append', '[]', {}),
    ('append', '', {}), ('create', '{"a":{"Body":"x"}}', {}), ('create', '{"a":"x"}', {}), ('set', '{}', {}),
    ('set', '{"a":{"id":"theirs"}}', {}), ('add', '{"labels":"a,b"}', {}), ('add', '{"labels":[1,2,3]}', {}),
    ('add', 'labels=a,b', {'media': FORM}), ('add', 'labels[0]=a', {'media': FORM}),
    ('add', '{"t":1}', {'media': FORM}), ('add', '{}', {'media': 'text/plain'}),
    ('slack', 'metadata=text', {'media': FORM}), ('slack', 'metadata="{}"', {'media': FORM}),
    ('add', '{}', {'query': '?labels=a'}),
    ('query', '{"ref":"a"}', {}), ('query', '{}', {'query': '?a=' + 'x' * 2030}),
    ('add', '{}', {'query': '?X-Amz-Signature=1'}), ('add', 'a=1&sign=2', {'media': FORM}),
    *[('add', '{}', {'headers': {header: value}}) for header, value in [
        ('Content-MD5', 'x'), ('Content-Digest', 'sha-256=:x:'), ('X-Hub-Signature-256', 'x'),
        ('X-Amz-Content-Sha256', 'x'), ('OK-ACCESS-SIGN', 'x'), ('X-Seal', 't=1,v1=' + 'a1' * 32),
        ('Proof', 'q1VxW3p0Zk9yY2+Bc/hkUz09RmE=')]],
    ('add', '{}', {'query': '?h=' + '0f' * 16})])
def test_a_request_that_cannot_be_marked_is_unchanged_and_never_resent(upstream, number, send, name, body, options):
    upstream.always(f'/list/{number}', said({'items': []}, works=False))
    upstream.plan(f'/{name}/{number}', drop())
    for _ in range(2):
        response, seen, marker = send(name, body, **options)
        assert response.state == 'unknown' and marker['value'] is None and 'unchanged' in marker['description']
    assert (seen.body.decode(), seen.target) == (body, seen.path + options.get('query', ''))
    assert upstream.effects(seen.path) == 1 and not upstream.seen(f'/list/{number}')


@pytest.mark.parametrize('credential, is_marked', [
    ('token abc', True), ('lin_api_abc', True), (jwt({'sub': 'a'}), True), (jwt({'bodyHash': 'a'}), False),
    ('OAuth oauth_signature="a"', False), ('Hawk id="a", mac="b"', False)])
def test_credentials_that_sign_the_request(gate, upstream, number, token, credential, is_marked):
    gate.post(f'/add/{number}', token, account=credential, json={'assignees': ['a']})
    assert ('labels' in upstream.last(f'/add/{number}').json()) == is_marked


def test_keys_and_trace_ids_are_not_signatures(gate, upstream, number, token):
    headers = dict.fromkeys(['X-Api-Key', 'Private-Token', 'X-Request-Id', 'X-B3-TraceId', 'Sentry-Trace'], 'a1' * 16)
    headers.update({'Accept': 'application/vnd.github.merge-info-preview+json', 'X-GitHub-Api-Version': '2022-11-28',
                    'Time-Zone': 'America/Argentina/Buenos_Aires', 'X-Run': '6f1c2a9e-0b7d-4c55-9a43-2f0e8d7b1a66'})
    gate.post(f'/add/{number}?access_token=' + 'a1' * 20, token, headers=headers, json={})
    assert 'labels' in upstream.last(f'/add/{number}').json()


def test_a_retry_that_cannot_carry_the_marker_is_not_sent(upstream, number, send):
    upstream.plan(f'/add/{number}', answer(429, works=False))
    send('add', '{}')
    assert send('add', '{}', headers={'Content-MD5': 'x'})[0].status == 503
    assert upstream.effects(f'/add/{number}') == 0
    response, seen, marker = send('add', '{}')
    assert response.status == 201 and marker['value'] in seen.body.decode()


def test_approvers_see_the_marker_that_is_sent(gate, upstream, number, token):
    id = gate.post(f'/asked/{number}', token, json={'body': 'a'}).operation
    marker = Person(gate).see(id)['marker']
    assert f'<!-- counterfoil:{marker["value"]} -->' in marker['description'] and marker['at'] == '/body'
    assert [each['marker'] for each in Person(gate).waiting()] == [marker]
    assert marker['value'] in on_terminal(gate, 'approve', id, say='no\n')[1]
    assert marker['value'] in cli(gate, 'op', 'show', id).stdout
    assert Person(gate).approve(id).status == 200
    upstream.wait_seen(f'/asked/{number}')
    assert upstream.last(f'/asked/{number}').json() == {'body': f'a\n\n<!-- counterfoil:{marker["value"]} -->'}


@pytest.mark.parametrize('own', [{}, {'id': '6f1c2a9e-0b7d-4c55-9a43-2f0e8d7b1a66'}])
def test_a_graphql_probe_by_a_chosen_id_and_the_shape_of_its_response(gate, upstream, number, token, own):
    def look(exchange):
        said({'data': {'issue': {'id': exchange.request.json()['variables']['id']}}})(exchange)
    upstream.always(f'/graphql/{number}', look)
    upstream.plan(f'/chosen/{number}', drop())
    body = {'team': 7, **own}
    response = eventually(lambda: (r := gate.post(f'/chosen/{number}', token, json=body)).status == 200 and r)
    id = upstream.last(f'/chosen/{number}').json()['id']
    assert uuid.UUID(id).version == 4 and id == own.get('id', id) and upstream.effects(f'/chosen/{number}') == 1
    assert response.json() == {'ok': True, 'team': 7, 'ids': [id], 'issue': {'id': id}}
    assert upstream.last(f'/graphql/{number}').json() == {'query': BY_ID['query'], 'variables': {'id': id}}


@pytest.mark.parametrize('query, variables, field', [
    ('mutation($data: I!) { issueCreate(input: $data) { id } }', {'data': {'title': 'a'}}, 'issueCreate'),
    ('mutation($data: I!) { made: issueCreate(input: $data) { id } }', {'data': {'title': 'a'}}, 'made'),
    ('mutation($data: I!) { issueCreate(input: $data) { id like(input: $data) } }', {'data': {'title': 'a'}}, None),
    ('mutation($data: I = {title: "a"}) { issueCreate(input: $data) { id } }', {}, None),
    ('mutation { issueCreate(input: {title: "a"}) { id } }', {'input': {}}, None)])
def test_a_marker_in_the_variable_of_a_mutation(upstream, number, send, query, variables, field):
    upstream.always(f'/graphql/{number}', lambda ex: said({'data': {'issue': ex.request.json()['variables']}})(ex))
    upstream.plan(f'/mutation/{number}', drop())
    request = json.dumps({'query': query, 'variables': variables})
    _, seen, marker = send('mutation', request)
    if field:
        assert seen.json() == {'query': query, 'variables': {'data': {'title': 'a', 'id': marker['value']}}}
        assert send('mutation', request)[0].json() == {'data': {field: {'id': marker['value'], 'title': 'a'}}}
    else:
        assert seen.body.decode() == request and send('mutation', request)[0].state == 'unknown'
    assert upstream.effects(seen.path) == 1


def test_an_older_resource_with_the_clients_id_is_not_the_result(gate, upstream, number, token):
    id = str(uuid.uuid4())
    upstream.always(f'/graphql/{number}', said({'data': {'issue': {'id': id, 'createdAt': '2020-01-01T00:00:01Z'}}}))
    upstream.plan(f'/chosen/{number}', drop(works=False))
    first = gate.post(f'/chosen/{number}', token, json={'id': id})
    assert op_json(gate, 'probe', first.operation)['field'] == '/createdAt'


def tracked(upstream, marker, **rules):
    marked = {'marker': marker} if marker else {}
    return ruled(upstream, {'a.create': {'route': 'POST /single/{n}', **marked, **rules}})


@pytest.mark.parametrize('later', [None, {'at': '/title', 'append': ' {marker}', 'format': 'uuid'}])
def test_a_pending_operation_keeps_its_marker(start_gate, upstream, number, token, later):
    asks = {'approval': {'when': 'always'}, 'client_mode': 'native'}
    gate, path = start_gate(config=tracked(upstream, APPEND, **asks)), f'/single/{number}'
    id = gate.post(path, token, json={'title': 'a'}).operation
    marker = Person(gate).see(id)['marker']
    gate.reload(tracked(upstream, later, **asks))
    gate.wait_log('"reloaded"')
    assert Person(gate).see(id)['marker'] == marker and Person(gate).approve(id).status == 200
    upstream.wait_seen(path)
    assert upstream.last(path).json() == {'title': 'a', 'body': f'<!-- counterfoil:{marker["value"]} -->'}


def test_a_pending_operation_is_recovered_under_a_reworded_profile(start_gate, upstream, number, token, tmp_path):
    def write_profile(**rules):
        action = {'route': 'POST /single/{n}', 'marker': APPEND, 'probe': {**SCAN, 'settle': '1h'}, **rules}
        profile.write_text(json.dumps({'actions': {'a.create': action}}))

    def post():
        return gate.post(tracker.path, token, json={'title': 'a'})
    tracker, profile = Tracker(upstream, 'single', number), tmp_path / 'api.yaml'
    write_profile()
    gate = start_gate(config=json.dumps({'upstreams': {'default': {'url': upstream.url, 'profile': str(profile)}}}))
    tracker.faults, tracker.after_write = ['response'], lambda item: hidden.append(tracker.items.pop())
    hidden = []
    assert post().state == 'unknown'
    gate.kill9()
    write_profile(summary='New words')
    tracker.items = hidden
    gate.restart()
    assert [post().status for _ in range(2)] == [201, 201] and tracker.writes == 1
    gate.kill9()
    write_profile()
    tracker.items = hidden
    gate.restart()
    assert post().json() == {**hidden[0], 'body': ''} and tracker.writes == 1


@pytest.mark.parametrize('rules, message', [
    ({'marker': {'append': '{marker}'}}, 'marker has no at'),
    ({'marker': APPEND, 'probe': {**SCAN, 'scan': {'items': '/a', 'same': 'title'}}}, 'not a list')])
def test_invalid_configuration(upstream, tmp_path, rules, message):
    # tests/unit/config/check/test_reports.c has more cases.
    (tmp_path / 'gate.yaml').write_text(ruled(upstream, {'a.create': {'route': 'POST /single/{n}', **rules}},
                                              version=2))
    ran = command('config', 'check', tmp_path / 'gate.yaml')
    assert ran.returncode != 0 and message in ran.stdout + ran.stderr
