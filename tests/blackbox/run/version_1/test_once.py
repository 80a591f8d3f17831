"""`run --once`: an identical repeat gets the first response."""
import contextlib
import gzip
import json
import re
import shlex
import signal
import sqlite3
import uuid

import pytest

from harness.clock import stored_seconds
from harness.gate import BINARY
from harness.mcp import outcome
from harness.postgres import ON_POSTGRES
from harness.remote_mcp import returns
from harness.upstream import Hold, answer, drop, held
from harness.waiting import eventually

from .test_isolation import approve, operations, states
from .test_task import JSON, Attempt, json_answer, without_key

ONCE = ('--once', 'POST /x')
FIELDS = {'fields': {'name': {'type': 'string'}}, 'unknown_fields': 'keep'}
BODY_KEY = {'from': 'body', 'pointer': '/idempotency_key'}


def client_of(shell, server, *options, token='ann', task=None):
    """A new run, whose requests have this access token."""
    client = Attempt(shell, server, task, *options)
    client.token = f'Bearer {token}'
    return client


def created_id(client, *arguments, **headers):
    """Sends a write to /x that must succeed."""
    status, body = client.send('/x', *arguments, **headers)
    assert status == 201, body
    return body['id']


def keyed_body(key=None, **fields):
    """By default, its idempotency key is new and random."""
    return {'idempotency_key': key or str(uuid.uuid4()), **fields}


def allow_repeat(shell, operation):
    """Runs `op repeat`, which must succeed."""
    ran = shell.run('op', 'repeat', operation)
    assert ran.returncode == 0, ran.stderr


def operation_of(client):
    """Sends a write to /x."""
    return client.begin('/x').getresponse().getheader('Operation-Id')


@pytest.fixture
def start(file_shell, plain, request):
    """Tests share a gateway and may get the same port, so each has its own token."""
    def open_run(*options, token='ann', task=None):
        suffix = uuid.uuid5(uuid.NAMESPACE_URL, request.node.name).hex
        return client_of(file_shell, plain, *options, token=token + suffix, task=task and task + suffix)
    return open_run


@pytest.mark.parametrize('other', ['--guard', '--read', '--repeatable', '--idempotent'])
def test_repeat_gets_the_first_response(start, plain, other):
    """Also after another write, and whatever other option matches."""
    client = start(other, 'POST /x', *ONCE)
    assert [created_id(client, {'name': name}) for name in 'aaba'] == ['obj_1', 'obj_1', 'obj_2', 'obj_1']
    assert client.begin('/x', {'name': 'b'}).getresponse().getheader('Operation-Outcome') == 'reused'
    assert client.run.end().endswith(': 5 writes, 3 replayed')
    [line] = client.run.report
    assert 'not sent, because --once' in line and '(3 times)' in line
    assert plain.effects() == 2


def test_response_lasts_for_the_retention_period(shell, plain, clock):
    """It outlives the repeat window."""
    seconds = stored_seconds(5)
    shell.use(clock)
    options = (*shell.configure(repeat_window='1s', tokens={'retention': f'{seconds}s'}), *ONCE)
    client = client_of(shell, plain, *options)
    assert created_id(client) == 'obj_1'
    clock.advance_stored(1.1)
    assert created_id(client) == 'obj_1'
    clock.advance_stored(seconds)
    assert [created_id(client), created_id(client), plain.effects()] == ['obj_2', 'obj_2', 2]


def test_killed_gateway_and_nested_run(shell, plain):
    """The inner run has no option of its own."""
    host = ('--host', f'127.0.0.1:{plain.port}')
    curl = ('curl', '-sS', '--json', '{}', plain.url + '/x')
    first = shell.under((*host, *ONCE), curl).stdout
    shell.stop_gateway(signal.SIGKILL)
    assert shell.under((*host, *ONCE), (BINARY, 'run', '--host', 'localhost:1', '--', *curl)).stdout == first
    assert 'obj_1' in first and plain.effects() == 1


def test_run_without_the_option_does_not_replace_the_response(start, plain):
    """Its writes are sent, and the last one is refused."""
    client, other = start(*ONCE), start()
    assert [created_id(client), created_id(other)] == ['obj_1', 'obj_2']
    plain.plan('/x', answer(422, works=False))
    assert other.send('/x')[0] == 422 and created_id(client) == 'obj_1'


