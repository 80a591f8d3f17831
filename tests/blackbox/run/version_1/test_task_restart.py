"""What lets a restarted job finish: remembered successes, --exact, credentials, deletions and permits."""
import json
import re
import uuid

import pytest

from harness.clock import stored_seconds
from harness.mcp import outcome, text
from harness.upstream import Hold, answer, drop, held

from . import test_task
from .test_task import Attempt, json_answer, permit, without_key, wrapper

shared, start = test_task.shared, test_task.start
GUARD = ('--guard', 'POST /*')
MODES = pytest.mark.parametrize('mode', [(), ('--exact',)], ids=['default', 'exact'])


def posts(server):
    return sum(each.method == 'POST' for each in server.seen())


def report(attempt):
    attempt.run.end()
    return '\n'.join(attempt.run.report)


def send_as(attempt, user):
    attempt.token = f'Bearer {user}'
    return attempt.send('/me/events')


def operation_of(attempt, path, body=None):
    return attempt.begin(path, body).getresponse().getheader('Operation-Id')


def operate(shell, *arguments):
    ran = shell.run('op', *arguments, '--data', shell.data)
    assert ran.returncode == 0, ran.stderr
    return ran.stdout


def test_every_success_is_replayed_and_holds_no_other_write(start, plain):
    cases = {
        '/200': answer(200), '/202': answer(202), '/204': answer(204, body=b''),
        '/forms': answer(303, [('Location', '/forms/71')]),
        '/orders': json_answer(201, {'id': 1, 'token': 's3cret'}),
        '/cookie': json_answer(201, {'id': 1}, ('Set-Cookie', 'locale=en')),
        '/nested': json_answer(200, {'result': {'ok': False}}),
        '/checkout/sessions': json_answer(200, {'id': 1}),
        '/token-transfers': json_answer(200, {'token': 's3cret'})}
    first, second = start(), start()
    for path, response in cases.items():
        plain.always(path, response)
        result = first.send(path)
        assert second.send(path, {'other': 1})[0] == result[0] and second.send(path) == result, path
        assert plain.effects(path) == 2, path
    assert first.send('/x', method='PATCH') == second.send('/x', method='PATCH')


def test_sign_ins_run_again_and_are_reported(start, plain):
    # tests/vectors/request-kinds.json has more cases.
    first, second = start(), start()
    cases = [('/sessions', {}, {}),
             ('/graphql', {'query': 'mutation { customerAccessTokenCreate(a: 1) { token } }'}, {}),
             ('/aws', {}, {'X_Amz_Target': 'IdentityProvider.InitiateAuth'})]
    for path, body, headers in cases:
        plain.always(path, json_answer(200, {'data': {'token': 's3cret'}}))
        assert [each.send(path, body, **headers)[0] for each in (first, second)] == [200, 200], path
        assert plain.effects(path) == 2, path
    assert '/sessions: sent again, because it is a sign-in' in report(second)


def test_assuming_an_aws_role_runs_again(start, plain):
    plain.always('/', answer(200, body=b'<Credentials><SessionToken>t</SessionToken></Credentials>'))
    for _ in range(2):
        assert start().run.curl(plain.url + '/', '-d', 'RoleArn=r&Action=AssumeRole')[0] == 200
    assert posts(plain) == 2


def test_sign_in_whose_client_was_killed_runs_again(start, plain):
    first, second, hold = start(), start(), Hold()
    first.token = second.token = None
    session = json_answer(200, {}, ('Set-Cookie', 'sid=1'))
    plain.plan('/session', held(hold, session), session)
    connection = first.begin('/session')
    hold.wait_entered()
    connection.close()
    hold.release()
    assert second.begin('/session').getresponse().getheader('Set-Cookie') == 'sid=1'


@pytest.mark.parametrize('field', ['ok', 'success'])
def test_response_that_reports_a_failure_runs_again_even_if_guarded(start, plain, field):
    plain.plan('/x', json_answer(200, {field: False}))
    first, second = start(*GUARD), start(*GUARD)
    second.token = first.token
    first.send('/x'), first.send('/x', {'later': 1})
    assert second.send('/x')[0] == 201 and 'reported a failure' in report(second)


