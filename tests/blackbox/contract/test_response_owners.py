"""Two users of one account: a stored response goes only to the one that made the write, by every route."""
import contextlib
import itertools
import json
import sqlite3
import urllib.parse
import uuid

import pytest

from harness.clock import stored_seconds
from harness.mcp import operation
from harness.mcp_http import MODERN, HttpClient
from harness.postgres import ON_POSTGRES
from harness.upstream import Hold, answer, held
from harness.waiting import eventually

STATUS = '/.counterfoil/operations'
PRIVATE = b'confidential'
CREATED = answer(201, [('Content-Type', 'application/json'), ('Location', '/confidential')], b'{"id": "confidential"}')
ACTIONS = {
    'pay': {'route': 'POST /pay', 'unique': {'by': ['invoice']}, 'response': {'reference': '/id'}},
    'renew': {'route': 'POST /renew', 'unique': {'by': ['invoice']}, 'may_differ': ['password', 'access_token']},
    'note': {'route': 'POST /note', 'unique': {'by': ['invoice']}, 'may_differ': ['memo']},
    'brief': {'route': 'POST /brief', 'unique': {'by': ['invoice'], 'for': f'{stored_seconds(5)}s'}},
    'content': {'route': 'POST /content', 'unique': {'per': 'content'}},
    'timed': {'route': 'POST /timed', 'unique': {'per': 'content', 'for': f'{stored_seconds(5)}s'}},
    'keyed': {'route': 'POST /keyed'},
    'room': {'route': 'POST /rooms/{token}', 'unique': {'by': ['invoice']}},
    'hook': {'route': 'POST /services/T1/B1/abc'},
    'bot': {'route': 'POST /{bot}/send', 'unique': {'by': ['invoice']}},
}
BOT = '/bot1234567:AAHk3vQ9xLm2Rt7YpB4nWc8Hd5Js1Fg6Ua0'
FORM = {'Content-Type': 'application/x-www-form-urlencoded'}


class User:
    """Has the account's API key, and names itself to the upstream with `headers`, `query` or `fields`."""

    def __init__(self, gate, key, headers=(), query=(), fields=(), is_form=False):
        self.gate, self.headers = gate, {'Counterfoil-Key': key, **dict(headers)}
        self.query, self.fields, self.is_form = dict(query), dict(fields), is_form

    def write(self, path, invoice, token=None, **more):
        body, target = {'invoice': invoice, **self.fields, **more}, self.target(path)
        if self.is_form:
            form = urllib.parse.urlencode(body).encode()
            return self.gate.post(target, token, headers=self.headers | FORM, body=form)
        return self.gate.post(target, token, headers=self.headers, json=body)

    def target(self, path, **more):
        return f'{path}?{urllib.parse.urlencode(more | self.query)}'.rstrip('?')

    def get(self, path='', **more):
        return self.gate.get(self.target(STATUS + path, **more), headers=self.headers)

    def looks(self, id, invoice, token):
        """What each query of the status API gives, and then the gateway's own tool."""
        responses = [self.get(f'/{id}/response'), self.get(f'/{id}'), self.get(f'/{id}', wait=1), self.get(),
                     self.get(token=token), self.get(business_key=invoice)]
        tools = HttpClient(self.gate, '', MODERN, self.headers['Counterfoil-Key'])
        return [each.head + each.body for each in responses] + [
            json.dumps(tools.call('counterfoil_status', **named)).encode()
            for named in ({'operation': id}, {'token': token}, {'business_key': invoice})]


