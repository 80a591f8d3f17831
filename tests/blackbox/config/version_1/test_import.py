"""The version 1 file of config import-openapi: what is imported, what is reported, and how the result serves."""
import json
import os

import pytest
import yaml

from harness.openapi import FORM, JSON, STRING, document, operation, record, run_import, send, serve
from harness.rules import op

TEXT = record(text=STRING)
NOTE = operation(TEXT)
MULTIPART = (b'--b\r\nContent-Disposition: form-data; name="text"\r\n\r\na\r\n--b--\r\n',
             'multipart/form-data; boundary=b')


@pytest.fixture
def served(start_gate, upstream, tmp_path):
    return lambda *arguments, **options: serve(start_gate, upstream, run_import(tmp_path, *arguments, **options))


def routes(imported):
    assert imported.returncode == 0, imported.stderr
    return [action['route'].removeprefix('POST ') for action in yaml.safe_load(imported.stdout)['actions'].values()]


def assert_validates(gate, upstream, *targets):
    for target in targets:
        mark = upstream.mark()
        assert [send(gate, target, {'text': text}).status for text in ('a', 5)] == [201, 422], target
        assert upstream.effects(since=mark) == 1


def test_route_shapes(served, upstream):
    shapes = {'/calls/{id}.json': '/calls/c.1.json', '/jobs/{id}:cancel': '/jobs/j1:cancel', '/v{n}/a': '/v2/a',
              '/diff/{a}...{b}': '/diff/x...y', "/Items('{item-id}')": "/Items('7')", '/x/{id}/{id}': '/x/1/2',
              '/y/{a}{b}': '/y/1', '/café': '/caf%C3%A9', '/z?op=add': '/z?op=add', '/cost/${HOME}': '/cost/$5',
              '/g/{name=shelves/*/books/*}:move': '/g/shelves/1/books/2:move'}
    number = operation(record(text={'type': 'integer'}))
    gate = served(document({'/jobs/{id}': number, '/jobs/{id}:resume': number, **dict.fromkeys(shapes, NOTE)}))
    assert_validates(gate, upstream, *shapes.values())
    for target in ('/jobs/j1', '/jobs/j1:resume', '/jobs/j1%3Acancel'):
        assert send(gate, target, {'text': 5}).status == 201


def test_fields_named_like_credentials_are_hidden(served):
    # Shows that an operator sees no imported secret, at any depth, and still sees the other fields.
    fields = record(secret=STRING, apiKey=STRING, login=record(user=STRING, pwd=STRING), key=STRING, pageToken=STRING)
    gate = served(document({'/hooks': operation(fields)}))
    response = send(gate, '/hooks', {'secret': 'hidden-1', 'apiKey': 'hidden-2', 'key': 'shown-1',
                                     'pageToken': 'shown-2', 'login': {'user': 'u', 'pwd': 'hidden-3'}})
    shown = op(gate, 'show', response.operation).stdout
    assert response.status == 201 and 'hidden-' not in shown and 'shown-1' in shown and 'shown-2' in shown