@MODES
def test_writes_that_did_not_execute_are_sent_between_the_replays(start, plain, mode):
    plain.plan('/x', answer(201), answer(429), answer(201), answer(402), answer(201), answer(429))
    first, second = start(*mode), start(*mode)
    assert [first.send('/x', {'n': n})[0] for n in range(5)] == [201, 429, 201, 402, 201]
    assert [second.send('/x', {'n': n})[0] for n in (0, 1, 1, 2, 3, 4)] == [201, 429, 201, 201, 201, 201]
    assert posts(plain) == 8


def test_exact_sends_what_is_missing_and_a_hold_names_it(start, plain):
    result = start().send('/x', {'n': 0})
    second, third = start(), start('--exact')
    assert '--exact' in second.held('/x', {'n': 1}) and '--exact' in report(second)
    assert third.send('/x', {'n': 1})[0] == 201 and third.send('/x', {'n': 0}) == result and posts(plain) == 2


def test_unknown_write_blocks_only_itself(start, plain, shared):
    plain.plan('/x', drop())
    lost = operation_of(start(), '/x')
    second = start('--exact')
    assert [second.send('/x', body)[0] for body in ({}, {'n': 1})] == [409, 201]
    operate(shared, 'resolve', lost, '--happened', '--reference', 'row-7', '--why', 'seen')
    third = start()
    assert third.held('/x') and [third.send('/x', {'n': n})[0] for n in (1, 2)] == [201, 201] and posts(plain) == 3


def test_ordinary_hold_in_a_task_is_reported(start):
    attempt = start(*GUARD)
    attempt.send('/x')
    assert attempt.held('/x') and re.search('/x: held.*op repeat', report(attempt))


@pytest.mark.parametrize('is_in_body', [False, True])
def test_random_keys_may_change_under_exact(start, plain, is_in_body):
    def send(attempt, key):
        return attempt.send('/x', {'idempotency_key': key}) if is_in_body else attempt.send('/x', Idempotency_Key=key)
    a, b, c, d, e = (str(uuid.uuid4()) for _ in range(5))
    plain.always('/x', answer(200))
    first, second = start(), start('--exact')
    results = [send(first, a), send(first, b)]
    assert '--exact' in send(start(), c)[1]['detail']
    assert [send(second, key) for key in (c, c, d, c)] == [results[n] for n in (0, 0, 1, 0)]
    assert posts(plain) == 2 and send(second, e) not in results


@pytest.mark.parametrize('field', ['clientToken', 'ClientRequestToken'])
@pytest.mark.parametrize('scheme, effects', [('AWS4-HMAC-SHA256', 1), ('Bearer', 2)])
def test_client_token_is_a_random_key_only_at_aws(start, plain, field, scheme, effects):
    for number in range(2):
        attempt = start('--exact')
        attempt.token = (f'{scheme} Credential=KEY{number}/20260101/eu-west-1/ecs/aws4_request, '
                         f'SignedHeaders=host, Signature={number}')
        assert attempt.send('/', {'taskDefinition': 'import', field: str(uuid.uuid4())})[0] == 201
    assert posts(plain) == effects


@without_key
@pytest.mark.parametrize('is_late', [False, True])
def test_header_that_changes_with_each_run_is_reported_with_its_remedy(shell, clock, plain, is_late):
    def run(task, worker, **settings):
        attempt = Attempt(shell, plain, task, '--exact', *shell.configure(repeat_window=f'{window}s', **settings))
        assert attempt.send(f'/{task}', X_Worker=worker)[0] == 201
        return report(attempt)
    window = stored_seconds(3)
    shell.use(clock)
    run('first', 'a')
    if is_late:
        clock.advance_stored(window + 1)
    assert 'tokens.ignore_headers' in run('first', 'b') and plain.effects('/first') == 2
    for worker in 'ab':
        run('next', worker, tokens={'ignore_headers': ['X-Worker']})
    assert plain.effects('/next') == 1


def test_parallel_writes_with_random_keys_get_a_result_each(start, plain):
    def batch(attempt):
        connections = [attempt.begin('/x', Idempotency_Key=str(uuid.uuid4())) for _ in range(4)]
        return {json.load(each.getresponse())['id'] for each in connections}
    assert batch(start('--exact')) == batch(start('--exact')) and posts(plain) == 4


