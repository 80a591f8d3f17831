"""Safe retries reach the API: refused keys, AWS's tokens and reads, old doubts, renewed credentials."""
import signal
import uuid

import pytest

from harness.clock import stored_seconds
from harness.remote_mcp import RemoteClient
from harness.upstream import Hold, answer, drop, held
from harness.waiting import eventually

from . import test_once
from .test_isolation import approve, operations, states
from .test_named import basic
from .test_once import ONCE, client_of
from .test_task import without_key

start = test_once.start
KEY = {'Idempotency_Key': 'order-41'}


def refuse(status, *headers):
    return answer(status, list(headers), works=False)


def statuses(client, count, *arguments, **headers):
    return [client.send('/x', *arguments, **headers)[0] for _ in range(count)]


def declare(shell, server, action, **settings):
    return shell.configure(upstreams={'default': {'url': server.url}}, actions={'x': {'route': 'POST /x', **action}},
                           **settings)


@pytest.mark.parametrize('key', ['order-41', str(uuid.UUID(int=7, version=4))])
@pytest.mark.parametrize('options, task', [
    ((), None), (ONCE, None), pytest.param(('--exact',), 't', marks=without_key)])
def test_refused_key_is_sent_until_it_succeeds(start, plain, options, task, key):
    """In the same run and in the next."""
    plain.plan('/x', refuse(402), refuse(400))
    assert statuses(start(*options, task=task), 2, Idempotency_Key=key) == [402, 400]
    assert statuses(start(*options, task=task), 2, Idempotency_Key=key) == [201, 201]
    assert [each.get('Idempotency-Key') for each in plain.seen()] == [key] * 3 and plain.effects() == 1


def test_refused_key_may_change_its_body_unless_it_may_have_executed(start, plain):
    """499 proves nothing."""
    client = start()
    plain.plan('/x', refuse(402), answer(499))
    assert [client.send('/x', {'n': n}, **KEY)[0] for n in (1, 2, 2, 3)] == [402, 499, 499, 422]
    assert len(plain.seen()) == 2


def test_refusal_after_a_redirect_keeps_the_redirect(start, plain):
    """The client starts at the first URL each time."""
    client = start()
    plain.plan('/x', refuse(307, ('Location', '/y')))
    plain.plan('/y', refuse(402))
    assert [client.send(path, **KEY)[0] for path in ['/x', '/y'] * 3] == [307, 402, 307, 201, 307, 201]
    assert plain.effects() == 1


def test_missed_refusal_is_replayed_once(shell, plain):
    """Its client had left."""
    client, hold = client_of(shell, plain), Hold()
    plain.plan('/x', held(hold, refuse(402)))
    first = client.begin('/x', **KEY)
    hold.wait_entered()
    first.close()
    client.send('/other')
    hold.release()
    assert eventually(lambda: states(shell)[0] == 'failed')
    assert statuses(client, 2, **KEY) == [402, 201]


@pytest.mark.slow
def test_any_number_of_refusals(start, plain):
    """More than the store compares for a changed credential."""
    plain.plan('/x', *[refuse(402)] * 1100)
    assert statuses(start(), 1101, **KEY) == [402] * 1100 + [201]


@pytest.mark.parametrize('undeclared, is_purged', [('protect', False), ('protect', True), ('record', True)])
def test_refused_key_after_its_retention(shell, plain, clock, undeclared, is_purged):
    """An action keeps its refusal unless it is named. A write that may have executed keeps its tombstone."""
    seconds = stored_seconds(5)
    shell.use(clock)
    options = declare(shell, plain, {}, undeclared=undeclared, tokens={'retention': f'{seconds}s'})
    client = client_of(shell, plain, *options)
    writes = {'/x': (402, 201)} if undeclared == 'record' else {
        '/x': (402, 410), '/refused': (402, 201), '/doubtful': (499, 410), '/done': (201, 410)}
    for path, (status, _) in writes.items():
        plain.plan(path, refuse(status))
        assert client.send(path, Idempotency_Key=path)[0] == status
    assert undeclared == 'record' or client.send('/x', Idempotency_Key='/x')[0] == 402
    clock.advance_stored(seconds + 1)
    if is_purged:
        assert eventually(lambda: clock.advance(5) or not operations(shell), 120)
    assert [client.send(path, Idempotency_Key=path)[0] for path in writes] == [last for _, last in writes.values()]


def signed(service='ecs', target='ECS.RunTask', key='AKID'):
    """Each attempt has a new signature."""
    return {'Authorization': f'AWS4-HMAC-SHA256 Credential={key}/20260101/us-east-1/{service}/aws4_request, '
                             f'SignedHeaders=host, Signature={uuid.uuid4().hex}',
            **({'X_Amz_Target': target} if target else {})}


def with_token():
    return {'cluster': 'a', 'clientToken': str(uuid.uuid4())}


@without_key
@pytest.mark.parametrize('options', [('--exact',), ('--exact', *ONCE), ('--only', 'op:RunTask'),
                                     ('--only', 'op:RunTask by cluster')])
def test_client_token_is_resent_as_one_operation(start, plain, options):
    """Nothing stays unknown, and a restart with a new token gets the result."""
    client, body = start(*options, task='t'), with_token()
    plain.plan('/x', refuse(503), refuse(429), refuse(400), drop())
    results = [client.send('/x', body, **signed()) for _ in range(5)]
    assert [status for status, _ in results] == [503, 429, 400, 504, 201]
    client.run.end()
    assert client.run.report == []
    assert start(*options, task='t').send('/x', with_token(), **signed()) == results[-1]
    assert len({each.get('Authorization') for each in plain.seen()}) == len(plain.seen()) == 5