IN_HEADERS = {
    'bearer': lambda value: {'headers': {'Authorization': f'Bearer {value}'}},
    'cookie': lambda value: {'headers': {'Cookie': f'session={value}'}},
    'api_key': lambda value: {'headers': {'X-Api-Key': value}},
    'tenant': lambda value: {'headers': {'Stripe-Account': value}},
    'unknown_header': lambda value: {'headers': {'X-Branch': value}},
}
IN_QUERY = {
    'query_name': lambda value: {'query': {'access_token': value}},
    'query_shape': lambda value: {'query': {'u': f'ghp_{value}0a1B2c3D4e5F6g7H8i9J'}},
}
IN_BODY = {
    'password': lambda value: {'fields': {'password': value}},
    'nested': lambda value: {'fields': {'login': [{'client_secret': value}]}},
    'labelled': lambda value: {'fields': {'setting': {'name': 'DB_PASSWORD', 'value': value}}},
    'in_text': lambda value: {'fields': {'dsn': f'host=db password={value}'}},
    'form': lambda value: {'fields': {'user[password]': value}, 'is_form': True},
}
SIGNED = {
    'signature': lambda value: {'headers': {'X-Hub-Signature-256': value}},
    'signing_key': lambda value: {'headers': {
        'Authorization': 'AWS4-HMAC-SHA256 Credential=AKIAFIRST/20270101/us-east-1/bank/aws4_request, '
                         f'SignedHeaders=x-amz-date, Signature={value.encode().hex():0>64}'}},
}
SECRETS = IN_HEADERS | IN_QUERY | IN_BODY


@pytest.fixture(scope='module')
def config_of_file(upstream):
    return json.dumps({'version': 2, 'upstreams': {'default': {'url': upstream.url}}, 'undeclared': 'record',
                       'actions': ACTIONS})


@pytest.fixture
def user(gate, upstream):
    for name in *ACTIONS, 'undeclared':
        upstream.always(f'/{name}', CREATED)
    key = gate.key(f'shop-{uuid.uuid4().hex[:8]}', 'bot')['key']
    return lambda **named: User(gate, key, **named)


def shows(response):
    return PRIVATE in response.head + response.body


@pytest.mark.every_case
@pytest.mark.parametrize('path', ['/pay', '/keyed'])
@pytest.mark.parametrize('kind', SECRETS)
def test_another_user_gets_nothing_of_the_response(user, upstream, token, kind, path):
    since, ann = upstream.mark(), user(**SECRETS[kind]('ann'))
    first = ann.write(path, token, token)
    assert shows(first)
    for other in user(), user(**SECRETS[kind]('bob')):
        assert not shows(other.write(path, token, token))
        assert not [seen for seen in other.looks(first.operation, token, token) if PRIVATE in seen]
    again = ann.write(path, token, token)
    assert (again.outcome, again.body, upstream.effects(path, since)) == ('replayed', first.body, 1)


@pytest.mark.every_case
@pytest.mark.parametrize('path', ['/pay', '/keyed'])
@pytest.mark.parametrize('kind', SECRETS)
def test_what_the_status_api_gives_the_owner(user, token, kind, path):
    ann = user(**SECRETS[kind]('ann'))
    first = ann.write(path, token, token)
    stored = ann.get(f'/{first.operation}/response')
    assert ann.get(f'/{first.operation}').json()['state'] == 'completed'
    assert stored.slug == 'response-withheld' if kind in IN_BODY else stored.body == first.body


@pytest.mark.every_case
@pytest.mark.parametrize('path', ['/pay', '/keyed'])
@pytest.mark.parametrize('kind', SIGNED)
def test_a_status_query_needs_the_signature_but_a_retry_may_sign_again(user, upstream, token, kind, path):
    since, ann, again = upstream.mark(), user(**SIGNED[kind]('ann')), user(**SIGNED[kind]('later'))
    first = ann.write(path, token, token)
    for other in user(), again:
        assert not [seen for seen in other.looks(first.operation, token, token) if PRIVATE in seen]
    assert again.get(f'/{first.operation}/response').slug == 'response-withheld'
    assert ann.get(f'/{first.operation}/response').body == again.write(path, token, token).body == first.body
    assert shows(first) and upstream.effects(path, since) == 1


