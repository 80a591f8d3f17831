"""Property: a request that the document allows is never rejected by the imported configuration.

Each generator returns a schema together with values that are valid under it.
"""
import json
import random
from urllib.parse import urlencode

import pytest
import yaml

from harness.openapi import FORM, JSON, STRING, document, operation, run_import, send, serve

SAMPLES = 4
NAMES = ['id', 'Id', 'a_b', 'a.b', 'a b', 'no', '${X}', 'größe', 'id[x]', 'tags[]', 'type', 'properties', '1']
SCALARS = [
    (STRING, ['', 'a;b=]=', '\0', '007', 'true']),
    ({**STRING, 'minLength': 2, 'maxLength': 2}, ['ab', '🎉🎉']),
    ({**STRING, 'enum': ['1.10', 'null', '${X}', ' a\n', ''], 'default': ''}, ['1.10', 'null', '${X}', ' a\n', '']),
    ({**STRING, 'pattern': r'^[\w-.]+\s\S$'}, ['a-.\u00a0é', 'x' * 70000 + ' y']),
    ({**STRING, 'pattern': r'^[\-^\]\u00e9]+?$'}, ['-^]é']),
    ({**STRING, 'pattern': r'^(?!.*x)[^\.]*\<?$'}, ['a\nx', '\\<', '\0']),
    ({**STRING, 'format': 'date-time'}, ['2016-12-31t23:59:60z', '2026-01-01T00:00:00.123456789012+01:00',
                                         '9999-12-31T23:59:59-05:00']),
    ({'type': 'integer', 'minimum': -1, 'exclusiveMaximum': 10**30}, [-1, 0, 2.0, 10**29]),
    ({'type': 'integer', 'enum': [1, 2]}, [1, 2]),
    ({'type': 'number', 'maximum': 0.5}, [0.5, -3, 1e-07]),
    ({'type': 'boolean', 'default': False}, [True, False]),
    ({'type': ['string', 'integer']}, ['a', 1]),
    ({'const': 5}, [5]),
    ({}, [None, 1, 'a']),
    (True, [None, 'a']),
]


class Generator(random.Random):
    def __init__(self, seed):
        super().__init__(seed)
        self.schemas = {}

    def value(self, depth):
        if depth == 0 or self.random() < 0.4:
            return self.choice(SCALARS)
        return self.choice([self.record, self.array, self.wrapped])(depth - 1)

    def array(self, depth):
        schema, values = self.value(depth)
        return self.choice([
            ({'type': 'array', 'items': schema, 'maxItems': 2}, [[], self.choices(values, k=2)]),
            ({'type': 'array', 'items': schema, 'minItems': 1}, [[value] for value in values]),
            ({'type': 'array', 'prefixItems': [schema], 'items': {'type': 'boolean'}}, [[values[0], True]]),
            ({'items': schema}, [values[:1], 'not an array'])])

    def wrapped(self, depth):
        (schema, values), (other, others) = self.value(depth), self.value(0)
        name = f'S{len(self.schemas)}'
        self.schemas[name] = schema
        reference = {'$ref': f'#/components/schemas/{name}'}
        return self.choice([
            (reference, values), ({'allOf': [reference, {}]}, values), ({'anyOf': [schema, other]}, values + others),
            ({**reference, 'nullable': True}, [None, *values]),
            ({'anyOf': [{'type': 'null'}, schema]}, [None, *values])])

    def record(self, depth):
        members = {name: self.value(depth) for name in self.sample(NAMES, self.randint(1, 4))}
        required = [name for name in members if self.random() < 0.5]
        keywords, extra = self.choice([
            ({}, {'ID': [1, 2]}), ({'additionalProperties': False}, {}), ({'additionalProperties': STRING}, {'z': 'a'}),
            ({'additionalProperties': False, 'patternProperties': {'^x': {}}}, {'x1': 1}),
            ({'allOf': [{'properties': {'z': STRING}, 'required': ['z']}]}, {'z': 'a'}),
            ({'oneOf': [{'required': ['y']}, {'required': ['z']}]}, {'y': 1})])
        values = [{**extra, **{name: self.choice(member[1]) for name, member in members.items()
                               if name in required or self.random() < 0.6}} for _ in range(SAMPLES)]
        properties = {name: member[0] for name, member in members.items()}
        return {'type': 'object', 'properties': properties, 'required': required, **keywords}, values


def as_text(value):
    return value if isinstance(value, str) else json.dumps(value)


def form_pairs(name, value, encoding):
    if value is None:
        return []
    if encoding.get('contentType'):
        return [(name, json.dumps(value))]
    if isinstance(value, dict) and encoding.get('style') == 'deepObject':
        return [pair for key, item in value.items() for pair in form_pairs(f'{name}[{key}]', item, encoding)]
    if not isinstance(value, list):
        return [(name, as_text(value))]
    if encoding.get('style') == 'deepObject':
        return [pair for item in enumerate(value) for pair in form_pairs(f'{name}[{item[0]}]', item[1], encoding)]
    items = ['' if item is None else as_text(item) for item in value]
    return [(name, item) for item in items] if encoding.get('explode', True) else [(name, ','.join(items))]


def make_operation(generator):
    """An operation, and the (body, media type) of valid requests."""
    schema, values = generator.record(3)
    types, is_required = generator.choice([[JSON], [JSON, 'text/xml'], [FORM], [JSON, FORM]]), generator.random() < 0.5
    post = operation(schema, types, is_required)
    requests = [] if is_required else [(b'', None)]
    if JSON in types:
        requests += [(value, JSON) for value in values]
    if 'text/xml' in types:
        requests.append((b'<a/>', 'text/xml'))
    if FORM in types:
        styles = [{}, {'explode': False}, {'style': 'deepObject'}, {'contentType': JSON}]
        encoding = {name: generator.choice(styles) for name in schema['properties']}
        post['requestBody']['content'][FORM]['encoding'] = encoding
        for value in values:
            pairs = [pair for name in value for pair in form_pairs(name, value[name], encoding.get(name, {}))]
            requests.append((urlencode(pairs).encode(), FORM))
    return post, requests


@pytest.mark.parametrize('seed', [0, *(pytest.param(seed, marks=pytest.mark.slow) for seed in range(1, 10))])
def test_valid_requests_are_forwarded(start_gate, upstream, tmp_path, seed):
    mark = upstream.mark()
    generator = Generator(seed)
    cases = {f'/p{index}': make_operation(generator) for index in range(30)}
    content = document({path: post for path, (post, _) in cases.items()}, components={'schemas': generator.schemas})
    imported = run_import(tmp_path, content, name='api')
    assert run_import(tmp_path, yaml.dump(content, sort_keys=False), name='api').stdout == imported.stdout
    assert imported.stdout.count('\n    fields:') > 20 and 'invalid' not in imported.stderr
    gate = serve(start_gate, upstream, imported)
    for path, (post, requests) in cases.items():
        for body, media_type in requests:
            response = send(gate, f'{path}?id=1', body, media_type)
            assert response.status == 201, f'{response.body} for {str(body)[:500]} under {post}'
    assert upstream.effects(since=mark) == sum(len(requests) for _, requests in cases.values())
