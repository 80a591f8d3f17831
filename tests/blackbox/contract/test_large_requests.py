"""Declared writes that are expensive to read."""
import json

import pytest


@pytest.fixture
def post(start_gate, upstream):
    gate = start_gate(None, json.dumps({
        'version': 2, 'upstreams': {'default': {'url': upstream.url}}, 'limits': {'max_body': '10MiB'},
        'actions': {'import': {'route': 'POST /import/{case}', 'unique': {'by': ['ref']}}}}))
    key = gate.key('shop', 'bot')['key']
    return lambda path, **body: gate.post(path, headers=[('Counterfoil-Key', key)], json=body)


def test_graphql_variable_is_read_once(post, upstream):
    """Hashing it at each use would take many minutes, and so would searching for it among the others."""
    query = 'mutation($v: J) { add(ref: 1) { id(v: [' + '$v' * 200_000 + ']) } }'
    variables = {f'v{n}': 0 for n in range(50_000)} | {'v': 'x' * 1_000_000}
    assert post('/import/graphql', query=query, variables=variables).status == 201
    assert upstream.effects('/import/graphql') == 1


def test_too_many_values_are_no_overload(post, upstream):
    """A retry could never succeed."""
    response = post('/import/numbers', ref=1, rows=[1] * 1_100_000)
    assert response.status == 413 and b'limits.request_memory' in response.body
    assert not upstream.effects('/import/numbers')
