"""Evidence overrides the guesses of a task and of --once: users, kept keys, deletions and errors."""
import base64
import hashlib
import json
import re
import uuid

import pytest

from harness.mcp import outcome
from harness.mcp_http import MODERN
from harness.postgres import ON_POSTGRES
from harness.remote_mcp import JSON, SSE, RemoteClient, returns
from harness.upstream import drop

from . import test_task
from .test_task import json_answer, permit
from .test_task_restart import MODES, operate, posts, report

shared, start = test_task.shared, test_task.start
RPC_ERROR = {'jsonrpc': '2.0', 'id': 1, 'error': {'code': -32000, 'message': 'busy'}}
ERRORS = {'/rpc': json_answer(200, RPC_ERROR), '/batch': json_answer(200, [RPC_ERROR]),
          '/rpc1': json_answer(200, {'id': 1, 'result': None, 'error': 'busy'}),
          '/lambda': json_answer(200, {'errorType': 'Error'}, ('X-Amz-Function-Error', 'Unhandled'))}


def basic(name):
    """Like jwt(), a new credential each time."""
    return 'Basic ' + base64.b64encode(f'{name}:{uuid.uuid4()}'.encode()).decode()


def jwt(subject, **claims):
    parts = {'alg': 'HS256'}, {'iss': 'idp', 'sub': subject, 'jti': str(uuid.uuid4()), **claims}, 'signature'
    return 'Bearer ' + '.'.join(base64.urlsafe_b64encode(json.dumps(each).encode()).decode().rstrip('=')
                                for each in parts)


def send_with(attempt, credential, path='/repos', body=None):
    attempt.token = credential
    return attempt.send(path, body)


def send_key(attempt, place, key, path='/charges'):
    return attempt.send(path, {place: key}) if place.islower() else attempt.send(path, **{place: key})


def new_keys(count):
    return [str(uuid.uuid4()) for _ in range(count)]


def one_caller(*attempts):
    for attempt in attempts:
        attempt.token = attempts[0].token
    return attempts


@MODES
@pytest.mark.parametrize('sign', [basic, jwt])
def test_each_named_user_has_their_own_result_across_renewals(start, plain, mode, sign):
    """The second run skips the finished user."""
    results, second, third = {'ann': send_with(start(*mode), sign('ann'))}, start(*mode), start(*mode)
    results |= {user: send_with(second, sign(user)) for user in ('bob', 'christopherjohnson1985')}
    assert posts(plain) == 3
    assert {user: send_with(third, sign(user)) for user in reversed(results)} == results and posts(plain) == 3


def test_second_user_of_a_uuid_key_never_gets_the_first_result(start, plain):
    """On PostgreSQL both have the account of one API key, so the second is refused."""
    key, results = *new_keys(1), []
    for user in 'ann', 'bob', 'ann', 'bob':
        attempt = start('--exact')
        attempt.token = jwt(user)
        results.append(send_key(attempt, 'Idempotency_Key', key)[1].get('id'))
    assert results == ['obj_1', None if ON_POSTGRES else 'obj_2'] * 2 and posts(plain) == 2 - ON_POSTGRES


def test_unknown_write_holds_only_its_own_user(start, plain):
    plain.plan('/repos', drop())
    send_with(start(), basic('ann'))
    second = start()
    assert [send_with(second, basic(user))[0] for user in ('bob', 'ann')] == [201, 409] and posts(plain) == 2


def test_tokens_and_ci_jobs_name_no_user(start, plain):
    first, second = start(), start()
    for number, (old, new) in enumerate([
            (basic('0a1b' * 10), basic('2c3d' * 10)), (basic('oauth2'), basic('x-access-token')),
            (jwt('job_1'), jwt('job_2')), (jwt('gid://gitlab/Ci::Build/1'), jwt('gid://gitlab/Ci::Build/2')),
            (jwt('a', job_id=1), jwt('b', job_id=2)), ('Bearer a', jwt('ann')), (jwt('ann'), 'Bearer a')]):
        assert send_with(first, old, f'/{number}') == send_with(second, new, f'/{number}')
        assert plain.effects(f'/{number}') == 1


