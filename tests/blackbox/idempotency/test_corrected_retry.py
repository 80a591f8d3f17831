"""After a refusal that proves non-execution, the key stays usable for the retry that the upstream asked for."""
import hashlib
import json

import pytest

from harness.clock import stored_seconds
from harness.gate import config
from harness.people import Person
from harness.rules import at_once, needed, op_json, ruled
from harness.upstream import Hold, answer, drop, held
from harness.waiting import eventually

JSON = [('Content-Type', 'application/json')]
FORM = {'Content-Type': 'application/x-www-form-urlencoded'}
MUTATION = 'mutation { pay }'
UUID = '9f1c2b7e-5d34-4a6f-8b21-3c9d7e5f1a4'


@pytest.fixture(scope='module')
def config_of_file(upstream):
    return config(upstream, undeclared='keyed', accounts={'tenant_headers': ['X-Tenant-Id']})


def refuse(status, text='Forbidden', headers=()):
    return answer(status, headers, text.encode(), works=False)


def problem_of(response):
    """Also of a GraphQL request, whose errors are application/json."""
    return response.json()['type'].rpartition(':')[2]


def redirect(location, status=307):
    return refuse(status, '', [('Location', location)])


def persisted(text=None, **variables):
    request = {'variables': variables, 'extensions': {
        'persistedQuery': {'version': 1, 'sha256Hash': hashlib.sha256(MUTATION.encode()).hexdigest()}}}
    return {**request, 'query': text} if text else request


def query_not_found(status=200, **more):
    errors = [{'message': 'PersistedQueryNotFound', 'extensions': {'code': 'PERSISTED_QUERY_NOT_FOUND'}}]
    return refuse(status, json.dumps({'errors': errors, **more}), JSON)


def multipart(token, boundary):
    parts = ''.join(f'--{boundary}\r\nContent-Disposition: form-data; name="{name}"\r\n\r\n{value}\r\n'
                    for name, value in (('csrfmiddlewaretoken', token), ('n', 1)))
    return {'body': f'{parts}--{boundary}--'.encode(),
            'headers': {'Content-Type': f'multipart/form-data; boundary={boundary}'}}


@pytest.mark.parametrize('status, location, target', [
    (307, '{path}/', '{path}/'), (308, '{upstream}{path}-new?a=b c#top', '{path}-new?a=b%20c'),
    (307, 'x/.././other', '{path}/other'), (307, '?page=2', '{path}/old?page=2'),
    (308, 'http://{gate}{path}-new', '{path}-new'), (307, '//{gate}{path}-new', '{path}-new')])
def test_a_followed_redirect_executes_once(gate, upstream, path, token, status, location, target):
    # Shows that the announced location takes over the key, also for a client that starts again at the first URL.
    first, target = f'{path}/old', target.format(path=path)
    mark = upstream.mark()
    location = location.format(path=path, upstream=upstream.url, gate=f'127.0.0.1:{gate.port}')
    upstream.plan(first, redirect(location, status))
    refused = gate.post(first, token)
    assert (refused.status, refused.state) == (status, 'failed')
    assert gate.post(f'{path}-unannounced', token).slug == 'key-reused'
    assert gate.post(target, token, json={'n': 2}).slug == 'key-reused'
    assert gate.request('PATCH', target, token=token, json={'n': 1}).slug == 'key-reused'
    made = gate.post(target, token)
    assert (made.status, made.outcome) == (201, 'created')
    again = gate.post(first, token)
    assert (again.status, again.outcome, again.operation) == (status, 'replayed', refused.operation)
    assert again.one('Location') == refused.one('Location')
    replay = gate.post(target, token)
    assert (replay.outcome, replay.body) == ('replayed', made.body)
    assert gate.post(first, token, json={'n': 2}).slug == 'key-reused'
    assert (len(upstream.seen(since=mark)), upstream.effects(since=mark)) == (2, 1)


