"""config import-openapi: which documents it reads, and which of their writes it finds.

test_starting_files.py tests the rules of --protect, and serves the result.
"""
import json
import os
import pathlib

import pytest
import yaml

from harness.gate import command
from harness.openapi import FORM, STRING, document, operation, record, run_import

TEXT = record(text=STRING)
NOTE = operation(TEXT)


def protect(directory, content, *rules, options=(), **more):
    return run_import(directory, content, *options, *(f'--protect={rule}' for rule in rules), **more)


def routes(imported):
    assert imported.returncode == 0 and 'warning' not in imported.stderr, imported.stderr
    return [action['route'].removeprefix('POST ') for action in yaml.safe_load(imported.stdout)['actions'].values()]


def assert_has_text(directory, content, *paths, **more):
    """The import finds the field `text` of each write, and refuses another."""
    for path in paths:
        assert len(routes(protect(directory, content, f'POST {path} by text', **more))) == 1
        assert 'no field `other`' in protect(directory, content, f'POST {path} by other', **more).stderr


@pytest.mark.parametrize('path, target', [
    ('/calls/{id}.json', '/calls/c.1.json'), ('/jobs/{id}:cancel', '/jobs/j1:cancel'), ('/v{n}/a', '/v2/a'),
    ('/diff/{a}...{b}', '/diff/x...y'), ("/Items('{item-id}')", "/Items('7')"), ('/x/{id}/{id}', '/x/1/2'),
    ('/y/{a}{b}', '/y/1'), ('/café', '/caf%C3%A9'), ('/z?op=add', '/z?op=add'), ('/cost/${HOME}', '/cost/$5'),
    ('/g/{name=shelves/*/books/*}:move', '/g/shelves/1/books/2:move')])
def test_route_shapes(start_gate, upstream, tmp_path, path, target):
    # Shows that the imported route matches the requests of its path.
    imported = protect(tmp_path, document({path: {**NOTE, 'operationId': 'write'}}), 'op:write by text')
    assert imported.returncode == 0, imported.stderr
    gate, mark = start_gate(config=imported.stdout.replace('http://127.0.0.1:9000', upstream.url)), upstream.mark()
    key = {'Counterfoil-Key': gate.key('shop', 'bot')['key']}
    assert [gate.post(target, headers=key, json={'text': 'a'}).status for _ in range(2)] == [201, 201]
    assert upstream.effects(since=mark) == 1


@pytest.mark.parametrize('name, key', [
    ('Trigger Job Run', 'per task'), ('Create Token for User', 'per content for 10m hold 0s'),
    ('Find Job by Name', 'by text per task for 1d'), ('Set Rate per Minute', 'by text')])
def test_operation_id_may_have_spaces(tmp_path, name, key):
    content = document({'/a': {**NOTE, 'operationId': name}, '/b': {**NOTE, 'operationId': name.split()[0]}})
    assert routes(protect(tmp_path, content, f'op:{name} {key}')) == ['/a']


def test_nullable_types(tmp_path):
    # A list of patches does not compete with the object, even if it may be null.
    write = operation(TEXT | {'type': ['null', 'object']})
    write['requestBody']['content']['application/json-patch+json'] = {'schema': {'type': ['array', 'null']}}
    assert_has_text(tmp_path, document({'/notes': write}), '/notes')


def test_optional_body_schema(tmp_path):
    assert_has_text(tmp_path, document({'/notes': operation({'anyOf': [TEXT, {'type': 'null'}]})}), '/notes')


@pytest.mark.parametrize('media_type, schema, is_known', [
    (FORM, TEXT, True), ('text/xml', record(other=STRING), True), (FORM, record(other=STRING), False),
    ('application/x-amz-json-1.1', record(other=STRING), False), (FORM, {'type': ['array', 'object']}, False)])
def test_fields_are_known_if_the_media_types_agree(tmp_path, media_type, schema, is_known):
    write = operation(TEXT)
    write['requestBody']['content'][media_type] = {'schema': schema}
    imported = protect(tmp_path, document({'/notes': write}), 'POST /notes by third')
    assert ('no field `third`' in imported.stderr) == is_known, imported.stderr


def test_body_that_may_be_a_list_has_fields(tmp_path):
    assert_has_text(tmp_path, document({'/notes': operation(TEXT | {'type': ['array', 'object']})}), '/notes')


def test_malformed_parameter_is_reported(tmp_path):
    content = document({'/a': {'parameters': [{'name': 'b', 'in': 'Body'}]}}, swagger='2.0')
    assert 'ignoring the parameter `b`' in protect(tmp_path, content, 'POST /a by b').stderr


def test_swagger_2(tmp_path):
    assert_has_text(tmp_path, document({
        '/issues': {'parameters': [{'name': 'body', 'in': 'body', 'schema': {'$ref': '#/definitions/Issue'}}]},
        '/form': {'consumes': [FORM], 'parameters': [{'name': 'text', 'in': 'formData', 'required': True, **STRING}]},
    }, swagger='2.0', basePath='/api', definitions={'Issue': TEXT}), '/issues', '/form')


@pytest.mark.parametrize('server', [
    {'swagger': '2.0', 'host': 'eu.example.test', 'basePath': '/v1', 'schemes': ['http', 'https']},
    {'servers': [{'url': 'https://{region}.example.test/v1/', 'variables': {'region': {'default': 'eu'}}}]}])