def test_stored_random_key_of_a_refused_write_does_not_get_another_result(start, plain):
    keys = [str(uuid.uuid4()) for _ in range(2)]
    plain.plan('/x', answer(429))
    first, second = ([attempt.send('/x', Idempotency_Key=key) for key in keys]
                     for attempt in (start('--exact'), start('--exact')))
    assert second[0][0] == 201 and second[0] != second[1] == first[1] and posts(plain) == 3


@pytest.mark.parametrize('mode, status', [((), 200), (('--exact',), 201)])
@pytest.mark.parametrize('header', ['Idempotency_Key', 'X_Idempotency_Key'])
def test_another_chosen_key_is_sent_and_reported(start, plain, mode, status, header):
    plain.always('/x', answer(status))
    result = start().send('/x', **{header: f'a-{plain.port}'})
    second = start(*mode)
    assert second.send('/x', **{header: f'b-{plain.port}'})[0] == status and posts(plain) == 2
    assert second.send('/x', **{header: f'a-{plain.port}'}) == result and posts(plain) == 2
    assert 'new idempotency key' in report(second)


@pytest.mark.slow
def test_digest_that_looks_like_a_uuid_is_a_chosen_key_among_digests(start, plain):
    digest, lookalike = '0' * 16 + uuid.uuid4().hex[16:], uuid.uuid4().hex
    results = [start('--exact').send('/x', Idempotency_Key=key) for key in (digest, lookalike, lookalike)]
    assert results[0] != results[1] == results[2] and posts(plain) == 2
    first, second = (start('--exact').send('/y', Idempotency_Key=uuid.uuid4().hex) for _ in range(2))
    assert first == second and posts(plain) == 3


def test_kept_uuid_in_another_header_finds_its_own_result(start, plain):
    first, second, keys = start('--exact'), start('--exact'), [str(uuid.uuid4()) for _ in range(3)]
    results = [first.send('/x', X_Idempotency_Key=key) for key in keys[:2]]
    assert second.send('/x', X_Idempotency_Key=keys[1]) == results[1]
    assert second.send('/x', X_Idempotency_Key=keys[2]) not in results and posts(plain) == 3


def test_report_does_not_advise_ignoring_a_key(start, plain):
    attempt = start('--exact')
    assert attempt.send('/x', X_Idempotency_Key='a') != attempt.send('/x', X_Idempotency_Key='b')
    assert 'new idempotency key' in report(attempt) and posts(plain) == 2


def test_header_about_idempotency_is_no_key(start, plain):
    result, second = start().send('/x', Idempotency_TTL='60'), start('--exact')
    assert second.send('/x', Idempotency_TTL='60') == result != second.send('/x', Idempotency_TTL='60')
    assert posts(plain) == 2


@pytest.mark.every_case
@MODES
def test_users_get_their_own_results(start, plain, mode):
    plain.plan('/me/events', answer(201), answer(401))
    first, second = start(*mode), start(*mode)
    results = {user: send_as(first, user) for user in ('alice', 'expired', 'carol', 'dan')}
    bob = send_as(second, 'bob')
    assert bob[0] == 201 and bob not in results.values()
    assert all(send_as(second, user) == results[user] for user in ('dan', 'alice', 'carol'))
    assert 'several credentials' in report(second)
    assert send_as(start(*mode), 'bob') == bob and posts(plain) == 5


@without_key
def test_second_user_after_a_replay_is_neither_held_nor_mixed_up(start, plain):
    alice, second = send_as(start(*GUARD), 'alice'), start(*GUARD)
    assert send_as(second, 'alice') == alice
    bob, third = send_as(second, 'bob'), start(*GUARD)
    assert bob[0] == 201 and [send_as(third, user) for user in ('bob', 'alice')] == [bob, alice]