@pytest.mark.parametrize('status, host', [(301, ''), (307, 'https://elsewhere.test')])
def test_other_redirects_do_not_move_the_key(gate, upstream, path, token, status, host):
    # Shows that a 301, or a location on another host, opens no path of this gateway.
    upstream.plan(path, redirect(f'{host}{path}/', status))
    gate.post(path, token)
    assert gate.post(f'{path}/', token).slug == 'key-reused'
    assert upstream.seen(f'{path}/') == []


def test_a_redirect_below_a_base_path(start_gate, upstream, path, token):
    # Shows that the location counts as the client received it.
    gate = start_gate(upstream, ruled(f'{upstream.url}/api', {}))
    upstream.plan(f'/api{path}', redirect(f'{upstream.url}/api{path}/'))
    assert gate.post(path, token).one('Location') == f'http://127.0.0.1:{gate.port}{path}/'
    assert gate.post(f'{path}/', token).outcome == 'created'
    assert upstream.effects(f'/api{path}/') == 1


def test_a_redirect_loop_ends(gate, upstream, path, token):
    # Shows that one key makes a bounded number of operations.
    upstream.always(path, redirect(path))
    assert [gate.post(path, token).outcome for _ in range(23)] == ['created'] * 21 + ['replayed'] * 2


def test_a_chain_of_refusals_from_the_first_url(gate, upstream, path, token):
    # Shows a client that starts again after each refusal: two redirects, a CSRF field and a precondition.
    upstream.always(path, redirect(f'{path}/a'))
    upstream.always(f'{path}/a', redirect(f'{path}/b', 308))
    upstream.plan(f'{path}/b', refuse(403), refuse(412))

    def follow(csrf, version):
        response, target = None, path
        for _ in range(3):
            response = gate.post(target, token, body=f'n=1&_csrf={csrf}'.encode(),
                                 headers={**FORM, 'If-Match': version})
            target = response.get('Location')
        return response.status, response.outcome

    assert [follow('old', '"1"'), follow('old', '"1"')] == [(403, 'created'), (403, 'replayed')]
    assert [follow('new', '"1"'), follow('new', '"2"')] == [(412, 'created'), (201, 'created')]
    assert [follow('new', '"2"'), follow('old', '"1"')] == [(201, 'replayed')] * 2
    assert (len(upstream.seen(path)), upstream.effects(f'{path}/b')) == (1, 1)


CORRECTIONS = {
    'csrf-header': (refuse(403), {'headers': {'X-CSRF-Token': 'old'}}, {'headers': {'X-CSRF-Token': 'new'}}),
    'csrf-added': (refuse(419), {}, {'headers': {'X-XSRF-TOKEN': 'new'}}),
    'csrf-form': (refuse(419), {'body': b'_token=old&n=1', 'headers': FORM},
                  {'body': b'n=1&_token=new', 'headers': FORM}),
    'csrf-json': (refuse(400), {'json': {'n': 1, 'csrfToken': 'old'}}, {'json': {'n': 1, 'csrfToken': 'new'}}),
    'csrf-multipart': (refuse(403), multipart('old', 'one'), multipart('new', 'two')),
    'crumb': (refuse(403), {'headers': {'Jenkins-Crumb': 'old'}}, {'headers': {'Jenkins-Crumb': 'new'}}),
    'if-match': (refuse(412), {'headers': {'If-Match': '"1"'}}, {'headers': {'If-Match': '"2"'}}),
    'if-match-added': (refuse(428), {}, {'headers': {'If-Match': '"2"'}}),
    'version': (refuse(400, '{"error": "unsupported x-api-version"}'), {'headers': {'X-Api-Version': '1'}},
                {'headers': {'X-Api-Version': '2'}}),
    'unknown-header': (refuse(400, 'Missing header: X-Reason.'), {}, {'headers': {'X-Reason': 'audit'}}),
    'named-in-a-header': (refuse(400, headers=[('X-Reason', 'Required')]), {}, {'headers': {'X-Reason': 'audit'}}),
    'user-agent': (refuse(403, 'A User-Agent is required'), {}, {'headers': {'User-Agent': 'me'}}),
    'content-type': (refuse(400, 'Content-Type must be JSON'), {'body': b'{}'}, {'body': b'{}', 'headers': JSON}),
    'persisted': (query_not_found(), {'json': persisted()}, {'json': persisted(MUTATION)}),
    'persisted-404': (query_not_found(404), {'json': persisted()}, {'json': persisted(MUTATION)}),
    'persisted-null': (query_not_found(data=None), {'json': persisted()},
                       {'json': {'query': MUTATION, 'variables': {}}}),
}