@pytest.mark.every_case
@pytest.mark.parametrize('path', ['/rooms/opensesame', f'{BOT}/send', '/services/T1/B1/abc'])
def test_only_a_repeat_shows_a_secret_in_the_path(user, upstream, token, path):
    upstream.always(path, CREATED)
    since, first = upstream.mark(), user().write(path, token, token)
    assert not [seen for seen in user().looks(first.operation, token, token) if PRIVATE in seen]
    assert user().get(f'/{first.operation}/response').slug == 'response-withheld'
    assert shows(user().write(path, token, token)) and upstream.effects(path, since) == 1


def test_a_recorded_write_with_a_signature_or_a_secret_in_its_path(user, upstream):
    upstream.always(f'{BOT}/undeclared', CREATED)
    assert shows(user().write(f'{BOT}/undeclared', 1))
    assert shows(user(**SIGNED['signature']('ann')).write('/undeclared', 1))
    both = eventually(lambda: len(found := user().get(state='completed').json()['operations']) == 2 and found)
    assert not [seen for each in both for seen in user().looks(each['id'], '1', each['token']) if PRIVATE in seen]


def test_an_id_in_the_path_is_no_secret(user, upstream, token):
    upstream.always(path := f'/{uuid.uuid4()}/send', CREATED)
    assert shows(user().get(f'/{user().write(path, token).operation}/response'))


def test_a_random_key_is_not_given_away_with_the_state(user):
    """Whoever has such a key may leave out an unknown header, and the operation's ID is in logs."""
    key = str(uuid.uuid4())
    first = user(headers={'X-Branch': 'ann'}).write('/keyed', 1, key)
    assert not [seen for seen in user().looks(first.operation, '1', 'none') if PRIVATE in seen or key.encode() in seen]


@pytest.mark.parametrize('named', [{'fields': {'password': 'x'}}, {'query': {'access_token': 'x'}}])
def test_a_secret_that_may_differ_guards_nothing(user, token, named):
    first = user(**named).write('/renew', token)
    assert user().write('/renew', token).body == user().get(f'/{first.operation}/response').body == first.body


def test_another_field_that_may_differ_does_not_open_it(user, token):
    ann, bob = (user(fields={'password': name}) for name in ('ann', 'bob'))
    first = ann.write('/note', token, memo='a')
    assert ann.write('/note', token, memo='b').body == first.body
    assert not shows(bob.write('/note', token, memo='b')) and not shows(user().write('/note', token, memo='b'))


def test_ordinary_fields_are_no_secrets(user, token):
    fields = {'max_tokens': 5, 'author': 'a', 'commit': '3f786850e387550fdab836ed7e6dc881de23001b',
              'customer': 'cus_NffrFeUfNV2Hib', 'id': str(uuid.uuid4()), 'text': 'Reset the password, please.'}
    first = user(fields=fields, query={'expand': 'all'}).write('/pay', token)
    assert user().get(f'/{first.operation}/response').body == first.body


def test_a_user_who_waits_for_the_write_gets_nothing(user, upstream, token):
    upstream.plan('/pay', held(hold := Hold(), CREATED))
    ann = user(fields={'password': 'ann'}, headers={'Prefer': 'respond-async, wait=0'})
    with ann.gate.connect() as connection:
        body = json.dumps({'invoice': token, 'password': 'ann'}).encode()
        connection.send_request('POST', '/pay', [*ann.headers.items(), ('Content-Type', 'application/json')], body)
        hold.wait_entered()
        [running] = user().get(business_key=token).json()['operations']
        with ann.gate.connect() as waiting:
            waiting.send_request('GET', f'{STATUS}/{running["id"]}?wait=20', user().headers.items())
            hold.release()
            ended = waiting.read_response()
    assert ended.json()['state'] == 'completed' and not shows(ended)


@pytest.mark.every_case
@pytest.mark.parametrize('kind', SECRETS)
def test_a_recorded_write(user, kind):
    """A repeat would be sent, so the status API does not advise one."""
    ann = user(**SECRETS[kind]('ann'))
    first = ann.write('/undeclared', 1)
    [recorded] = eventually(lambda: ann.get(state='completed').json()['operations'])
    stored = ann.get(f'/{recorded["id"]}/response')
    assert stored.status == 410 and not shows(stored) if kind in IN_BODY else stored.body == first.body
    for other in user(), user(**SECRETS[kind]('bob')):
        assert not [seen for seen in other.looks(recorded['id'], '1', recorded['token']) if PRIVATE in seen]