@MODES
@pytest.mark.parametrize('users', [('refused', 'served'), ('served', 'refused')])
def test_user_whose_write_was_refused_does_not_get_the_only_result(start, plain, mode, users):
    plain.plan('/me/events', *(answer(429 if user == 'refused' else 201) for user in users), answer(429))
    first = start(*mode)
    served = {user: send_as(first, user) for user in users}['served']
    assert send_as(start(*mode), 'refused')[0] == 429
    third = start(*mode)
    own = send_as(third, 'refused')
    assert own[0] == 201 and own != served and 'several credentials' in report(third)
    last = start(*mode)
    assert [send_as(last, user) for user in ('refused', 'served')] == [own, served] and posts(plain) == 4


@pytest.mark.slow
def test_job_that_starts_with_an_expired_token_gets_its_result_after_the_refresh(start, plain):
    plain.plan('/me/events', answer(401), answer(201), answer(401), answer(401))
    runs = [[send_as(each, token) for token in ('expired', each.token)] for each in (start(), start(), start())]
    assert runs[0][1][0] == 201 and runs[0][1] == runs[1][1] == runs[2][1]


@MODES
def test_user_who_was_taken_for_a_new_token_is_reported_and_served_by_the_next_run(start, plain, mode):
    alice, second, third = send_as(start(*mode), 'alice'), start(*mode), start(*mode)
    send_as(second, 'bob')
    assert send_as(second, 'alice') == alice and 'got the result of another' in report(second)
    bob = send_as(third, 'bob')
    assert bob[0] == 201 and bob != send_as(third, 'alice') == alice and posts(plain) == 2


@pytest.mark.parametrize('statuses', [(401, 201), (201, 401)])
def test_credential_that_failed_does_not_count(start, plain, statuses):
    plain.plan('/me/events', *map(answer, statuses))
    first = start()
    results = [send_as(first, token) for token in 'ab']
    assert send_as(start(), 'c') == results[statuses.index(201)] and posts(plain) == 2


@pytest.mark.parametrize('created, deleted, statuses, expected', [
    ({'id': 5}, '/p/1/orders/5', [204], 'sent'), ({'id': 5}, '/p/orders/5.json', [204], 'sent'),
    ({'id': 5}, '/p/1', [204], 'sent'), ({'id': 5}, '/p/1/orders/5', [204, 404], 'sent'),
    ({'id': 5, 'url': 'https://a.test/all/x'}, '/all/x', [204], 'sent'), ({}, '/p/1/orders/mine', [204], 'sent'),
    ({'id': 5}, '/carts/5', [204], 'replayed'), ({'id': 5}, '/p/2/orders/5', [204], 'replayed'),
    ({'id': 5, 'user_id': 6}, '/p/1/orders/6', [204], 'replayed'), ({'id': 5}, '/p/1/orders/5', [403], 'replayed'),
    ({'id': 5, 'cart_id': 'c_1'}, '/carts/c_1', [204], 'replayed'),
    ({'id': 5}, '/p/1/orders/5', [500], 'held'), ({'id': 5}, '/p/1/orders/5', [404], 'held'),
    ({'id': 'job-5'}, '/queue/job-5', [204], 'held'), ({}, '/p/1/orders/5', [204], 'reported'),
    ({'id': 5}, '/p/1/orders?id=5', [204], 'sent'), ([{'id': 5}], '/p/1/orders?id=eq.5', [204], 'sent'),
    ([{'id': 5}], '/p/1/orders?id=eq.5&select=*', [204], 'sent'),
    ({'id': 5}, '/p/1/orders?id=6', [204], 'replayed'), ({'id': 5}, '/p/1/orders?id=gt.4', [204], 'reported'),
    ({'id': 5}, '/p/1/orders?old=1', [204], 'reported'), ({'id': 5}, '/p/1/orders', [204], 'sent'),
    ({'id': 5}, '/p/1/orders/5?force=1', [204], 'sent'), ({'id': 5}, '/p/1?force=1', [204], 'sent'),
    ({'id': 5}, '/p?status=draft', [204], 'reported'), ({'to': 'a@b.c'}, '/p/1/orders?to=a%40b.c', [204], 'sent'),
    ([{'id': 5, 'day': 1}, {'id': 6, 'day': 1}], '/p/1/orders?day=1', [204], 'sent'),
    ([{'id': 5, 'day': 1}, {'id': 6, 'day': 2}], '/p/1/orders?day=1', [204], 'reported'),
    ({'data': {'id': 5}, 'included': [{'type': 'a'}, {'type': 'b'}]}, '/p/1/orders/5', [204], 'sent'),
    ([{'name': 'old'}, {'name': 'mine'}], '/p/1/orders/mine', [204], 'sent'),
    ([{'name': 'old'}, {'name': 'mine'}], '/p/1/orders/old', [204], 'reported'),
    ({'rows': [{'id': 5}, {'id': 6}]}, '/p/1/orders/5', [204], 'reported'),
    ({'id': 5, 'name': 'mine'}, '/inbox/mine', [204], 'reported')])
