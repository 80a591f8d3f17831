"""What makes two writes of a run the same: all of them come from one user."""
import itertools
import json
import os
import subprocess
import uuid

import pytest

from harness.upstream import Hold, answer, drop, held
from harness.waiting import eventually

HOST = ('--host', 'localhost')
BODY = ('--json', '{"title": "a"}')
signatures = itertools.count()


def bearer(token='one'):
    return '-H', f'Authorization: Bearer {token}'


def sigv4(key='AKIDONE', region='us-east-1'):
    return '-H', (f'Authorization: AWS4-HMAC-SHA256 Credential={key}/20260101/{region}/sqs/aws4_request, '
                  f'SignedHeaders=host, Signature={next(signatures):064x}')


def hmac():
    return '-H', 'X-Api-Key: one', '-H', f'X-Signature: {next(signatures)}'


def sdk_key(prefix='stripe-node-retry-'):
    return *bearer(), '-H', f'Idempotency-Key: {prefix}{uuid.uuid4()}'


class Client:
    def __init__(self, shell, server, *options):
        self.shell, self.server, self.run = shell, server, shell.open(*options or HOST)

    def write(self, *arguments, path='/x', **options):
        body = () if {'--json', '-d'} & set(arguments) else BODY
        return self.run.curl(*arguments, *body, f'http://localhost:{self.server.port}{path}', **options)

    def start(self, *arguments, path='/x'):
        hold = Hold()
        self.server.plan(path.partition('?')[0], held(hold))
        process = self.write(*arguments, path=path, wait=False)
        hold.wait_entered()
        return process, hold

    def lose(self, *arguments, path='/x'):
        process, hold = self.start(*arguments, path=path)
        process.kill()
        process.wait()
        hold.release()
        return eventually(lambda: (newest := self.newest())['state'] != 'running' and newest)['id']

    def newest(self):
        return self.shell.ask('op', 'list')['operations'][0]

    @property
    def effects(self):
        return self.server.effects('/x')


@pytest.fixture
def client(shell, plain):
    return Client(shell, plain)


@pytest.mark.parametrize('renewed', [sigv4, hmac, sdk_key])
def test_new_signature_or_sdk_key_is_a_retry_only_of_a_lost_or_unknown_write(client, renewed):
    client.lose(*renewed())
    status, body = client.write(*renewed())
    assert (status, json.loads(body)['id'], client.effects) == (201, 'obj_1', 1)
    process, hold = client.start(*renewed())
    assert client.write(*renewed())[0] == 201
    hold.release()
    assert process.wait() == 0 and client.effects == 3
    client.server.plan('/x', drop())
    assert client.write(*renewed())[0] == 504
    status, body = client.write(*renewed())
    assert (status, client.effects) == (409, 4) and 'outcome-unknown' in body
    subprocess.run(['counterfoil', 'op', 'repeat', client.newest()['id']], env=client.run.env, check=True)
    assert (client.write(*renewed())[0], client.effects) == (201, 5)


def test_sdk_key_still_replays_its_own_call(client):
    """Also the key that only got a replay. After the SDK's own retry, a new call is a new write."""
    first, second = sdk_key(), sdk_key()
    client.lose(*first)
    assert [client.write(*key)[0] for key in (second, second, first)] == [201] * 3 and client.effects == 1
    third = sdk_key()
    client.lose(*third)
    assert [client.write(*key)[0] for key in (third, sdk_key())] == [201] * 2 and client.effects == 3


def test_sdk_key_after_a_rate_limit_gets_its_own_operation(client):
    client.server.plan('/x', answer(429, works=False))
    assert client.write(*sdk_key())[0] == 429
    key = sdk_key()
    assert [client.write(*key)[0] for _ in range(2)] == [201] * 2 and client.effects == 1


@pytest.mark.slow
def test_bare_uuid_of_a_stripe_sdk_is_held_after_a_lost_or_unknown_write(client):
    """Its caller may have chosen it, so it gets no replay. Newer SDKs draw UUIDs without a version."""
    def call(key=None):
        key = key or uuid.UUID(bytes=os.urandom(16))
        return *bearer(), '-A', 'Stripe/v1 PythonBindings/15.6.1', '-H', f'Idempotency-Key: {key}'

    first = call()
    client.lose(*first)
    status, body = client.write(*call())
    assert (status, client.effects) == (409, 1) and 'not a bare UUID' in body and 'obj_1' in body
    assert [client.write(*each)[0] for each in (first, call(), call('order-2'))] == [201] * 3 and client.effects == 3
    client.server.plan('/x', drop())
    assert [client.write(*call())[0] for _ in range(2)] == [504, 409] and client.effects == 4
    subprocess.run(['counterfoil', 'op', 'repeat', client.newest()['id']], env=client.run.env, check=True)
    assert (client.write(*call())[0], client.effects) == (201, 5)


def test_any_other_key_is_a_new_write(client):
    client.lose(*sdk_key(prefix=''))
    assert (client.write(*sdk_key(prefix=''))[0], client.effects) == (201, 2)


@pytest.mark.parametrize('renewed', [sigv4, sdk_key])
def test_guard_holds_a_delivered_write_however_it_is_signed(shell, plain, renewed):
    client = Client(shell, plain, *HOST, '--guard', 'POST /x')
    assert [client.write(*renewed())[0] for _ in range(2)] == [201, 409] and client.effects == 1


