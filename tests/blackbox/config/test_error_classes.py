"""An upstream's error classes apply to all its writes: declared, undeclared and GraphQL."""
import gzip
import json

import pytest

from harness.gate import command
from harness.rules import MEDIA, ruled, said
from harness.upstream import answer

CLASSES = {
    'client_mode': 'transparent', 'graphql': ['/graphql'],
    'failed_when': [{'at': '/ok', 'is': False}, {'at': '/errors/0/type', 'in': ['FORBIDDEN', 'UNPROCESSABLE']}],
    'unknown_when': [{'at': '/error', 'is': 'fatal_error'}],
    'not_sent_when': [{'status': 403, 'header': 'X-RateLimit-Remaining', 'is': 0},
                      {'at': '/errors/0/message', 'contains': 'too quickly'},
                      {'at': '/error', 'is': 'slow_down'}],
}
ACTIONS = {'notes.create': {'route': 'POST /notes/{id}', 'failed_when': [{'at': '/declined'}],
                            'not_sent_when': [{'at': '/error', 'is': 'busy'}]}}
QUOTA = [*MEDIA, ('X-RateLimit-Remaining', '0')]
ONE, TWO = 'mutation { a { id } }', 'mutation { a { id } b { id } }'


@pytest.fixture(scope='module')
def config_of_file(upstream):
    return ruled({'url': upstream.url, **CLASSES},
                 {**ACTIONS, 'once': {'route': 'POST /once/{id}', 'unique': {'by': ['id']}}}, undeclared='keyed')


def error(*path, type='FORBIDDEN', message='no'):
    return {'type': type, 'message': message, **({'path': list(path)} if path else {})}


def attempt_twice(gate, upstream, path, token, first, body):
    """Returns the first response, and how many of the two attempts reached the upstream."""
    mark = upstream.mark()
    upstream.plan(path, first)
    responses = [gate.post(path, token, json=body) for _ in range(2)]
    return responses[0], len(upstream.seen(path, mark))


@pytest.mark.parametrize('prefix', ['/notes', '/undeclared', '/once'])
@pytest.mark.parametrize('status, body, state, by_key, by_business_key', [
    (200, {'ok': False, 'error': 'no_channel'}, 'failed', 1, 2),
    (200, {'ok': False, 'error': 'fatal_error'}, 'unknown', 1, 1),
    (400, {'ok': False, 'error': 'fatal_error'}, 'unknown', 1, 1),
    (200, {'ok': False, 'error': 'slow_down'}, 'queued', 2, 2),
    (400, {'error': 'slow_down'}, 'queued', 2, 2),
    (429, {'ok': False}, 'queued', 2, 2),
    (500, {'ok': False, 'error': 'slow_down'}, 'unknown', 1, 1),
])
def test_a_class_decides_whether_the_retry_runs(gate, upstream, token, number, prefix, status, body, state, by_key,
                                                by_business_key):
    """The client gets the upstream's own response in each class."""
    first, sent = attempt_twice(gate, upstream, f'{prefix}/{number}', token, said(body, status), {})
    assert (first.status, first.json(), first.state) == (status, body, state)
    assert sent == (by_business_key if prefix == '/once' else by_key)


@pytest.mark.parametrize('first, state, attempts', [
    (answer(403, QUOTA, b'{}'), 'queued', 2),
    (answer(403, [('X-RateLimit-Remaining', '10')]), 'failed', 1),
    (answer(201, QUOTA), 'completed', 1),
    (answer(200, [*MEDIA, ('Content-Encoding', 'gzip')], gzip.compress(b'{"ok": false}')), 'failed', 1),
    (answer(200, MEDIA, b'{"ok": true, "ok": false}'), 'unknown', 1),
    (answer(200, MEDIA, b'{"ok": fal'), 'unknown', 1),
    (said({'ok': False, 'error': 'busy'}), 'queued', 2),
    (said({'declined': True}), 'failed', 1),
])
def test_headers_unclear_bodies_and_the_actions_own_conditions(gate, upstream, token, number, first, state, attempts):
    response, sent = attempt_twice(gate, upstream, f'/notes/{number}', token, first, {})
    assert (response.state, sent) == (state, attempts)


@pytest.mark.parametrize('document, status, body, state', [
    (ONE, 200, {'data': {'a': None}, 'errors': [error('a')]}, 'failed'),
    (ONE, 200, {'data': None, 'errors': [error()]}, 'failed'),
    (ONE, 200, {'data': {'a': None}, 'errors': [error('a', type='UNPROCESSABLE', message='too quickly')]}, 'queued'),
    (TWO, 400, {'errors': [error(message='too quickly')]}, 'queued'),
    (TWO, 200, {'data': {'a': None, 'b': None}, 'errors': [error('a'), error('b')]}, 'failed'),
    (ONE, 200, {'data': {'a': None}, 'errors': [error('a'), error('a', type='INTERNAL')]}, 'unknown'),
    (ONE, 200, {'data': {'a': None}, 'errors': [error('a', 'id')]}, 'unknown'),
    (TWO, 200, {'data': None, 'errors': [error('b')]}, 'unknown'),
    (TWO, 400, {'data': None, 'errors': [error('b', message='too quickly')]}, 'unknown'),
    (TWO, 200, {'data': {'a': None, 'b': None}, 'errors': [error('b'), error('b')]}, 'unknown'),
    (TWO, 200, {'data': {'a': {'id': 1}, 'b': None}, 'errors': [error('b', message='too quickly')]}, 'completed'),
])
def test_a_graphql_refusal_counts_only_if_nothing_can_have_executed(gate, upstream, token, number, document, status,
                                                                    body, state):
    request = {'query': document, 'variables': {'n': number}}
    response, sent = attempt_twice(gate, upstream, '/graphql', token, said(body, status), request)
    assert (response.json(), response.state, sent) == (body, state, 2 if state == 'queued' else 1)


def test_mistakes_are_named(tmp_path):
    (tmp_path / 'gate.yaml').write_text(ruled({
        'url': 'http://127.0.0.1:9', 'failed_when': [{'status': 403, 'at': '/a'}],
        'not_sent_when': [{'header': 'Retry-After'}, {'status': 403, 'header': 'A', 'at': '/a'}, {'status': 403}]},
        {}, version=2))
    errors = json.loads(command('config', 'check', 'gate.yaml', '--json', cwd=tmp_path).stdout)['errors']
    expected = ['only allowed in not_sent_when', 'needs a status', 'both `at` and `header`', 'has no `at`']
    assert len(errors) == len(expected) and all(text in error['what'] for text, error in zip(expected, errors))