@pytest.mark.parametrize('is_random', [False, True], ids=['named-key', 'random-key'])
@pytest.mark.parametrize('name', CORRECTIONS)
def test_a_corrected_retry_executes_once(gate, upstream, path, token, name, is_random):
    # Shows that the unchanged retry replays, the corrected one executes, and neither form executes afterwards.
    refusal, before, after = CORRECTIONS[name]
    key, account = UUID + '0' if is_random else token, f'Bearer {token}'
    upstream.plan(path, refusal)
    refused = gate.post(path, key, account=account, **before)
    assert (refused.outcome, refused.state) == ('created', 'failed')
    replay = gate.post(path, key, account=account, **before)
    assert (replay.outcome, replay.body) == ('replayed', refused.body)
    made = gate.post(path, key, account=account, **after)
    assert (made.status, made.outcome) == (201, 'created')
    assert gate.post(path, key, account=account, **after).body == made.body
    late = gate.post(path, key, account=account, **before)
    may_be_another_caller = name in ('unknown-header', 'named-in-a-header') and not is_random
    assert (late.outcome, late.body) == ('replayed', refused.body if may_be_another_caller else made.body)
    assert (len(upstream.seen(path)), upstream.effects(path)) == (2, 1)


CSRF = {'X-CSRF-Token': 'new'}
NO_CORRECTIONS = {
    'other-status': (refuse(409), {}, {'headers': CSRF}, 'replayed'),
    'echoed-id': (refuse(400, '{"x-correlation-id": "1"}'), {'headers': {'X-Correlation-Id': '1'}},
                  {'headers': {'X-Correlation-Id': '2'}}, 'replayed'),
    'ordinary-word': (refuse(400, 'invalid date'), {'headers': {'Date': '1'}}, {'headers': {'Date': '2'}}, 'replayed'),
    'unnamed-header': (refuse(400), {}, {'headers': {'X-Reason': 'audit', **CSRF}}, 'headers-changed'),
    'longer-name': (refuse(400, 'X-Reason-Code is missing'), {}, {'headers': {'X-Reason': 'a'}}, 'headers-changed'),
    'other-body': (refuse(403), {}, {'json': {'n': 2}, 'headers': CSRF}, 'key-reused'),
    'data-field': (refuse(400), {'json': {'csrf_mode': 'a'}}, {'json': {'csrf_mode': 'b'}}, 'key-reused'),
    'tenant': (refuse(403, 'bad X-Tenant-Id'), {'headers': {'X-Tenant-Id': 'a'}},
               {'headers': {'X-Tenant-Id': 'b', **CSRF}}, 'key-reused'),
    'credential': (refuse(403, 'bad X-Api-Key'), {'headers': {'X-Api-Key': 'a'}},
                   {'headers': {'X-Api-Key': 'b', **CSRF}}, 'headers-changed'),
    'csrf-cookie': (refuse(403), {'headers': {'Cookie': 'csrftoken=a'}}, {'headers': {'Cookie': 'csrftoken=b'}},
                    'other-caller'),
    'session': (refuse(403), {'headers': {'Cookie': 'session=a'}}, {'headers': {'Cookie': 'session=b', **CSRF}},
                'other-caller'),
    'other-query': (query_not_found(), {'json': persisted()}, {'json': persisted('mutation { steal }')}, 'key-reused'),
    'other-variables': (query_not_found(), {'json': persisted(n=1)}, {'json': persisted(MUTATION, n=2)}, 'key-reused'),
}


