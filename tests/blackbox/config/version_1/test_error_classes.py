"""The cases of ../test_error_classes.py that only version 1 has."""
import json

import pytest

from harness.gate import command
from harness.rules import ruled, said

from ..test_error_classes import ACTIONS, CLASSES, attempt_twice


@pytest.fixture(scope='module')
def config_of_file(upstream):
    return ruled({'url': upstream.url, 'without_token': 'generate', **CLASSES},
                 {'notes.create': {**ACTIONS['notes.create'], 'repeatable': True}})


def test_mistakes_are_named(tmp_path):
    (tmp_path / 'gate.yaml').write_text(ruled({
        'url': 'http://127.0.0.1:9', 'failed_when': [{'status': 403, 'at': '/a'}],
        'not_sent_when': [{'header': 'Retry-After'}, {'status': 403, 'header': 'A', 'at': '/a'}, {'status': 403}],
        'edits': ['PATCH /a if b', 'PATCH /a unless', 'PATCH /a unless /b', 'mutation a.b', 'updateIssue']}, {}))
    errors = json.loads(command('config', 'check', 'gate.yaml', '--json', cwd=tmp_path).stdout)['errors']
    expected = ['only allowed in not_sent_when', 'needs a status', 'both `at` and `header`', 'has no `at`',
                *['is not an edit'] * 4, 'not a method followed by a path']
    assert len(errors) == len(expected) and all(text in error['what'] for text, error in zip(expected, errors))


@pytest.mark.parametrize('prefix', ['/notes', '/undeclared'])
@pytest.mark.parametrize('status, body, state, with_key, without_key', [
    (200, {'ok': False, 'error': 'no_channel'}, 'failed', 1, 2),
    (200, {'ok': False, 'error': 'fatal_error'}, 'unknown', 1, 1),
    (400, {'ok': False, 'error': 'fatal_error'}, 'unknown', 1, 1),
    (200, {'ok': False, 'error': 'slow_down'}, 'queued', 2, 2),
    (400, {'error': 'slow_down'}, 'queued', 2, 2),
    (429, {'ok': False}, 'queued', 2, 2),
    (500, {'ok': False, 'error': 'slow_down'}, 'unknown', 1, 1),
])
def test_a_class_decides_whether_the_retry_runs(gate, upstream, token, number, prefix, status, body, state, with_key,
                                                without_key):
    """The client gets the upstream's own response in each class."""
    for key, attempts in (token, with_key), (None, without_key):
        first, sent = attempt_twice(gate, upstream, f'{prefix}/{number}{bool(key)}', key, said(body, status), {})
        assert (first.status, first.json(), first.state, sent) == (status, body, state, attempts)
