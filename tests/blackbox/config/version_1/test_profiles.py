"""The cases of ../test_profiles.py that only version 1 has."""
import pytest

from harness.gate import command
from harness.upstream import answer, drop
from harness.waiting import eventually

from .. import test_profiles
from ..test_profiles import action_of

own = test_profiles.own
serve = test_profiles.serve


def test_serve_needs_no_file(start_gate, upstream):
    gate = start_gate(upstream, options=['--profile', 'resend'])
    upstream.plan('/emails', drop())
    email = {'subject': 'Hello'}
    assert gate.post('/emails', json=email).status >= 500
    assert eventually(lambda: gate.post('/emails', json=email).status == 201)
    assert len({request.get('Idempotency-Key') for request in upstream.seen('/emails')}) == 1


def test_a_profile_brings_repeat_detection_and_transparent_mode(serve, upstream, token):
    gate, mark = serve(client_mode='auto', without_token='auto'), upstream.mark()
    assert [gate.post('/notes').status for _ in range(2)] == [201, 201]
    assert gate.post('/orders').status == 201
    assert gate.post('/orders').slug == 'possible-repeat'
    assert gate.post('/search').operation is None
    assert upstream.effects(since=mark) == 4
    upstream.plan('/other', answer(502, body=b'from the upstream'))
    assert gate.post('/other', token).body == b'from the upstream'


def test_the_users_settings_win_and_null_removes(serve, upstream, token):
    gate = serve({'downstream_key': 'X-Mine', 'reads': None}, client_mode='native', without_token='refuse',
                 actions={'notes.create': None, 'orders.create': {'response': False}})
    assert gate.post('/search').slug == 'key-missing'
    assert action_of(gate, gate.post('/notes', token)) is None
    order = gate.operation(gate.post('/orders', token + '2').operation)
    assert (order['action'], order.get('reference')) == ('orders.create', None)
    assert upstream.last('/orders').get('X-Mine') and not upstream.last('/orders').get('X-Key')


@pytest.mark.parametrize('name, message', [('gitea', '--upstream URL'), ('strpie', 'did you mean stripe?')])
def test_a_mistake_on_the_command_line_names_the_fix(name, message):
    done = command('serve', '--profile', name)
    assert (done.returncode, message in done.stderr) == (2, True), done.stderr