def test_bodies(served, upstream):
    cases = {
        '/optional': (operation({**TEXT, 'required': ['text']}, required=False), [
            (b'', None, 201), (b'', JSON, 201), ({'text': 'a'}, JSON, 201), ({'text': 5}, JSON, 422), ({}, JSON, 422)]),
        '/required': (NOTE, [(b'', JSON, 400), (b'<a/>', 'text/xml', 415), ([], JSON, 422), ({'Text': 1}, JSON, 201)]),
        '/query?text=b': (NOTE, [({'text': 'a'}, JSON, 201)]),
        '/time': (operation(record(at={**STRING, 'format': 'date-time', 'example': '2026-03-02T09:15:00.000+0000'})), [
            ({'at': '2026-03-02T09:15:00.000+0000'}, JSON, 201)]),
        '/instant': (operation(record(at={**STRING, 'format': 'date-time'})), [({'at': 'soon'}, JSON, 422)]),
        '/letters': (operation(record(text={**STRING, 'pattern': '^.{2,3}$'})), [
            ({'text': 'ÅÖ'}, JSON, 201), ({'text': 'Å'}, JSON, 422)]),
        '/several': (operation(TEXT, [JSON, FORM, 'text/xml', 'multipart/form-data']), [
            (b'text=a', FORM, 201), (b'<a/>', 'text/xml', 201), (*MULTIPART, 201), ({'text': 5}, JSON, 422),
            (b'text=a&text=b', FORM, 400), (b'text=a;b', FORM, 201), (b'_method=DELETE', FORM, 400)]),
        '/list': (operation(record(Picture={'type': 'array', 'items': STRING}, n={'type': 'integer'}), [FORM]), [
            (b'Picture=a&Picture=b', FORM, 201), (b'n=x', FORM, 422)]),
        '/free': (operation({'type': 'object'}, [FORM]), [(b'a=1&a=2', FORM, 201)]),
        '/closed': (operation({**TEXT, 'additionalProperties': False}), [({'other': 1}, JSON, 422)]),
        '/differing': ({'requestBody': {'content': {JSON: {'schema': {**TEXT, 'required': ['text']}},
                                                    FORM: {'schema': record(n=STRING)}}}}, [(b'n=1', FORM, 201)]),
    }
    gate = served(document({target: post for target, (post, _) in cases.items()}))
    for target, (_, requests) in cases.items():
        for index, (body, media_type, status) in enumerate(requests):
            mark = upstream.mark()
            for _ in range(2):
                assert send(gate, target, body, media_type, f'{target}{index}').status == status, (target, body)
            assert upstream.effects(since=mark) == (status == 201)
    assert send(gate, '/several', b'<b/>', 'text/xml', '/several1').status == 422
    assert send(gate, '/free', b'a=2&a=1', FORM, '/free0').status == 422


def test_a_rule_makes_an_imported_action_strict(start_gate, upstream, tmp_path):
    mark = upstream.mark()
    schema = {**record(n={'type': 'integer'}), 'required': ['n']}
    imported = run_import(tmp_path, document({'/pay': operation(schema, [JSON, FORM, 'text/xml'], required=False)}))
    imported.stdout += '    approval: {when: [{field: "n", over: 100}]}\n'
    gate = serve(start_gate, upstream, imported)
    for *request, status in [('/pay', {'n': 500}, 202), ('/pay?n=500', {'n': 1}, 400), ('/pay', b'', None, 422),
                             ('/pay', {'n': 1, 'N': 500}, 422), ('/pay', b'<n>500</n>', 'text/xml', 415),
                             ('/pay', b'n=1&a=1;n=500', FORM, 400), ('/pay', [{'n': 500}], 422)]:
        assert send(gate, *request).status == status, request
    assert upstream.effects(since=mark) == 0


def test_swagger_2(served, upstream):
    numbers = {'in': 'formData', 'type': 'array', 'items': {'type': 'integer'}}
    gate = served(document({
        '/issues': {'parameters': [{'name': 'body', 'in': 'body', 'schema': {'$ref': '#/definitions/Issue'}}]},
        '/form': {'consumes': [FORM, 'multipart/form-data'], 'parameters': [
            {'name': 'text', 'in': 'formData', 'required': True, **STRING}, {'name': 'csv', **numbers},
            {'name': 'multi', 'collectionFormat': 'multi', **numbers}]},
    }, swagger='2.0', basePath='/api', consumes=[JSON], definitions={'Issue': TEXT}))
    assert_validates(gate, upstream, '/api/issues')
    assert send(gate, '/api/issues', b'', None).status == send(gate, '/api/form', *MULTIPART).status == 201
    for body, status in [(b'text=a&csv=1,2&multi=1&multi=2', 201), (b'csv=1', 422), (b'text=a&multi=x', 422)]:
        assert send(gate, '/api/form', body, FORM).status == status


def test_malformed_parameter_is_reported(tmp_path):
    imported = run_import(tmp_path, document({'/a': {'parameters': [{'name': 'b', 'in': 'Body'}]}}, swagger='2.0'))
    assert routes(imported) == ['/a'] and 'ignoring the parameter `b`' in imported.stderr