@pytest.mark.parametrize('failure', [
    answer(401), answer(422), answer(429), json_answer(200, {'ok': False}),
    answer(200, [*JSON, ('Content-Encoding', 'gzip')], gzip.compress(b'{"success": false}')),
], ids=['401', '422', '429', 'ok', 'gzip'])
def test_failure_is_not_remembered(start, plain, failure):
    """The first success is."""
    client = start(*ONCE)
    plain.plan('/x', failure, failure)
    assert client.send('/x')[0] == client.send('/x')[0] != 201
    assert created_id(client) == created_id(client) and len(plain.seen()) == 3


@pytest.mark.parametrize('key', [None, 'header', 'body'])
@pytest.mark.parametrize('status', [201, 422, 429])
def test_parallel_repeats_wait_for_the_first(start, plain, status, key):
    """If it fails, one of them is sent."""
    def begin():
        return client.begin('/x', keyed_body() if key == 'body' else {},
                            **({'Idempotency_Key': str(uuid.uuid4())} if key == 'header' else {}))
    client, hold = start(*ONCE), Hold()
    plain.plan('/x', held(hold, answer(status, works=status == 201)))
    first = begin()
    hold.wait_entered()
    others = [begin() for _ in range(6)]
    assert client.send('/other')[0] == 201
    hold.release()
    responses = [each.getresponse() for each in others]
    assert first.getresponse().status == status and {each.status for each in responses} == {201}
    assert len({each.read() for each in responses}) == plain.effects('/x') == 1


def test_only_a_chosen_key_makes_a_new_write(start, plain):
    """A random key changes with each call."""
    client = start(*ONCE)
    keys = [f'stripe-node-retry-{uuid.uuid4()}', str(uuid.uuid4()), uuid.uuid4().hex]
    assert {created_id(client, Idempotency_Key=key) for key in keys * 2} == {created_id(client)} == {'obj_1'}
    assert created_id(client, Idempotency_Key='order-2') == 'obj_2' and plain.effects() == 2


@pytest.mark.parametrize('rules', [
    None, FIELDS, {**FIELDS, 'token': {**BODY_KEY, 'scope': 'action'}},
    {'token': BODY_KEY, 'probe': {'get': '/by/{token}', 'found': {'status': 299}}},
], ids=['undeclared', 'fields', 'token', 'probe'])
def test_random_key_in_the_body(shell, plain, rules):
    """It counts like one in the header. A UUID in another field is data."""
    actions = {'actions': {'create': {'route': 'POST /x', **rules}}} if rules else {}
    client = client_of(shell, plain, *shell.configure(upstreams={'default': {'url': plain.url}}, **actions), *ONCE)
    assert {created_id(client, body) for body in [keyed_body(), keyed_body()] * 2} == {'obj_1'}
    names = [str(uuid.uuid4()) for _ in range(2)]
    others = [keyed_body('order-1'), keyed_body('order-2'), *(keyed_body(name, name=name) for name in names)]
    assert [created_id(client, body) for body in others] == ['obj_2', 'obj_3', 'obj_4', 'obj_5']
    plain.plan('/x', drop())
    client.send('/x', keyed_body(name='lost'))
    problem = client.send('/x', keyed_body(name='lost'))[1]
    assert plain.effects('/x') == 6
    allow_repeat(shell, re.search(r'op repeat (\w+)', problem['detail'])[1])
    assert len({created_id(client, keyed_body(name='lost')) for _ in range(2)}) == 1 and plain.effects('/x') == 7


@pytest.mark.slow
@pytest.mark.parametrize('options', [
    ('--once', '*'), pytest.param(('--task', 'job', '--exact'), marks=without_key)], ids=['once', 'exact'])
@pytest.mark.parametrize('profile', ['paypal', 'square'])
def test_random_key_in_other_places(shell, plain, options, profile):
    """A profile's own header or field, the query, or a field that an action compares."""
    def run_job(prefix):
        client = client_of(shell, plain, *file, *options)
        keys = [f'{prefix}{uuid.uuid4()}' for _ in range(3)]
        if profile == 'paypal':
            payment = client.send('/v2/checkout/orders', {'intent': 'CAPTURE'}, PayPal_Request_Id=keys[0])
        else:
            payment = client.send('/v2/payments', keyed_body(keys[0], amount_money={'amount': 1}))
        return [payment, client.send(f'/y?idempotency_key={keys[1]}'), client.send('/x', keyed_body(keys[2]))]
    file = shell.configure(upstreams={'default': {'url': plain.url, 'profile': profile}},
                           actions={'create': {'route': 'POST /x', **FIELDS}})
    assert run_job('') == run_job('') and plain.effects() == 3
    assert {status for status, _ in run_job('order:')} == {201} and plain.effects() == 6