@pytest.mark.parametrize('name', NO_CORRECTIONS)
def test_other_retries_are_not_sent(gate, upstream, path, token, name):
    # Shows that neither another request nor another caller takes over the key.
    refusal, before, after, expected = NO_CORRECTIONS[name]
    upstream.plan(path, refusal)
    gate.post(path, token, account='Bearer app', **before)
    retry = gate.post(path, token, account='Bearer app', **after)
    assert (retry.outcome if expected == 'replayed' else problem_of(retry)) == expected
    assert len(upstream.seen(path)) == 1


def test_a_header_that_may_name_a_caller_hides_the_result(gate, upstream, path, token):
    # Shows that the sender of the refused request cannot read the response to a correction with another such header.
    upstream.plan(path, refuse(403, 'X-Shopper is not allowed'))
    gate.post(path, token, account='Bearer app', headers={'X-Shopper': 'alice'})
    made = gate.post(path, token, account='Bearer app', headers={'X-Shopper': 'bob'})
    assert gate.post(path, token, account='Bearer app', headers={'X-Shopper': 'eve'}).slug == 'headers-changed'
    target = f'/.counterfoil/operations/{made.operation}/response'
    statuses = [gate.get(target, account='Bearer app', headers=headers).status
                for headers in ({}, {'X-Shopper': 'alice'}, {'X-Shopper': 'bob'})]
    assert statuses == [403, 409, 201]


@pytest.mark.parametrize('renewed_first', [False, True])
def test_a_renewed_credential_does_not_execute_the_other_form(gate, upstream, path, renewed_first):
    # Shows that the hash and the text are one write, also when they arrive under different tokens.
    key = UUID + str(1 + renewed_first)
    upstream.plan(path, query_not_found())
    gate.post(path, key, account='Bearer old', json=persisted())
    forms = [('Bearer old', persisted(MUTATION)), ('Bearer new', persisted())]
    first, second = (gate.post(path, key, account=account, json=body)
                     for account, body in (forms[::-1] if renewed_first else forms))
    assert (first.status, problem_of(second), upstream.effects(path)) == (201, 'credential-changed', 1)


@pytest.mark.parametrize('is_refused_first', [False, True])
@pytest.mark.parametrize('place', ['body', 'query'])
def test_a_new_csrf_cookie_and_field_do_not_execute_again(gate, upstream, path, token, place, is_refused_first):
    # Shows that a retry is recognised although its cookies make it another account, and that another write runs.
    def send(csrf, n=1):
        field = f'csrfmiddlewaretoken={csrf}'
        target, body = (path, f'n={n}&{field}') if place == 'body' else (f'{path}?{field}', f'n={n}')
        return gate.post(target, token, body=body.encode(), headers={**FORM, 'Cookie': f'sid=s; csrftoken={csrf}'})

    if is_refused_first:
        upstream.plan(path, refuse(403))
        assert send('stale').status == 403
    upstream.plan(path, drop())
    assert send('a').state == 'unknown'
    assert (send('b').slug, upstream.effects(path)) == ('credential-changed', 1)
    assert send('c', n=2).status == 201


def test_a_corrected_operation_invites_no_new_key(gate, upstream, path, token):
    # Shows that the advice and Counterfoil-Retry-Of move on to the key's newest operation.
    def advice(operation):
        return gate.get(f'/.counterfoil/operations/{operation}').json()['retry']['advice']

    def retry(operation):
        return gate.post(path, f'{token}-new', headers={'Counterfoil-Retry-Of': operation})

    upstream.plan(path, refuse(403), refuse(403))
    first = gate.post(path, token).operation
    assert advice(first) == 'new_key'
    second = gate.post(path, token, headers=CSRF).operation
    assert [advice(second), advice(first)] == ['new_key', 'stop']
    assert (retry(first).slug, retry(second).status, upstream.effects(path)) == ('retry-refused', 201, 1)