def test_json_text_stays_text(served, upstream):
    texts = ['🎉', '${HOME}', '$${HOME}', '${', 'a/b\u2028\x85\x7f\ufeff', '" #\\', '<<', 'null', '*a', 'yes']
    schema = record(text=STRING, big={'type': 'number', 'maximum': 1.7976931348623157e308},
                    **{text: {**STRING, 'enum': [text], 'default': text, 'description': text} for text in texts})
    content = json.dumps(document({'/notes': operation(schema, summary=' '.join(texts))}), indent='\t')
    gate = served('\ufeff' + content.replace('/', '\\/').replace('\n', '\r\n'))
    assert_validates(gate, upstream, '/notes')
    assert send(gate, '/notes', dict(zip(texts, texts))).status == 201
    assert send(gate, '/notes', {'${HOME}': os.devnull}).status == 422


def test_split_yaml_document(served, upstream, tmp_path):
    (tmp_path / 'my parts').mkdir()
    (tmp_path / 'my parts/post.yaml').write_text(yaml.dump(operation({'$ref': 'types.json#/a~1b/0'})))
    (tmp_path / 'my parts/types.json').write_text(json.dumps(
        {'a/b': [record(text={'$ref': '#/text'}, again={'$ref': '#/a~1b/0'})], 'text': {'$ref': '../api.yaml#/x-s'}}))
    gate = served('''openapi: 3.1.0
x-s: {type: string}
paths:
  /hosts: &item {post: {$ref: my%20parts/post.yaml}}
  /merged: {<<: *item}
  /same: {$ref: '#/paths/~1hosts'}
''', name='api.yaml')
    assert_validates(gate, upstream, '/hosts', '/merged', '/same')


def test_every_write_is_accounted_for(start_gate, upstream, tmp_path):
    omitted = ['/admin/*', '/servers/:id', 'relative', '/.counterfoil/a']
    imported = run_import(tmp_path, document({'/c/{a}': NOTE, '/c/{b}': {}, **dict.fromkeys(omitted, NOTE)}))
    assert 'imported 2 of 6 write operations as 1 action (4 omitted, 0 not selected)' in imported.stderr
    assert all(f'omitted: POST {path}: ' in imported.stderr for path in omitted)
    assert 'POST /c/{b}: shares the action' in imported.stderr
    assert send(serve(start_gate, upstream, imported), '/c/1', {'text': 5}).status == 201


def test_selection(tmp_path):
    tags = {'/pets': 'pet', '/pets/1/feed': 'care', '/petshop': 'shop', '/u/me': 'self', '/u/{id}': 'user',
            '/old': 'plain', '/old.json': 'json'}
    content = document({path: {**NOTE, 'tags': [tag]} for path, tag in tags.items()})
    for options, expected in {'--tag pet --tag Shop': ['/pets', '/petshop'], '--path /pets': ['/pets', '/pets/1/feed'],
                              '--path /pets --tag care': ['/pets/1/feed'], '--path /*/feed': ['/pets/1/feed'],
                              '--tag user': ['/u/me', '/u/{id}'], '--tag plain': ['/old', '/old.json']}.items():
        imported = run_import(tmp_path, content, *options.split())
        assert routes(imported) == expected and f'{len(tags) - len(expected)} not selected' in imported.stderr
    for options, message in {'--tag pet --tag typo': '`typo` matches no', '--tag pet --path /u': 'nothing was'}.items():
        imported = run_import(tmp_path, content, *options.split())
        assert (imported.returncode, imported.stdout) == (2, '') and message in imported.stderr


@pytest.mark.slow
@pytest.mark.parametrize('count', [200, 1100])
def test_large_document(served, upstream, count):
    post = operation(record(text=STRING, **{f'part{i}': {'$ref': '#/components/schemas/Part'} for i in range(24)}))
    gate = served(document({f'/notes{i}': post for i in range(count)}, info={'description': 'x' * 13_000_000},
                           components={'schemas': {'Part': {**STRING, 'description': 'A long description. ' * 10}}}))
    assert len(gate.get('/.counterfoil/actions').json()['actions']) == count
    assert_validates(gate, upstream, '/notes0', '/notes99', f'/notes{count - 1}')


@pytest.mark.slow
def test_too_many_writes_fail_with_the_fix(tmp_path):
    content = document({f'/p{i}': {} for i in range(8193)})
    imported = run_import(tmp_path, content)
    assert (imported.returncode, imported.stdout) == (2, '') and '--tag or --path' in imported.stderr
    assert routes(run_import(tmp_path, content, '--path', '/p7')) == ['/p7']