@pytest.mark.slow
@pytest.mark.parametrize('meta, bob', [({}, ['result 2']), ({'io.counterfoil/token': 'order-1'}, [])])
def test_remote_tool_serves_each_named_user(shared, remote, meta, bob):
    """A second user of one idempotency key is refused."""
    def call(user):
        run = shared.open('--data', shared.data, '--task', 'users', '--host', remote.host)
        result = RemoteClient(run, remote, token=jwt(user).split()[1]).connect().call(_meta=meta)
        return re.findall(r'result \d', json.dumps(result))
    results = [call(user) for user in ('ann', 'bob', 'bob', 'ann')]
    assert results == [['result 1'], bob, bob, ['result 1']] and remote.calls() == 1 + len(bob)


@pytest.mark.parametrize('place', ['Idempotency_Key', 'X_Idempotency_Key', 'idempotency_key'])
@pytest.mark.parametrize('resumed', [[2, 3, 4, 5], [3, 4, 5]], ids=['repeats', 'skips'])
def test_key_of_two_runs_makes_new_keys_new_writes(start, plain, place, resumed):
    """A run that repeats no key gets wrong results, which the next one corrects."""
    keys, (first, second, third) = new_keys(6), one_caller(*(start('--exact') for _ in range(3)))
    results = [send_key(first, place, key) for key in keys[:3]]
    assert all(send_key(second, place, keys[n])[0] == 201 for n in resumed)
    assert posts(plain) == (6 if 2 in resumed else 3)
    last = [send_key(third, place, key) for key in keys]
    assert last[:3] == results and len({body['id'] for _, body in last}) == posts(plain) == 6


def test_kept_key_says_nothing_about_other_routes_or_places(start, plain):
    kept, = new_keys(1)
    for attempt in (start('--exact'), start('--exact')):
        send_key(attempt, 'Idempotency_Key', kept)
        send_key(attempt, 'Idempotency_Key', *new_keys(1), '/others')
        send_key(attempt, 'idempotency_key', *new_keys(1))
        attempt.send('/charges', {'n': 1}, Idempotency_Key=f'stripe-node-retry-{uuid.uuid4()}')
    assert posts(plain) == 4


@pytest.mark.parametrize('task', [None, 'kept'])
def test_once_learns_that_keys_are_kept(start, plain, task):
    keys, options = new_keys(4), ('--once', 'POST /charges', *(['--exact'] if task else []))
    for attempt, effects in zip(one_caller(*(start(*options, task=task) for _ in range(3))), (1, 4, 4)):
        assert all(send_key(attempt, 'Idempotency_Key', key)[0] == 201 for key in keys[:1] + keys)
        assert posts(plain) == effects


def test_once_treats_all_digests_alike(start, plain):
    attempt = start('--once', 'POST /charges', task=None)
    for key in (hashlib.md5(b'0').hexdigest(), uuid.uuid4().hex, uuid.uuid4().hex):
        send_key(attempt, 'Idempotency_Key', key)
    assert posts(plain) == 3


@pytest.mark.parametrize('option', ['--guard', '--once', '--only'])
def test_only_its_own_id_proves_that_a_named_item_was_deleted(start, plain, shared, option):
    first, second = one_caller(*(start('--exact', option, 'POST /orders/*') for _ in range(2)))
    for order, deleted in enumerate(['/refunds/5', '/refunds?id=5', '', '/refunds', '/refunds?state=new']):
        path = f'/orders/7{order}/refunds'
        plain.always(path, json_answer(201, {'id': 5, 'state': 'new'}))
        first.send(path), first.send(f'/orders/7{order}{deleted}', method='DELETE')
        if '5' not in deleted:
            permit(shared, second.held(path))
        assert second.send(path)[0] == 201 and posts(plain) == 2 * order + 2


def test_unnamed_write_runs_again_after_its_protocols_error(start, plain):
    successes = {'/partial': json_answer(200, [RPC_ERROR, {'jsonrpc': '2.0', 'id': 2, 'result': 1}]),
                 '/data': json_answer(200, {'id': 1, 'error': 'logged'}),
                 '/null': json_answer(200, {'id': 1, 'result': None, 'error': None})}
    attempts = one_caller(start(), start(), start())
    for path, response in (ERRORS | successes).items():
        plain.plan(path, response)
        assert all(attempt.send(path)[0] < 300 for attempt in attempts)
        assert plain.effects(path) == 1 + (path in ERRORS), path