def test_chosen_key_in_another_header_makes_a_new_write(start, plain):
    """The gateway does not take that header for the key, but the upstream does."""
    client, keys = start(*ONCE), ['order-1', 'order-2', 'order-1', str(uuid.uuid4()), str(uuid.uuid4())]
    assert [created_id(client, X_Idempotency_Key=key) for key in keys] == ['obj_1', 'obj_2', 'obj_1', 'obj_3', 'obj_3']
    assert plain.effects() == 3


def test_probe_asks_for_the_key_that_was_sent(shell, plain):
    """The first key is refused, and the response to the second is lost."""
    probe = {'get': '/by/{token}', 'found': {'status': 200}, 'absent': {'status': 404}}
    file = shell.configure(upstreams={'default': {'url': plain.url}},
                           actions={'create': {'route': 'POST /x', 'probe': probe}})
    client, keys = client_of(shell, plain, *file, *ONCE), [str(uuid.uuid4()) for _ in range(3)]
    plain.plan('/x', answer(429, works=False), drop())
    plain.always(f'/by/{keys[0]}', answer(404))
    plain.always(f'/by/{keys[1]}', json_answer(200, {'id': 'found'}))
    responses = [client.send('/x', Idempotency_Key=key)[1] for key in keys + keys[:1]]
    assert responses[2:] == [{'id': 'found'}] * 2 and plain.effects('/x') == 1


@pytest.mark.parametrize('prefix', ['', 'order-'])
def test_report_advises_it_only_for_random_keys(start, prefix):
    """The user of an unchanged program cannot make it keep its key."""
    client = start()
    for _ in range(2):
        created_id(client, Idempotency_Key=f'{prefix}{uuid.uuid4()}')
    client.run.end()
    [line] = client.run.report
    assert ("--once 'POST /x'" in line) == (not prefix)


def test_signed_repeat(start, plain):
    """Each has a new signature. Another access key is another credential."""
    def signed(access_key):
        return (f'AWS4-HMAC-SHA256 Credential={access_key}/20260101/us-east-1/sqs/aws4_request, '
                f'SignedHeaders=host, Signature={uuid.uuid4().hex * 2}')
    client = start(*ONCE)
    assert [created_id(client, Authorization=signed('AKIA' + each)) for each in 'ABAB'] == ['obj_1', 'obj_2'] * 2
    assert plain.effects() == 2


def test_repeats_share_one_approval(shell, plain):
    """It outlasts `stop`. A permitted repeat needs its own."""
    options = (*ONCE, *shell.configure(upstreams={'default': {'url': plain.url}}, tokens={'max_wait': '100ms'},
                                       actions={'create': {'route': 'POST /x', 'approval': {'when': 'always'}}}))
    client = client_of(shell, plain, *options)
    for _ in range(2):
        assert client.send('/x', Idempotency_Key=str(uuid.uuid4()))[1]['type'].endswith('approval-pending')
    client.run.end()
    assert shell.run('stop').returncode == 0 and not (shell.data / 'gate.json').exists()
    client = client_of(shell, plain, *options)
    [operation] = operations(shell)
    assert approve(shell, operation).returncode == 0
    eventually(lambda: states(shell) == ['completed'])
    assert created_id(client) == created_id(client) == 'obj_1'
    allow_repeat(shell, operation['id'])
    assert client.send('/x')[1]['type'].endswith('approval-pending') and plain.effects() == 1


@pytest.mark.parametrize('option, retry', [('--once', 201), ('--guard', 409)])
@pytest.mark.parametrize('status', [429, 402])
def test_refused_key_is_retried_after_another_has_succeeded(shell, plain, status, option, retry):
    """Two SDK calls overlap. Under this profile, a refused key can be used again."""
    file = shell.configure(upstreams={'default': {'url': plain.url, 'profile': 'stripe'}})
    client = client_of(shell, plain, *file, option, 'POST /v1/*')
    plain.plan('/v1/customers', *[answer(status, body=b'', works=False)] * 2)
    keys = [f'stripe-node-retry-{uuid.uuid4()}' for _ in range(2)]
    statuses = [client.send('/v1/customers', Idempotency_Key=key)[0] for key in keys[:1] + keys * 2]
    assert statuses == [status, status, 201, retry, 201] and plain.effects() == 1