@pytest.mark.every_case
@pytest.mark.parametrize('is_late', [False, True])
def test_a_repeat_is_advised_only_if_it_is_replayed(start_gate, config_of_file, upstream, clock, is_late):
    gate, advised = start_gate(None, config_of_file, env=clock.env), set()
    ann = User(gate, gate.key('shop', 'bot')['key'], fields={'password': 'ann'})
    writes = {}
    for case in itertools.product(['/brief', '/content', '/timed', '/keyed'], [201, 402], [True, False]):
        path, status, has_key = case
        if has_key or path != '/keyed':
            upstream.plan(path, answer(status))
            writes[case] = ann.write(path, str(case), f'key{path}-{status}' if has_key else None)
    clock.advance_stored(stored_seconds(5) if is_late else 0)
    since = upstream.mark()
    for case, first in writes.items():
        stored = ann.get(f'/{first.operation}/response')
        assert stored.slug in ('response-withheld', 'response-not-retained')
        if stored.slug == 'response-withheld':
            advised.add(case)
            again = ann.write(case[0], str(case), f'key{case[0]}-{case[1]}' if case[2] else None)
            assert (again.body, upstream.seen(since=since)) == (first.body, []), case
    assert {('/keyed', 201, True), ('/keyed', 402, True)} <= advised
    assert ({('/brief', 201, False), ('/timed', 201, False)} <= advised) != is_late


@pytest.mark.skipif(ON_POSTGRES, reason='edits the SQLite file')
def test_writes_that_were_stored_without_a_search_for_secrets(start_gate, config_of_file, upstream):
    """As by release 0.10.0. Only a write with a business key kept its fields' names."""
    upstream.always('/pay', CREATED)
    gate = start_gate(None, config_of_file)
    key = gate.key('shop', 'bot')['key']
    plain, ann = User(gate, key), User(gate, key, fields={'password': 'ann'})
    ordinary, secret = plain.write('/pay', 1), ann.write('/pay', 2)
    plain.write('/undeclared', 3)
    keyed, named = ann.write('/keyed', 4, 'four'), User(gate, key, headers={'Authorization': 'Bearer ann'})
    with_credential = named.write('/keyed', 5, 'five')
    gate.terminate()
    assert gate.wait_exit() == 0
    with contextlib.closing(sqlite3.connect(gate.data / 'counterfoil.db')) as db, db:
        db.create_function('unflagged', 1, lambda digests: bytes([digests[0] & ~(4 | 32)]) + digests[1:])
        db.execute('UPDATE operation SET header_digests = unflagged(header_digests)')
    gate.start()
    stored = [plain.get(f'/{each["id"]}/response') for each in plain.get().json()['operations']]
    assert [each.status for each in stored] == [403, 410, 403, 201] and stored[3].body == ordinary.body
    assert (ann.write('/pay', 2).body, ann.write('/keyed', 4, 'four').body) == (secret.body, keyed.body)
    assert named.get(f'/{with_credential.operation}/response').body == with_credential.body


def test_the_tools_give_a_result_to_the_same_call_only(user, gate, upstream, token):
    since, tools = upstream.mark(), HttpClient(gate, '', MODERN, user().headers['Counterfoil-Key'])
    first = tools.call('pay', invoice=token, password='ann')
    others = [tools.call('pay', invoice=token, password='bob'), tools.call('pay', invoice=token),
              tools.call('counterfoil_status', operation=operation(first)['id'])]
    assert 'confidential' in str(first) and 'confidential' not in str(others)
    assert tools.call('pay', invoice=token, password='ann')['structuredContent']['body'] == {'id': 'confidential'}
    assert upstream.effects('/pay', since) == 1