@pytest.mark.parametrize('option, task', [('--guard', 'a'), ('--only', 'b'), ('--once', 'c'), ('--once', None)])
def test_named_write_is_held_after_its_protocols_error(start, plain, shared, option, task):
    first, second, third = one_caller(*(start(option, 'POST /*', task=task) for _ in range(3)))
    for path, response in ERRORS.items():
        plain.plan(path, response)
        assert first.send(path)[0] == 200
        permit(shared, second.held(path))
        result = second.send(path)
        assert result[0] == 201 and third.send(path) == result and plain.effects(path) == 2
    plain.plan('/last', ERRORS['/rpc'])
    first.send('/last'), second.held('/last')
    assert re.search('/last: held.*op repeat', report(second))
    plain.plan('/invalid', json_answer(200, {**RPC_ERROR, 'error': {'code': -32602}}))
    assert [each.send('/invalid')[0] for each in (first, third)] == [200, 201]


@MODES
@pytest.mark.parametrize('options', [(), ('--guard', 'POST /*')], ids=['unnamed', 'named'])
@pytest.mark.parametrize('renews', [False, True])
def test_write_keeps_its_key_after_its_protocols_error(start, plain, shared, mode, options, renews):
    """The run that got the error gets it again. A named write needs a permit."""
    first, second, third = one_caller(*(start(*mode, *options) for _ in range(3)))
    if renews:
        first.token, second.token, third.token = (jwt('ann') for _ in range(3))
    for path, key in ('/rpc', f'order-{plain.port}'), ('/lambda', *new_keys(1)):
        plain.plan(path, ERRORS[path])
        assert first.send(path, Idempotency_Key=key) == first.send(path, Idempotency_Key=key)
        if options:
            permit(shared, second.held(path, Idempotency_Key=key))
        results = [each.send(path, Idempotency_Key=key) for each in (second, second, third)]
        assert results == [(201, results[0][1])] * 3 and plain.effects(path) == 2
        assert ('Idempotency-Key', key) in plain.seen(path)[-1].headers


def test_tool_with_a_business_key_is_not_offered_mcp_tasks(shared, remote):
    run = shared.open('--data', shared.data, '--host', remote.host, '--only', 'tool:create_issue by title')
    client = RemoteClient(run, remote, revision=MODERN).connect()
    offer = {'extensions': {'io.modelcontextprotocol/tasks': {}, 'x/y': {}}}
    assert outcome(client.call(_meta={'io.modelcontextprotocol/clientCapabilities': offer})) == 'created'
    [call] = remote.received('tools/call')
    assert b'x/y' in call.body and b'/tasks' not in call.body


def test_error_leaves_a_business_key_unknown(start, plain, shared):
    attempt = start('--only', 'POST /* by n', task=None)
    for path, response in ERRORS.items():
        plain.plan(path, response)
        error = attempt.begin(path, {'n': 1}).getresponse()
        assert (error.status, attempt.send(path, {'n': 1})[0], plain.effects(path)) == (200, 409, 1)
        operate(shared, 'resolve', error.getheader('Operation-Id'), '--did-not', '--why', 'checked')
        assert attempt.send(path, {'n': 1})[0] == 201


@pytest.mark.parametrize('options, status, media_type, expected', [
    ('--task a', 'failed', JSON, 'created'), ('--task b', 'failed', SSE, 'created'),
    ('--task c', 'completed', JSON, 't1'),
    ('--task d --only tool:create_issue', 'failed', JSON, 'possible-repeat'),
    ('--once tool:create_issue', 'failed', JSON, 'possible-repeat')])
def test_handle_of_a_failed_mcp_task_is_not_replayed(shared, remote, options, status, media_type, expected):
    remote.media_type = media_type
    first, second = (RemoteClient(shared.open('--data', shared.data, '--host', remote.host, *options.split()), remote,
                                  revision=MODERN).connect() for _ in range(2))
    remote.on('tools/call', returns(result={'resultType': 'task', 'taskId': 't1', 'status': 'working'}))
    remote.on('tasks/get', returns(result={'taskId': 't1', 'status': status}))
    assert first.ask('tasks/get', taskId=first.call()['taskId']).result()['status'] == status
    result = second.call()
    assert (result.get('taskId') or outcome(result), remote.calls()) == (expected, 1 + (expected == 'created'))
    if expected == 'possible-repeat':
        assert outcome(second.confirm(result)) == 'created' and remote.calls() == 2