@pytest.mark.parametrize('key', [None, '3f2b8c1e9d4a4c7b8e5f0a1b2c3d4e5f'], ids=['keyless', 'keyed'])
def test_unknown_write_blocks_until_a_repeat_is_allowed(shell, plain, clock, key):
    """The repeat window does not end that."""
    shell.use(clock)
    client = client_of(shell, plain, *shell.configure(repeat_window='1s'), *ONCE)
    plain.plan('/x', drop())
    client.send('/x', **({'Idempotency_Key': key} if key else {}))
    clock.advance_stored(1.1)
    status, problem = client.send('/x')
    assert status == 409 and problem['type'].endswith('outcome-unknown')
    assert client.send('/x', Idempotency_Key=str(uuid.uuid4()))[0] == 409 and plain.effects() == 1
    allow_repeat(shell, re.search(r'op repeat (\w+)', problem['detail'])[1])
    assert created_id(client) == created_id(client) and plain.effects() == 2


@pytest.mark.parametrize('task', [None, pytest.param('job', marks=without_key)])
def test_op_repeat_allows_one_more(start, plain, file_shell, task):
    """Later repeats get the second response."""
    client = start(*ONCE, task=task)
    allow_repeat(file_shell, operation_of(client))
    assert [created_id(client), created_id(client), plain.effects()] == ['obj_2', 'obj_2', 2]


@without_key
@pytest.mark.parametrize('replays', [0, 2])
def test_op_repeat_in_a_restarted_task(start, plain, file_shell, replays):
    """The next write runs, before or after a replay."""
    first, second = start(*ONCE, task='job'), start(*ONCE, token='new', task='job')
    [operation] = {operation_of(client) for client in [first] * 2 + [second] * replays}
    allow_repeat(file_shell, operation)
    assert [created_id(second), created_id(second), plain.effects()] == ['obj_2', 'obj_2', 2]


def test_response_too_large_to_store(shell, plain):
    """The repeat is refused, and told how to go on."""
    client = client_of(shell, plain, *shell.configure(limits={'max_response': '1KiB'}), *ONCE)
    plain.plan('/x', answer(201, body=b'x' * 5000))
    assert client.send('/x') == (201, b'x' * 5000)
    problem = client.send('/x')[1]
    assert problem['type'].endswith('response-not-retained') and plain.effects() == 1
    allow_repeat(shell, re.search(r'op repeat (\w+)', problem['detail'])[1])
    assert created_id(client) == created_id(client) and plain.effects() == 2


def test_another_credential_is_sent_and_reported(shell, plain, clock):
    """Also after the window. Each then gets its own response."""
    shell.use(clock)
    options = (*shell.configure(repeat_window='1s'), *ONCE)
    ann, bob = (client_of(shell, plain, *options, token=token) for token in ('ann', 'bob'))
    assert created_id(ann) == 'obj_1'
    clock.advance_stored(1.1)
    assert [created_id(each) for each in (bob, ann, bob)] == ['obj_2', 'obj_1', 'obj_2']
    bob.run.end()
    line, _ = bob.run.report
    assert 'with other credentials' in line and '--guard' not in line


@without_key
@pytest.mark.parametrize('exact', [(), ('--exact',)])
def test_restarted_task_has_a_new_credential(start, plain, exact):
    """It gets the first response any number of times."""
    for token in ('first', 'second', 'third'):
        client = start(*ONCE, *exact, token=token, task='job')
        assert {created_id(client, Idempotency_Key=str(uuid.uuid4())) for _ in range(3)} == {'obj_1'}
        assert created_id(client) == 'obj_1'
    assert plain.effects() == 1


@without_key
def test_users_of_one_task_keep_their_own_responses(start, plain):
    """In both runs."""
    for _ in range(2):
        client = start(*ONCE, task='job')
        assert [created_id(client, Authorization=f'Bearer {user}') for user in 'abab'] == ['obj_1', 'obj_2'] * 2
    assert plain.effects() == 2


@pytest.mark.slow
@pytest.mark.skipif(ON_POSTGRES, reason='reads the SQLite file')
@pytest.mark.parametrize('option', ['--once', '--guard'])
def test_endless_retries_add_no_rows(shell, plain, option):
    """Each has a new key. An operation keeps 64 attempts."""
    client = client_of(shell, plain, option, 'POST /x')
    for _ in range(100):
        client.send('/x', Idempotency_Key=f'stripe-node-retry-{uuid.uuid4()}')
    client.run.end()
    shell.stop_gateway(signal.SIGTERM)
    with contextlib.closing(sqlite3.connect(shell.data / 'counterfoil.db')) as db:
        aliases, attempts = (db.execute(f'SELECT count(*) FROM {name}').fetchone()[0] for name in ('alias', 'attempt'))
    assert aliases <= 5 and attempts <= 64 and plain.effects() == 1