def test_server_url(tmp_path, server):
    imported = protect(tmp_path, document({'/a': NOTE}, **server), 'POST /a by text')
    assert routes(imported) == ['/a'] and 'url: "https://eu.example.test/v1"' in imported.stdout


def test_json_text_stays_text(tmp_path):
    texts = ['🎉', '${HOME}', 'a/b\u2028\x85\x7f\ufeff', '" #\\', '<<', 'null', '*a', 'yes']
    schema = record(text=STRING, big={'type': 'number', 'maximum': 1.7976931348623157e308},
                    **{text: {**STRING, 'description': text} for text in texts})
    content = json.dumps(document({'/notes': operation(schema, summary=' '.join(texts))}), indent='\t')
    assert_has_text(tmp_path, '\ufeff' + content.replace('/', '\\/').replace('\n', '\r\n'), '/notes')


def test_split_yaml_document(tmp_path):
    (tmp_path / 'my parts').mkdir()
    (tmp_path / 'my parts/post.yaml').write_text(yaml.dump(operation({'$ref': 'types.json#/a~1b/0'})))
    (tmp_path / 'my parts/types.json').write_text(json.dumps(
        {'a/b': [record(text={'$ref': '#/text'}, again={'$ref': '#/a~1b/0'})], 'text': {'$ref': '../api.yaml#/x-s'}}))
    assert_has_text(tmp_path, '''openapi: 3.1.0
x-s: {type: string}
paths:
  /hosts: &item {post: {$ref: my%20parts/post.yaml}}
  /merged: {<<: *item}
  /same: {$ref: '#/paths/~1hosts'}
''', '/hosts', '/merged', '/same', name='api.yaml')


def test_references_stay_in_the_folder(tmp_path, upstream):
    mark = upstream.mark()
    folder, outside = tmp_path / 'api', tmp_path / 'api-private.json'
    folder.mkdir()
    outside.write_text(json.dumps(NOTE))
    (folder / 'link.json').symlink_to(outside)
    (folder / 'up').symlink_to(tmp_path)
    (folder / 'broken.json').write_text('{"a": }')
    os.mkfifo(folder / 'pipe')
    escapes = ['../api-private.json', '%2E%2E/api-private.json', str(outside), 'link.json', 'up/api-private.json']
    causes = {**dict.fromkeys(escapes, 'outside'), f'{upstream.url}/a': 'not fetched', outside.as_uri(): 'not fetched',
              'pipe': 'not a regular file', 'none.yaml': 'does not exist', 'broken.json': 'invalid JSON',
              '#/none': 'points to nothing', '#/paths/~1a/post': 'circular'}
    for reference, cause in causes.items():
        imported = protect(folder, document({'/a': {'$ref': reference}}), 'POST /a by text')
        assert (imported.returncode, imported.stdout) == (2, '')
        assert cause in imported.stderr
    assert not upstream.seen(since=mark)


def test_selection(tmp_path):
    tags = {'/pets': 'pet', '/pets/1/feed': 'care', '/petshop': 'shop'}
    content = document({path: {**NOTE, 'tags': [tag]} for path, tag in tags.items()})
    for options, expected in {'--tag pet --tag Shop': ['/pets', '/petshop'], '--path /pets': ['/pets', '/pets/1/feed'],
                              '--path /pets --tag care': ['/pets/1/feed'], '--path /*/feed': ['/pets/1/feed']}.items():
        assert routes(protect(tmp_path, content, 'POST /* by text', options=options.split())) == expected
    for options, message in {'--tag pet --tag typo': '`typo` matches no',
                             '--tag pet --path /petshop': 'matches no selected write'}.items():
        imported = protect(tmp_path, content, 'POST /* by text', options=options.split())
        assert (imported.returncode, imported.stdout) == (2, '') and message in imported.stderr


def test_oversized_document_is_refused(tmp_path):
    with open(tmp_path / 'api.json', 'wb') as file:
        file.truncate(64 * 2**20 + 1)
    imported = command('config', 'import-openapi', tmp_path / 'api.json')
    assert imported.returncode == 2 and 'larger than 64 MiB' in imported.stderr


@pytest.mark.slow
def test_large_document(tmp_path):
    post = operation(record(text=STRING, **{f'part{i}': {'$ref': '#/components/schemas/Part'} for i in range(24)}))
    content = document({f'/notes{i}': post for i in range(1100)}, info={'description': 'x' * 13_000_000},
                       components={'schemas': {'Part': {**STRING, 'description': 'A long description. ' * 10}}})
    assert len(routes(protect(tmp_path, content, 'POST /* by text'))) == 1100


@pytest.mark.slow
def test_too_large_a_file_fails_with_the_fix(tmp_path: pathlib.Path) -> None:
    names = [letter * 120 for letter in 'abcdefgh']
    post = operation({'$ref': '#/components/schemas/Long'}) | {'summary': 's' * 200}
    paths = [f'/p{i}/' + 'x' * 2000 for i in range(2700)]
    content = document(dict.fromkeys(paths, post),
                       components={'schemas': {'Long': record(**dict.fromkeys(names, STRING))}})
    rule = 'POST /* by ' + ','.join(names)
    imported = protect(tmp_path, content, rule)
    assert (imported.returncode, imported.stdout) == (2, '') and '--tag or --path' in imported.stderr
    assert routes(protect(tmp_path, content, rule, options=('--path', '/p7'))) == [paths[7]]