@pytest.mark.parametrize('options', [ONCE, ('--only', 'op:RunTask by cluster')])
def test_new_client_token_stays_blocked(start, plain, options):
    """Also after a resend that was throttled."""
    client, body = start(*options), with_token()
    plain.plan('/x', answer(503), refuse(429))
    assert [client.send('/x', each, **signed())[0] for each in (body, body, with_token())] == [503, 429, 409]


@pytest.mark.parametrize('body, first, retry, status', [
    ({'ClientToken': 'a'}, signed(), signed(key='RENEWED'), 201),
    ({'ClientToken': ''}, signed(), signed(), 409),
    ({'Item': with_token()}, signed(), signed(), 409),
    (with_token(), signed('lambda', None), signed('lambda', None), 409),
    (with_token(), {}, {}, 409),
])
def test_only_a_parameter_of_aws_is_a_client_token(start, plain, body, first, retry, status):
    """Data of that name is not."""
    client, path = start(), f'/{uuid.uuid4()}'
    plain.plan(path, answer(503))
    assert [client.send(path, body, **headers)[0] for headers in (first, retry)] == [503, status]


@pytest.mark.parametrize('path, body, headers, status', [
    ('/', {}, signed('sqs', 'AmazonSQS.ReceiveMessage'), 201),
    ('/oauth/token', {'grant_type': 'client_credentials'}, {}, 201),
    ('/connections', {'grant_type': 'client_credentials'}, {}, 409),
])
def test_reads_and_sign_ins_run_in_parallel_and_after_an_error(start, plain, path, body, headers, status):
    """Elsewhere than at a token endpoint, grant_type is data."""
    client, hold = start(), Hold()
    plain.plan(path, held(hold, refuse(503)))
    first = client.begin(path, body, **headers)
    hold.wait_entered()
    assert client.send(path, body, **headers)[0] == status
    hold.release()
    assert first.getresponse().status == 503 and client.send(path, body, **headers)[0] == status


@pytest.mark.parametrize('status', [503, 499, None])
def test_doubt_under_once_ends_with_the_retention(shell, plain, clock, status):
    """Neither held retries nor a gateway that was down extend it."""
    seconds, hold = stored_seconds(5), Hold()
    shell.use(clock)
    options = (*shell.configure(tokens={'retention': f'{seconds}s'}), *ONCE)
    client = client_of(shell, plain, *options)
    plain.plan('/x', refuse(status) if status else held(hold, refuse(503)))
    if status:
        assert statuses(client, 2) == [status, 409]
    else:
        client.begin('/x')
        hold.wait_entered()
        shell.stop_gateway(signal.SIGKILL)
        hold.release()
    clock.advance_stored(seconds + 1)
    assert statuses(client_of(shell, plain, *options), 2) == [201, 201] and plain.effects() == 1


def test_unknown_tool_call_under_once_ends_with_the_retention(shell, remote, clock):
    """The next day's call runs."""
    seconds = stored_seconds(5)
    shell.use(clock)
    options = (*shell.configure(tokens={'retention': f'{seconds}s'}), '--host', remote.host, '--once', 'tool:*')
    client = RemoteClient(shell.open(*options), remote).connect()
    remote.on('tools/call', drop())
    assert client.call()['isError'] and client.call()['isError'] and remote.calls() == 1
    clock.advance_stored(seconds + 1)
    assert not client.call().get('isError') and not client.call().get('isError') and remote.calls() == 2


@pytest.mark.parametrize('headers, rules, settings, task', [
    ({}, {}, {}, None),
    pytest.param({}, {}, {}, 't', marks=without_key),
    ({'Idempotency_Key': str(uuid.uuid4())}, {}, {}, None),
    (KEY, {}, {}, None),
    (KEY, {'unique': {'by': ['name'], 'scope': 'global'}}, {}, None),
    (KEY, {'unique': {'by': ['name']}}, {'undeclared': 'record'}, None),
    ({}, {'unique': {'by': ['name']}}, {'undeclared': 'record', 'accounts': {'from': 'project'}}, None),
])
def test_approved_write_is_finished_with_a_new_token(shell, plain, headers, rules, settings, task):
    """The new token is another account, so it needs its own approval."""
    def send(token):
        return client_of(shell, plain, *options, token=token, task=task).send('/x', {'name': 'a'}, **headers)[0]
    action = {'fields': {'name': {'type': 'string', 'required': True}}, 'approval': {'when': 'always'}, **rules}
    options = declare(shell, plain, action, outbox={'first_pause': '1m'}, **settings)
    plain.plan('/x', refuse(401))
    send('old')
    approve(shell, operations(shell)[0])
    assert eventually(lambda: plain.seen() and states(shell) == ['queued'])
    send('new')
    assert states(shell) == ['cancelled', 'awaiting_approval']
    approve(shell, operations(shell)[1])
    assert eventually(lambda: states(shell)[1] == 'completed')
    assert send('new') == 201 and plain.effects() == 1 and plain.last('/x').get('Authorization') == 'Bearer new'


def test_another_user_does_not_cancel_an_approved_write_that_got_401(shell, plain):
    def send(user):
        client = client_of(shell, plain, *options)
        client.token = basic(user, 'secret')
        return client.send('/x', {'name': 'a'})[0]
    options = declare(shell, plain, {'approval': {'when': 'always'}, 'unique': {'by': ['name']}},
                      outbox={'first_pause': '1m'}, undeclared='record')
    plain.plan('/x', refuse(401))
    send('ann')
    approve(shell, operations(shell)[0])
    assert eventually(lambda: plain.seen() and states(shell) == ['queued'])
    assert send('bob') == 409 and states(shell) == ['queued']