@pytest.mark.parametrize('declared, other', [('', '/'), ('/', '')])
def test_an_action_follows_its_redirect_to_a_final_slash(start_gate, upstream, path, token, declared, other):
    # Shows that the redirected key gets there once, and that the action's approval still applies.
    gate = start_gate(upstream, ruled(upstream, {'pay': {
        'route': f'POST {path}/{{invoice}}{declared}', 'fields': {'n': {'type': 'integer'}},
        'approval': {'when': [{'field': 'n', 'over': 1}]}}}, undeclared='deny'))
    first, target = f'{path}/7{declared}', f'{path}/7{other}'
    upstream.always(first, redirect(target))
    assert gate.post(first, token).status == 307
    assert gate.post(target, token, json={'n': 0}).slug == 'key-reused'
    assert [gate.post(target, token).outcome for _ in range(2)] == ['created', 'replayed']
    assert upstream.effects(target) == 1

    first, target = f'{path}/8{declared}', f'{path}/8{other}'
    upstream.always(first, redirect(target))
    for each, state in ((first, 'failed'), (target, 'completed')):
        pending = gate.post(each, f'{token}-3', json={'n': 2})
        assert (pending.outcome, upstream.effects(target)) == ('awaiting_approval', 0)
        Person(gate).approve(pending.operation)
        gate.wait_state(pending.operation, state)


def test_racing_corrections_execute_once(gate, upstream, path, token):
    # Shows that retries which each fetched their own token share one execution.
    hold = Hold()
    upstream.plan(path, refuse(403), held(hold))

    def send(n):
        if n == 8:
            hold.wait_entered()
            return hold.release()
        return gate.post(path, token, body=f'_csrf={n}&n=1'.encode(), headers={**FORM, 'Prefer': 'wait=20'})

    send('stale')
    responses = at_once(9, send)[:8]
    assert sorted(each.outcome for each in responses) == ['created'] + ['replayed'] * 7
    assert len({each.body for each in responses}) == upstream.effects(path) == 1


def test_corrections_across_crashes(start_gate, upstream, path, token):
    # Shows that a refusal stays correctable after a crash, and that an interrupted correction is not sent again.
    gate, hold = start_gate(upstream), Hold()
    upstream.plan(path, query_not_found(), held(hold))
    gate.post(path, token, json=persisted())
    gate.kill9()
    gate.restart()
    with gate.connect() as connection:
        connection.send_request('POST', path, [('Idempotency-Key', token), *JSON],
                                json.dumps(persisted(MUTATION)).encode())
        hold.wait_entered()
        gate.kill9()
    hold.release()
    gate.restart()
    for body in (persisted(), persisted(MUTATION)):
        assert eventually(lambda: gate.post(path, token, json=body).outcome == 'unknown')
    assert upstream.effects(path) == 1


def test_no_correction_after_an_attempt_that_may_have_executed(start_gate, upstream, path, token):
    # Shows that a refusal of the resend proves nothing about the lost attempt.
    gate = start_gate(upstream, ruled({'url': upstream.url, 'downstream_key': 'X-Key'}, {}))
    upstream.plan(path, drop())
    upstream.always(path, redirect(f'{path}/'))
    assert gate.post(path, token).state == 'unknown'
    gate.post(path, token)
    upstream.wait_seen(path, 2)
    eventually(lambda: gate.post(path, token).state == 'unknown')
    assert gate.post(f'{path}/', token).slug == 'key-reused'
    assert upstream.seen(f'{path}/') == []


def test_a_throttled_correction_is_sent_by_its_retry(gate, upstream, path, token):
    # Shows that the hash alone does not send the queued text's operation, and the text does.
    upstream.plan(path, query_not_found(), refuse(429))
    outcomes = [gate.post(path, token, json=persisted(text)).outcome for text in (None, MUTATION, None, MUTATION, None)]
    assert outcomes == ['created', 'not_sent', 'replayed', 'created', 'replayed']
    assert upstream.effects(path) == 1


