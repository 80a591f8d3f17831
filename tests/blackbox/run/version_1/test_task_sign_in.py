"""A restarted task sends a sign-in again. tests/vectors/request-kinds.json lists the names and tokens."""
from .test_task import json_answer, shared, start

__all__ = ['shared', 'start']

OPAQUE = 'b00db39f948d13ea1e59b4d6fce56389'
PASSWORD = {'username': 'ann', 'password': 'hunter2'}


def test_only_a_sign_in_runs_again(start, plain):
    runs = start('--exact'), start('--exact')
    for path, response, times in [('/admin/token', json_answer(200, OPAQUE), 2),
                                  ('/j_security_check', json_answer(200, {'id': 1}, ('Set-Cookie', 'sid=1')), 2),
                                  ('/auth/users', json_answer(200, {'token': OPAQUE}), 1)]:
        plain.always(path, response)
        assert [each.send(path, PASSWORD)[0] for each in runs] == [200, 200], path
        assert plain.effects(path) == times, path