def test_other_credential_is_held_and_learns_nothing(client):
    """The same goes for a session header, another access key or region, and a key in the query."""
    session = [(*bearer(), '-H', f'Kubectl-Session: {n}') for n in (1, 2)]
    cases = [(bearer(), bearer('two'), '', ''), (*session, '', ''), (sigv4(), sigv4('AKIDTWO'), '', ''),
             (sigv4(), sigv4(region='eu-west-1'), '', ''), ((), (), '?n=1&api_key=a', '?n=1&api_key=b'),
             ((), (), '?key=a&timestamp=1&signature=a', '?key=a&timestamp=2&signature=b')]
    for n, (first, second, query, other_query) in enumerate(cases):
        body = ('-d', f'n={n}')
        lost = client.lose(*first, *body, path='/x' + query)
        status, refusal = client.write(*second, *body, '-i', path='/x' + other_query)
        assert status == 409 and 'possible-repeat' in refusal and lost not in refusal and 'obj_' not in refusal
        assert client.write(*first, *body, path='/x' + query)[0] == 201 and client.effects == 2 * n + 1
        assert client.write(*second, *body, path='/x' + other_query)[0] == 201 and client.effects == 2 * n + 2


def test_other_credential_is_not_told_to_stop_while_the_write_runs(client):
    process, hold = client.start(*bearer())
    process.kill()
    process.wait()
    status, refusal = client.write(*bearer('two'))
    assert (status, json.loads(refusal)['retry']['advice']) == (409, 'wait')
    hold.release()


@pytest.mark.slow
def test_surrounding_white_space_is_held_but_other_content_runs(client):
    for first, padded, other in [(('--json', '{"a": ["b c"]}'), ('--json', '{"a": [" b c\\n"]}'), '{"a": ["b  c"]}'),
                                 (('-d', 'a=b&c=d'), ('-d', 'a=b%0A&c=+d'), 'a=b&c=d%2B')]:
        before = client.effects
        client.lose(*bearer(), *first)
        status, refusal = client.write(*bearer(), *padded)
        assert (status, client.effects) == (409, before + 1) and 'white space' in refusal
        assert (client.write(*bearer(), first[0], other)[0], client.effects) == (201, before + 2)


def test_idempotent_or_other_tenants_write_is_not_held(client):
    client.lose(*bearer(), '-X', 'PUT')
    assert client.write(*bearer('two'), '-X', 'PUT')[0] == 201
    client.lose(*bearer(), '-H', 'Stripe-Account: a')
    assert (client.write(*bearer(), '-H', 'Stripe-Account: b')[0], client.effects) == (201, 4)


@pytest.mark.parametrize('method, status, effects', [('PUT', 201, 3), ('POST', 409, 2)])
def test_write_by_another_account_ends_the_replay(client, method, status, effects):
    on, off = (('-X', method, '-d', f'k={value}') for value in ('on', 'off'))
    client.lose(*bearer(), *on)
    assert client.write(*bearer('two'), *off)[0] == 201
    assert (client.write(*bearer(), *on)[0], client.effects) == (status, effects)


@pytest.mark.parametrize('change', ['profile', 'file'])
def test_later_run_with_other_settings_recognises_the_retry(shell, plain, change):
    path, host = '/api/v1/repos/o/r/issues', f'localhost:{plain.port}'
    first = Client(shell, plain)
    plain.plan(path, drop())
    assert first.write(*bearer(), path=path)[0] == 504
    first.lose(*bearer(), '--json', '{"title": "b"}', path=path)
    first.run.end()
    shell.stop_gateway()
    declared = {'upstreams': {'git': {'url': f'http://{host}/api/v1', 'hosts': [host]}},
                'actions': {'issues': {'upstream': 'git', 'route': 'POST /repos/{owner}/{repo}/issues'}}}
    options = ('--profile', f'gitea={host}') if change == 'profile' else shell.configure(**declared)
    second = Client(shell, plain, *options)
    assert second.write(*bearer(), path=path)[0] == 409
    assert (second.write(*bearer(), '--json', '{"title": "b"}', path=path)[0], plain.effects(path)) == (201, 2)


@pytest.mark.parametrize('status', [401, 429])
def test_rejected_write_is_held_once_its_variant_is_unknown(client, status):
    """With Digest authentication, each attempt is an anonymous request and then one with a new credential."""
    client.server.plan('/x', answer(status, works=False), drop())
    assert [client.write(*credential)[0] for credential in ((), bearer())] == [status, 504]
    assert [client.write(*credential)[0] for credential in ((), bearer('two'))] == [409, 409]
    assert client.effects == 1


def test_idempotent_write_with_an_sdk_key_runs_again(client):
    put = (*sdk_key(), '-X', 'PUT')
    client.server.plan('/x', answer(503, works=False))
    assert [client.write(*put)[0] for _ in range(2)] == [503, 201] and client.effects == 1
    assert {f'Idempotency-Key: {seen.get("Idempotency-Key")}' for seen in client.server.seen('/x')} == {put[3]}


@pytest.mark.parametrize('fate', ['left', 'unknown'])
def test_retry_of_the_older_of_two_parallel_writes_is_stopped(client, fate):
    hold = Hold()
    client.server.plan('/x', held(hold, drop()) if fate == 'unknown' else held(hold))
    older = client.write(*sigv4(), wait=False)
    hold.wait_entered()
    assert client.write(*sigv4())[0] == 201
    if fate == 'left':
        older.kill()
        older.wait()
    hold.release()
    older.wait()
    eventually(lambda: 'running' not in [each['state'] for each in client.shell.ask('op', 'list')['operations']])
    assert (client.write(*sigv4())[0], client.effects) == (409, 2)


def test_dropped_idempotent_write_closes_the_connection(client):
    """Clients such as Ruby's and Perl's then send it again by themselves."""
    client.server.plan('/x', drop())
    assert client.write(*bearer(), '-X', 'PUT')[0] == 0
    assert (client.write(*bearer(), '-X', 'PUT')[0], client.effects) == (201, 2)