def test_a_correction_passes_rules_and_approval_again(start_gate, upstream, path, token):
    # Shows that the new location's action applies, that each form needs its own approval, and what the history says.
    gate = start_gate(upstream, ruled(upstream, {'pay': {
        'route': f'POST {path}-pay', 'fields': {'invoice': needed()}, 'approval': {'when': 'always'}}},
                                      undeclared='keyed'))
    upstream.always(path, redirect(f'{path}-pay'))
    upstream.plan(f'{path}-pay', refuse(403))
    ids = [gate.post(path, token, json={'invoice': '1'}).operation]
    for sent, (csrf, state) in enumerate((('old', 'failed'), ('new', 'completed'))):
        pending = gate.post(f'{path}-pay', token, json={'invoice': '1'}, headers={'X-CSRF-Token': csrf})
        assert (pending.outcome, len(upstream.seen(f'{path}-pay'))) == ('awaiting_approval', sent)
        assert Person(gate).approve(pending.operation).status == 200
        gate.wait_state(pending.operation, state)
        ids.append(pending.operation)
    assert upstream.effects(f'{path}-pay') == 1

    explained = [op_json(gate, 'explain', each)['operations'][0] for each in ids]
    assert [(each['state'], each['retry_of']) for each in explained] == [
        ('failed', None), ('failed', ids[0]), ('completed', ids[1])]
    assert [each['attempts'][0].get('note') for each in explained] == [
        None, "followed the redirect after the upstream's 307", "corrected a header after the upstream's 403"]
    assert gate.get(f'/.counterfoil/operations?token={token}').json()['operations'][0]['id'] == ids[2]


def test_the_key_outlives_its_refused_operation(start_gate, clock, upstream, path, token):
    # Shows that purging the refusal and its tombstone leaves the key with the correction, also after a restart.
    retention = stored_seconds(on_postgres=2)
    gate = start_gate(upstream, ruled(upstream, {'old': {'route': f'POST {path}', 'retention': f'{retention}s'}},
                                      tokens={'tombstones': '1ms'}), env=clock.env)
    upstream.always(path, redirect(f'{path}-new'))
    refused, made = gate.post(path, token), gate.post(f'{path}-new', token)
    clock.advance_stored(retention)
    eventually(lambda: gate.get(f'/.counterfoil/operations/{refused.operation}').status == 404)
    gate.kill9()
    gate.restart()
    assert (gate.post(path, token).slug, gate.post(f'{path}-new', token).body) == ('key-reused', made.body)
    assert upstream.effects(f'{path}-new') == 1


def test_a_status_listed_as_failed_is_final(start_gate, upstream, path, token):
    # Shows the way to switch corrections off.
    gate = start_gate(upstream, ruled(upstream, {}, statuses={'failed': [403]}))
    upstream.plan(path, refuse(403))
    gate.post(path, token)
    assert gate.post(path, token, headers=CSRF).outcome == 'replayed'


@pytest.mark.parametrize('body, headers, is_throttled', [
    ('{"__type": "com.amazonaws.dynamodb.v20120810#ProvisionedThroughputExceededException"}', [], True),
    ('{}', [('x-amzn-ErrorType', 'ThrottlingException:http://internal.amazon.test/')], True),
    ('{"__type": "Other"}', [('x-amzn-query-error', 'RequestThrottled;Sender')], True),
    ('{"__type": "ValidationException", "message": "ThrottlingException"}', [], False)])
def test_aws_throttling_keeps_the_key_usable(gate, upstream, path, token, body, headers, is_throttled):
    # Shows that the caller receives the 400, and that only a throttled request is sent again.
    # tests/vectors/word-lists.json has more cases.
    upstream.plan(path, refuse(400, body, headers))
    first = gate.post(path, token)
    assert (first.status, first.body, first.state) == (400, body.encode(), 'queued' if is_throttled else 'failed')
    assert [gate.post(path, token).outcome for _ in range(2)] == ['created' if is_throttled else 'replayed', 'replayed']
    assert upstream.effects(path) == is_throttled