def test_only_a_certain_deletion_lets_a_write_run_again(start, plain, created, deleted, statuses, expected):
    plain.always('/p/1/orders', json_answer(201, created))
    plain.plan(deleted, *(answer(status, body=b'') for status in statuses))
    first, second = start('--exact'), start('--exact')
    first.send('/p/1/orders', {'name': 'mine'})
    for _ in statuses:
        first.send(deleted, method='DELETE')
    result = second.send('/p/1/orders', {'name': 'mine'})[0], posts(plain)
    assert result == {'sent': (201, 2), 'replayed': (201, 1), 'reported': (201, 1), 'held': (409, 1)}[expected]
    lines = report(second)
    assert ('deleted its item' in lines, 'related DELETE' in lines) == (expected == 'sent', expected == 'reported')


@pytest.mark.parametrize('patched, query, expected', [
    ('/rows/5', 'state=new', (409, 1)), ('/rows?id=5', 'state=done', (409, 1)),
    ('/rows/5', 'id=5', (201, 2)), ('/others/5', 'state=new', (201, 2))])
def test_filter_is_not_compared_with_a_field_that_may_have_changed(start, plain, patched, query, expected):
    plain.always('/rows', json_answer(201, {'id': 5, 'state': 'new'}))
    first, second = start('--exact'), start('--exact')
    first.send('/rows')
    first.send(patched, {'state': 'done'}, method='PATCH')
    second.send(f'/rows?{query}', method='DELETE')
    assert (second.send('/rows')[0], posts(plain)) == expected


def test_deleting_a_cart_removes_its_items_but_not_its_order(start, plain):
    for attempt in (start('--exact'), start('--exact')):
        assert attempt.send('/cart/items')[0] == attempt.send('/cart/checkout')[0] == 201
        attempt.send('/cart', method='DELETE')
    assert (plain.effects('/cart/items'), plain.effects('/cart/checkout')) == (2, 1)


@pytest.mark.slow
def test_batch_runs_again_once_all_of_its_items_are_deleted(start, plain):
    plain.always('/rows', json_answer(201, [{'id': 5}, {'id': 6}]))
    first = start('--exact')
    first.send('/rows')
    for row, effects in ((5, 1), (6, 2)):
        first.send(f'/rows/{row}', method='DELETE')
        assert start('--exact').send('/rows')[0] == 201 and posts(plain) == effects


@pytest.mark.parametrize('deletes, path, status, effects', [
    ('/rows?sku=a', '/rows', 201, 2), ('/rows?sku=b', '/rows', 201, 1), ('/rows?all=1', '/rows', 409, 1),
    ('/rows?sku=a /rows?kind=tmp', '/rows', 201, 2), ('/rows?all=1 /rows?sku=b', '/rows', 409, 1),
    ('/rows/old', '/rows', 201, 1), ('/rows?kind=tmp', '/rows/5/refunds', 201, 1),
    ('/lock?v=2&x=1', '/lock?v=2&x=1', 201, 2)])
def test_job_that_deletes_before_it_writes(start, plain, deletes, path, status, effects):
    plain.always(path.partition('?')[0], answer(201, body=b''))
    for attempt in (start('--exact'), start('--exact')):
        for target in deletes.split():
            attempt.send(target, method='DELETE')
        result = attempt.send(path, {'sku': 'a', 'kind': 'real'})
    assert (result[0], posts(plain)) == (status, effects)


