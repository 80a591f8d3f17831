"""Which writes a restarted task takes for sign-ins, and so sends again."""
from harness.upstream import answer

from .test_task import json_answer, shared, start

__all__ = ['shared', 'start']

JWT = 'eyJhbGciOiJIUzI1NiJ9.eyJzdWIiOiIxIn0.c2ln'
OPAQUE = 'b00db39f948d13ea1e59b4d6fce56389'
PASSWORD = {'username': 'ann', 'password': 'hunter2'}
COOKIE = json_answer(200, {'id': 1}, ('Set-Cookie', 'sid=1'))
TOKEN = json_answer(200, {'token': OPAQUE})


def assert_sent(start, server, cases, times):
    runs = start('--exact'), start('--exact')
    for number, (target, body, response) in enumerate(cases):
        target = f'/{number}{target}'
        path = target.partition('?')[0]
        server.always(path, response)
        assert [each.send(target, body)[0] for each in runs] == [200, 200], target
        assert server.effects(path) == times, target


def test_tokens_of_any_shape_are_fetched_again(start, plain):
    cases = [(path, body, json_answer(200, response)) for path, body, response in [
        ('/api/token/', PASSWORD, {'access': JWT, 'refresh': JWT}),
        ('/api/token/refresh/', {'refresh': JWT + 'A'}, {'access': JWT + 'B'}),
        ('/accounts/a:generateAccessToken', {}, {'accessToken': OPAQUE}),
        ('/admin/token', PASSWORD, OPAQUE),
        ('/session', {}, {'value': OPAQUE}),
        ('/sessions', {}, {'sessionKey': OPAQUE}),
        ('/sessions', {}, {'api_key': OPAQUE}),
        ('/sessions', {}, {'token': {'value': OPAQUE}}),
        ('/access/ticket', PASSWORD, {'data': {'ticket': OPAQUE}}),
        ('/tokens', {}, {'data': [{'token': OPAQUE}]}),
        ('/rpc', {'jsonrpc': '2.0', 'method': 'user.login', 'params': PASSWORD}, {'jsonrpc': '2.0', 'result': OPAQUE})]]
    assert_sent(start, plain, [*cases, ('/issueToken', {}, answer(200, body=OPAQUE.encode()))], 2)


def test_sign_ins_with_other_names_run_again(start, plain):
    cases = [(path, PASSWORD, COOKIE) for path in (
        '/j_security_check', '/api.php?action=login', '/api/auth/local', '/api/auth/callback/credentials',
        '/auth/sign-in/email', '/access/ticket', '/login_submit')]
    cases += [(path, {}, TOKEN) for path in (
        '/auth/token/create', '/auth/jwt/create', '/login.cgi', '/login-request', '/loginCustomer')]
    assert_sent(start, plain, cases, 2)


def test_doubtful_writes_are_replayed(start, plain):
    cases = [(path, PASSWORD, TOKEN) for path in (
        '/users', '/auth/users', '/auth-users', '/auth/create', '/auth/local/register', '/auth/sign-up/email',
        '/auth.signup', '/authRegister', '/login/signup.php', '/api.php?action=createaccount', '/users/me/meetings',
        '/sessions/7/email')]
    cases += [(path, {}, COOKIE) for path in (
        '/deploy/auth-service', '/send-login-email', '/auth/email', '/events?action=login', '/access/ticket')]
    cases += [('/deploy/auth-service', {'secrets': ['db']}, COOKIE)]
    cases += [(path, {'user': JWT}, json_answer(200, response)) for path, response in [
        ('/checkout/sessions', {'id': 'cs_1', 'client_secret': None, 'url': f'https://pay.test/{JWT}A', 'user': JWT}),
        ('/chat/sessions', OPAQUE), ('/reports/refresh', {'result': OPAQUE}), ('/session', {'id': OPAQUE}),
        ('/sessions', {'key': 'WEB-1', 'project_key': 'WEB'}), ('/orders', {'access': JWT + 'A'})]]
    assert_sent(start, plain, cases, 1)