def test_observed_repeat_is_sent_and_reported(start):
    """--observe stops nothing."""
    client = start(*ONCE, '--observe')
    assert [created_id(client) for _ in range(3)] == ['obj_1', 'obj_2', 'obj_3']
    client.run.end()
    assert client.run.report[0].endswith('(2 times). To stop it, run without --observe')


def test_rules_of_an_action_still_apply(shell, plain):
    """Its business key decides where a request has one, and cannot be overridden."""
    file = shell.configure(upstreams={'default': {'url': plain.url}}, actions={'create': {
        'route': 'POST /x', 'unique': {'by': ['order'], 'for': '1h'}, 'fields': {
            'order': {'type': 'string'}, 'note': {'type': 'string'},
            'at': {'type': 'string', 'server_assigned': True}}}})
    client = client_of(shell, plain, *file, *ONCE)
    operation = client.begin('/x', {'order': '1'}).getresponse().getheader('Operation-Id')
    assert 'business key' in shell.run('op', 'repeat', operation).stderr
    assert created_id(client, {'order': '1', 'note': 'other'}) == 'obj_1'
    assert [created_id(client, {'at': at}) for at in '12'] == ['obj_2', 'obj_2']
    assert client.send('/x', {'order': 1})[0] in (400, 422) and plain.effects() == 2


@pytest.mark.parametrize('options, seconds', [((), 0), ((), 1.1), (('--guard', 'POST /x'), 1.1)])
def test_advised_option_stops_the_next_repeat(shell, plain, clock, options, seconds):
    """It also covers the writes from before it was added."""
    shell.use(clock)
    options += tuple(shell.configure(repeat_window='1s', tokens={'retention': '3d'}))
    client = client_of(shell, plain, *options)
    created_id(client)
    created_id(client, {'other': 1})
    clock.advance_stored(seconds)
    latest = created_id(client)
    client.run.end()
    [line] = client.run.report
    assert 'for 3d' in line and ('--guard' in line) == ('--guard' not in options)
    advised = shlex.split(re.search("--once '.*?'", line)[0])
    assert created_id(client_of(shell, plain, *options, *advised)) == latest and plain.effects() == 3


@pytest.mark.parametrize('options, name', [
    (('--once', 'tool:create_*', '--read', 'tool:*'), 'create_issue'), (('--once', 'tool:get_*'), 'get_number'),
    (('--once', 'POST /mcp'), 'update_issue')])
def test_remote_tool(connect, remote, options, name):
    """Neither a similar call nor another user's hides the first result."""
    ann, bob = connect(*options), connect(*options, token='bob')
    first = ann.call(name)['content'][0]
    assert len({json.dumps(each['content'][0]) for each in (ann.call(name), ann.call(name, 'a '), bob.call(name))}) == 3
    again = connect(*options).call(name)
    assert again['content'][0] == first and outcome(again) == 'reused' and not again.get('isError')
    bob.run.end()
    assert remote.calls() == 3 and 'with other credentials' in bob.run.report[0]


def test_random_key_in_a_tools_arguments(connect, remote):
    """A call from before the option was added counts if it had the same key."""
    def call(client, title, key):
        return client.ask('tools/call', name='create_issue',
                          arguments={'title': title, 'idempotency_key': str(key)}).result()['content'][0]
    key, client = uuid.uuid4(), connect('--once', 'tool:*')
    assert call(connect(), 'a', key) == call(client, 'a', key)
    assert call(client, 'b', uuid.uuid4()) == call(connect('--once', 'tool:*'), 'b', uuid.uuid4())
    remote.on('tools/call', returns(result={'isError': True, 'content': [{}]}))
    call(client, 'c', uuid.uuid4())
    assert 'was not run' in call(client, 'c', uuid.uuid4())['text'] and remote.calls() == 3


def test_failed_tool_call_is_held_like_a_guarded_one(connect, remote):
    """It may have taken effect. The confirmed call's result is then the one to repeat."""
    client = connect('--once', 'tool:*')
    remote.on('tools/call', returns(result={'isError': True, 'content': []}))
    client.call()
    success = client.confirm(client.call())
    assert client.call()['content'][0] == success['content'][0] and remote.calls() == 2