@pytest.mark.slow
@pytest.mark.parametrize('mode, status', [((), 200), (('--exact', *GUARD), 201)])
def test_job_that_creates_deletes_and_creates_ends_with_one_item(start, plain, mode, status):
    plain.always('/x', answer(status))
    for runs in (1, 2):
        attempt = start(*mode)
        attempt.token = 'Bearer same'
        attempt.send('/x/' + attempt.send('/x')[1]['id'], method='DELETE')
        kept = attempt.send('/x')
        assert kept[0] == status and posts(plain) == runs + 1
    assert start(*mode).send('/x') == kept


@MODES
def test_permit_replaces_a_result_that_would_be_replayed(start, plain, shared, mode):
    first = start(*mode)
    failed = operation_of(first, '/pipelines')
    first.send('/pipelines', {'later': 1})
    assert 'identical' in operate(shared, 'repeat', failed)
    second = start(*mode)
    new = operation_of(second, '/pipelines')
    assert 'as op repeat allowed' in report(second)
    assert failed != new == operation_of(start(*mode), '/pipelines') and posts(plain) == 3


@pytest.mark.slow
def test_permits_for_held_writes_leave_the_replay(start, plain, shared):
    made, second = operation_of(start(), '/x'), start()
    for n, detail in [(n, second.held('/x', {'n': n})) for n in (1, 2)]:
        permit(shared, detail)
        assert second.send('/x', {'n': n})[0] == 201
    permit(shared, detail)
    assert operation_of(start(), '/x') == made and posts(plain) == 3
    operate(shared, 'repeat', made)
    assert operation_of(start(), '/x') != made and posts(plain) == 4


def test_permit_for_a_held_write_does_not_repeat_the_lost_one(start, plain, shared):
    plain.plan('/x', drop())
    start().send('/x')
    permit(shared, start().held('/x', {'n': 2}))
    last = start()
    assert [last.send('/x', body)[0] for body in ({}, {'n': 2}, {})] == [409, 201, 409] and posts(plain) == 2


@without_key
def test_permit_for_a_held_user_does_not_repeat_the_lost_one(start, plain, shared):
    plain.plan('/me/events', answer(201), drop())
    first, second = start('--exact'), start('--exact')
    assert [send_as(first, user)[0] for user in 'abc'] == [201, 504, 409]
    lost = re.search(r'Resolve that unknown .* op repeat (op_\w+)', report(first))[1]
    assert 'stays held' in operate(shared, 'repeat', lost)
    assert [send_as(second, user)[0] for user in 'abc'] == [201, 409, 201] and posts(plain) == 3


@pytest.mark.slow
def test_permit_replaces_a_write_that_has_no_response(start, plain, shared):
    plain.plan('/x', drop())
    lost, second = operation_of(start(), '/x'), start()
    operate(shared, 'resolve', lost, '--happened', '--why', 'checked')
    permit(shared, second.held('/x'))
    assert f'op resolve {lost} --happened --response' in report(second)
    result = start().send('/x')
    assert result[0] == 201 and start().send('/x') == result and posts(plain) == 2


def test_permit_says_that_a_fixed_key_keeps_its_response(start, plain, shared):
    made = start().begin('/x', Idempotency_Key=f'fixed-{plain.port}').getresponse().getheader('Operation-Id')
    assert 'needs a new idempotency key' in operate(shared, 'repeat', made)
    assert start().send('/x', Idempotency_Key=f'new-{plain.port}')[0] == 201 and posts(plain) == 2


@pytest.mark.slow
def test_permit_for_a_second_guarded_write_lets_the_restart_finish(start, plain, shared):
    first = start(*GUARD)
    made = operation_of(first, '/x')
    first.held('/x')
    operate(shared, 'repeat', made)
    for attempt in (start(*GUARD), start(*GUARD)):
        assert {attempt.send('/x')[1]['id'] for _ in range(2)} == {'obj_1', 'obj_2'} and posts(plain) == 2


@without_key
def test_wrapper_inherits_exact(shell, plain):
    result = text(wrapper(shell, Attempt(shell, plain, 't')).call(title='a'))
    second = wrapper(shell, Attempt(shell, plain, 't', '--exact'))
    assert outcome(second.call(title='b')) == 'created' and second.call(title='a')['content'][0]['text'] == result
    assert shell.effects() == 2
