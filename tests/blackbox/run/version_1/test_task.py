"""What a later run of a task gets for each kind of write. Every run has a new access token."""
import concurrent.futures
import contextlib
import http.client
import itertools
import json
import re
import signal
import sys
import urllib.parse
import uuid

import pytest

from harness.gate import Gate, config
from harness.mcp import SERVER, Client, outcome, text
from harness.postgres import ON_POSTGRES
from harness.run import Shell
from harness.upstream import Hold, answer, behaviour, drop, held
from harness.waiting import WAIT_SECONDS, eventually

from .test_wrapped_servers import POSTING

without_key = pytest.mark.skipif(ON_POSTGRES, reason='a task needs an API key on PostgreSQL')
JSON = [('Content-Type', 'application/json')]
NUMBERS = itertools.count()


class Attempt:
    """One run of a task."""

    def __init__(self, shell, server, task, *options):
        self.server, self.token = server, f'Bearer token-{next(NUMBERS)}'
        self.run = shell.open(*options, *(('--task', task) if task else ()), '--host', f'127.0.0.1:{server.port}')

    def begin(self, path, body=None, method='POST', **headers):
        connection = http.client.HTTPConnection('127.0.0.1', self.run.port, timeout=WAIT_SECONDS)
        connection.request(method, self.server.url + path, None if method == 'DELETE' else json.dumps(body or {}), {
            'Proxy-Authorization': self.run.authorization, **dict(JSON),
            **({'Authorization': self.token} if self.token else {}),
            **{name.replace('_', '-'): value for name, value in headers.items()}})
        return connection

    def send(self, *arguments, **headers):
        connection = self.begin(*arguments, **headers)
        response = connection.getresponse()
        content = response.read()
        connection.close()
        return response.status, json.loads(content) if content.startswith(b'{') else content

    def held(self, *arguments, **headers):
        status, problem = self.send(*arguments, **headers)
        assert status == 409 and problem['type'].endswith('possible-repeat'), problem
        return problem['detail'] + problem.get('earlier_response', {}).get('body', '')


@pytest.fixture(scope='module')
def shared(tmp_path_factory):
    shell = Shell(tmp_path_factory.mktemp('tasks'))
    gate = ON_POSTGRES and Gate(shell.home / 'gate', config=config('http://127.0.0.1:1', accounts={'from': 'key'}))
    if gate:
        shell.data = gate.start().data
        shell.variables['COUNTERFOIL_KEY'] = gate.key('acme', 'bot')['key']
    yield shell
    if gate:
        gate.stop()
    shell.stop()


@pytest.fixture
def start(shared, plain, request):
    return lambda *options, task=request.node.name: Attempt(shared, plain, task, '--data', shared.data, *options)


def permit(shell, detail):
    ran = shell.run('op', 'repeat', re.search('op repeat (\\w+)', detail)[1], '--data', shell.data)
    assert ran.returncode == 0 and 'will run' in ran.stdout, ran.stderr


def json_answer(status, body, *headers):
    return answer(status, [*JSON, *headers], json.dumps(body).encode())


def test_each_identical_write_gets_its_own_result_and_then_the_task_goes_on(start, plain):
    first = start()
    results = [first.send('/notes', {'text': each}) for each in ('ok', 'other', 'ok')]
    assert len({body['id'] for _, body in results}) == 3
    second = start()
    assert [second.send('/notes', {'text': each}) for each in ('ok', 'other', 'ok')] == results
    results += [second.send('/notes', {'text': each}) for each in ('ok', 'new')]
    third = start()
    assert [third.send('/notes', {'text': each}) for each in ('ok', 'other', 'ok', 'ok', 'new')] == results
    assert plain.effects() == 5 and {status for status, _ in results} == {201}


def test_intended_repeat_after_a_replay_runs_with_the_same_token(start, plain):
    """The first run never saw the result, which must not be replayed twice."""
    first, hold = start(), Hold()
    plain.plan('/notes', held(hold))
    connection = first.begin('/notes')
    hold.wait_entered()
    connection.close()
    second = start()
    second.token = first.token
    hold.release()
    assert [second.send('/notes')[1]['id'] for _ in range(2)] == ['obj_1', 'obj_2']


def test_replay_guards_its_run_as_the_write_did(start, plain, shared):
    for _ in range(2):
        attempt = start('--guard', 'POST /x')
        assert attempt.send('/x')[1]['id'] == 'obj_1'
        detail = attempt.held('/x')
    assert 'already been replayed' in detail and plain.effects() == 1
    permit(shared, detail)
    assert attempt.send('/x')[1]['id'] == 'obj_2' and attempt.held('/x')


def test_reworded_write_is_held_and_one_permit_clears_the_route_for_one_run(start, plain, shared):
    first = start()
    ids = [first.send('/pulls', {'title': each})[1]['id'] for each in 'ab']
    second = start()
    detail = second.held('/pulls', {'title': 'A'})
    assert all(each in detail for each in (*ids, first.run.id))
    assert second.held('/pulls', {'title': 'A'}, Idempotency_Key='new')
    assert second.send('/comments')[0] == start(task='another').send('/pulls', {'title': 'A'})[0] == 201
    assert plain.effects('/pulls') == 3
    permit(shared, detail)
    assert [second.send('/pulls', {'title': each})[0] for each in 'CD'] == [201, 201]
    assert second.send('/pulls', {'title': 'b'})[1]['id'] == ids[1]
    assert start().held('/pulls', {'title': 'E'}) and plain.effects('/pulls') == 5


@pytest.mark.slow
def test_permit_given_after_a_run_has_ended_is_for_the_next_run(start, plain, shared):
    start().send('/pulls', {'title': 'a'})
    permit(shared, start().held('/pulls', {'title': 'b'}))
    assert start().send('/pulls', {'title': 'b'})[0] == 201
    assert start().send('/pulls', {'title': 'b'})[0] == 201 and plain.effects() == 2


def test_mutations_are_routes_of_their_own(start, plain):
    def mutate(attempt, name, value):
        return attempt.send('/graphql', {'query': f'mutation {{ x: {name}(v: {value}) {{ id }} }}'})[0]
    plain.always('/graphql', answer(200))
    guard = ('--guard', 'POST /graphql')
    assert mutate(start(*guard), 'open', 1) == 200
    second = start(*guard)
    assert [mutate(second, 'comment', 1), mutate(second, 'open', 2), mutate(second, 'open', 1)] == [200, 409, 200]
    assert plain.effects() == 2


@pytest.mark.parametrize('method, response', [
    ('POST', answer(302)), ('POST', answer(303, [('Location', '/login')])), ('POST', answer(422)), ('PUT', answer(201)),
    ('POST', json_answer(201, {'id': 1, 'auth': {'access_token': 's3cret'}})),
    *(('POST', answer(201, body=each)) for each in (
        b'a=1&access_token=t', b'<a><token>t</token></a>', b'k8s\0\n\x0beyJh.eyJz.c2ln', b'[{"token": "t"}]')),
    ('POST', json_answer(201, {'id': 1}, ('Set-Cookie', 'sid=1; HttpOnly'))),
    ('POST', json_answer(201, {'id': 1}, ('X-Subject-Token', 't')))])
def test_other_writes_run_again_and_hold_nothing(start, plain, method, response):
    plain.always('/tokens', response)
    start().send('/tokens', {'a': 1}, method)
    second = start()
    assert 409 not in [second.send('/tokens', {'a': each}, method)[0] for each in (2, 1)]
    assert plain.effects() == 3


def test_kubernetes_review_is_a_read(start, plain):
    path = '/apis/authorization.k8s.io/v1/selfsubjectaccessreviews'
    assert start().send(path) != start().send(path) and plain.effects() == 2


def test_echoed_secret_is_no_new_credential(start, plain):
    plain.always('/x', answer(201, body=b'<user><password>p</password></user>'))
    assert start().send('/x', {'password': 'p'}) == start().send('/x', {'password': 'p'}) and plain.effects() == 1


def test_harmless_cookie_and_an_issue_key_are_no_credentials(start, plain):
    plain.always('/x', json_answer(201, {'id': '7', 'key': 'OPS-7'}, ('Set-Cookie', '__cf_bm=1')))
    assert start().send('/x') == start().send('/x') and plain.effects() == 1


@pytest.mark.parametrize('header', ['Stripe_Account', 'X_Amz_Target'])
def test_another_tenant_or_operation_is_another_write(start, plain, header):
    results = [start().send('/x', **{header: each}) for each in 'aba']
    assert results[0] == results[2] != results[1] and plain.effects() == 2


def test_unrecognised_header_is_never_answered_with_another_values_result(start, plain):
    start().send('/x', X_Shelf='a')
    assert start().held('/x', X_Shelf='b')


@pytest.mark.parametrize('query, status', [
    ('access_token={0}&v=1', 201), ('X-Amz-Credential={0}&X-Amz-Date={0}&X-Amz-Signature={0}', 201),
    ('token=t&projectKey={0}', 409), ('assignee=ann&date={0}', 409)])
def test_only_a_credential_in_the_query_may_change(start, plain, query, status):
    first, second = start(), start()
    first.token = second.token = None
    first.send('/x?' + query.format('a'))
    assert second.send('/x?' + query.format('b'))[0] == status and plain.effects() == 1


def test_keys_and_tokens_beside_authorization_may_be_data(start, plain):
    result = start().send('/x?device_token=a', X_Routing_Key='a', X_Api_Key='a')
    second = start()
    assert second.held('/x?device_token=b', X_Routing_Key='a') and second.held('/x?device_token=a', X_Routing_Key='b')
    assert second.send('/x?device_token=a', X_Routing_Key='a', X_Api_Key='b') == result and plain.effects() == 1


def test_chosen_keys_must_match_in_any_order(start, plain, shared):
    first = start()
    results = {key: first.send('/x', Idempotency_Key=key) for key in ('k1', 'k2')}
    second = start()
    assert {key: second.send('/x', Idempotency_Key=key) for key in ('k2', 'k1')} == results
    assert second.send('/x', {'new': 1}, Idempotency_Key='k3')[0] == 201
    third = start()
    detail = third.held('/x', Idempotency_Key='k4')
    assert 'except for its idempotency key' in detail and plain.effects() == 3
    permit(shared, detail)
    assert third.send('/x', Idempotency_Key='k4')[0] == 201 and third.held('/x', Idempotency_Key='k5')


def test_key_that_an_sdk_drew_is_not_a_choice(start, plain):
    first, second = (start().send('/x', Idempotency_Key=f'stripe-node-retry-{uuid.uuid4()}') for _ in range(2))
    assert first == second and plain.effects() == 1


def test_response_that_was_too_large_holds(start, plain, shared):
    plain.plan('/x', answer(201, body=b'x' * (2 << 20)))
    assert start().send('/x')[0] == 201
    second = start()
    detail = second.held('/x')
    assert 'not stored' in detail and plain.effects() == 1
    permit(shared, detail)
    assert second.send('/x')[0] == 201 and plain.effects() == 2


@pytest.mark.parametrize('deleted, is_held', [
    ('/things', True), ('/things/71', True), ('/elsewhere/5.json', True), ('/by-name/a%20b/', True),
    ('/made/here', True), ('/things/72', False), ('/users/9', False)])
def test_creation_that_the_task_deleted_is_held(start, plain, deleted, is_held):
    created = {'thing': {'id': 71, 'number': 5, 'name': 'a b', 'user': {'id': 9}}}
    plain.always('/things', json_answer(201, created, ('Location', 'https://api.test/made/here')))
    first = start()
    first.send('/things')
    first.send(deleted, method='DELETE')
    assert start().send('/things')[0] == (409 if is_held else 201)
    assert sum(each.method == 'POST' for each in plain.seen()) == 1


@pytest.mark.parametrize('created', [b'', b'<thing><id>a</id><token/> </thing>', b'{"ok": true}'])
def test_delete_in_its_collection_holds_a_creation_without_a_readable_id(start, plain, created):
    plain.always('/things', answer(201, body=created))
    first, second = start(), start()
    result = first.send('/things')
    first.send('/users/b', method='DELETE')
    assert second.send('/things') == result
    second.send('/things/a', method='DELETE')
    assert 'DELETE' in start().held('/things') and plain.effects('/things') == 1


@pytest.mark.slow
def test_creations_below_a_deleted_parent_are_held_and_one_permit_replaces_them(start, plain, shared):
    def fill(attempt):
        return [attempt.send('/index/a/documents', {'n': n}) for n in range(3)]
    fill(start())
    second = start()
    second.send('/index', method='DELETE')
    permit(shared, second.held('/index/a/documents', {'n': 0}))
    results, third = fill(second), start()
    assert fill(third) == results and plain.effects('/index/a/documents') == 6
    assert third.send('/index/a/documents', {'n': 3})[0] == 201


def test_earlier_delete_and_another_tasks_delete_do_not_count(start, plain):
    first = start()
    first.send('/things/obj_2', method='DELETE')
    result = first.send('/things')
    start(task='another').send('/things/obj_2', method='DELETE')
    assert result[1]['id'] == 'obj_2' and start().send('/things') == result


@pytest.mark.parametrize('response, effects', [(answer(201), 1), (answer(302), 2), (answer(422), 2)])
def test_parallel_run_waits_for_the_result(start, plain, shared, response, effects):
    """A write that turns out to create nothing then runs again."""
    first, second, hold = start(), start(), Hold()
    plain.plan('/x', held(hold, response))
    running = first.begin('/x')
    hold.wait_entered()
    assert 'not finished' in second.held('/x', {'reworded': 1})
    with concurrent.futures.ThreadPoolExecutor() as pool:
        waiting = pool.submit(second.send, '/x')
        assert second.send('/later')[0] == 201 and not waiting.done()
        hold.release()
        own = json.load(running.getresponse())
        assert (waiting.result() == (201, own)) == (effects == 1)
    assert plain.effects('/x') == effects


@pytest.mark.parametrize('has_new_token, status', [(False, 302), (True, 302 if ON_POSTGRES else 409)])
def test_lost_write_that_is_no_success_follows_the_ordinary_rule_after_the_wait(start, plain, has_new_token, status):
    """On PostgreSQL the runs have an API key, so a new token is the same account."""
    first, second, hold = start(), start(), Hold()
    second.token = second.token if has_new_token else first.token
    plain.plan('/x', held(hold, answer(302)))
    lost = first.begin('/x')
    hold.wait_entered()
    assert second.held('/x', {'reworded': 1})
    lost.close()
    with contextlib.closing(second.begin('/x')) as waiting:
        assert second.held('/x', {'reworded': 1})
        hold.release()
        assert waiting.getresponse().status == status and plain.effects() == 1


def test_parallel_identical_writes_of_one_run_get_a_result_each(start, plain):
    first, second = start(), start()
    ids = {first.send('/x')[1]['id'] for _ in range(8)}
    connections = [second.begin('/x') for _ in ids]
    assert {json.load(each.getresponse())['id'] for each in connections} == ids and plain.effects() == 8


def test_result_goes_to_the_retry_of_a_client_that_left(start, plain):
    first, second, hold = start(), start(), Hold()
    plain.plan('/x', held(hold))
    running = first.begin('/x')
    hold.wait_entered()
    with contextlib.closing(second.begin('/x')):
        assert second.held('/x', {'reworded': 1})
        assert second.send('/x')[1]['type'].endswith('operation-running')
    with contextlib.closing(second.begin('/x')) as retry:
        assert second.held('/x', {'reworded': 1})
        hold.release()
        assert json.load(retry.getresponse()) == json.load(running.getresponse()) and plain.effects() == 1


def test_new_write_may_overtake_the_replays_of_its_batch(start, plain):
    start().send('/x', {'n': 0})
    numbers = itertools.count(1)

    def restart():  # a busy machine can delay a replay for longer than the new write waits
        attempt = start()
        connections = [attempt.begin('/x', {'n': n}) for n in (next(numbers), 0)]
        return [each.getresponse().status for each in connections] == [201, 201]
    assert any(restart() for _ in range(5)) and plain.effects() == 2


@pytest.mark.slow
def test_many_parallel_runs_create_one_of_each(start, plain):
    attempts = [start() for _ in range(4)]
    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        results = list(pool.map(lambda each: [each.send('/x', {'n': n // 2}) for n in range(20)], attempts))
    assert all(each == results[0] for each in results) and plain.effects() == 20


def test_replay_to_one_run_leaves_the_result_for_its_own_client(start, plain):
    first, second, hold = start(), start(), Hold()
    plain.plan('/x', held(hold))
    connection = first.begin('/x')
    hold.wait_entered()
    connection.close()
    hold.release()
    assert second.send('/x') == first.send('/x') and plain.effects() == 1


def test_unknown_write_blocks_until_it_is_resolved(start, plain, shared):
    plain.plan('/x', drop())
    assert start().send('/x')[0] == 504
    second = start()
    status, problem = second.send('/x')
    assert status == 409 and 'until that operation is resolved' in problem['detail']
    assert second.held('/x', {'reworded': 1}) and plain.effects() == 1
    permit(shared, problem['detail'])
    result = second.send('/x')
    assert result[0] == 201 and start().send('/x') == result and plain.effects() == 2


@without_key
@pytest.mark.parametrize('has_executed', [True, False])
def test_unknown_write_is_reconciled_with_the_new_token(shell, plain, has_executed):
    """The old token is revoked before the gateway can ask."""
    items, valid = [], set()

    def serve(exchange):
        request = exchange.request
        if request.method == 'POST' and (valid or has_executed):
            items.append({'id': len(items) + 1, **request.json()})
        if request.get('Authorization') not in valid:
            return exchange.close() if request.method == 'POST' else exchange.answer(401)
        wanted = urllib.parse.parse_qs(request.target.partition('?')[2]).get('ref')
        found = {'data': [each for each in items if [each['ref']] == wanted]}
        exchange.answer(200, JSON, json.dumps(found if wanted else items[-1]).encode())
    plain.always('/orders', behaviour(serve))
    options = shell.configure(upstreams={'default': {'url': plain.url}}, actions={'order': {
        'route': 'POST /orders', 'fields': {'ref': {'type': 'string'}},
        'probe': {'get': '/orders?ref={ref}', 'found': {'status': 200, 'at': '/data/0'},
                  'absent': {'status': 200, 'empty': '/data'}, 'settle': '10ms'}}})
    assert Attempt(shell, plain, 't', *options).send('/orders', {'ref': 'r'})[0] >= 400
    second = Attempt(shell, plain, 't', *options)
    valid.add(second.token)
    status, body = eventually(lambda: (result := second.send('/orders', {'ref': 'r'}))[0] == 200 and result)
    assert body == items[0] and len(items) == 1


@pytest.mark.slow
def test_long_lists_are_searched_in_steps(start, plain):
    """Neither many writes that created nothing, nor replays out of order, hide a creation."""
    plain.plan('/x', *[answer(200)] * 70)
    first = start()
    results = [first.send('/x', {'n': n}) for n in range(140)]
    second = start()
    assert results[70][1]['id'] in second.held('/x', {'n': 'new'})
    assert [second.send('/x', {'n': n}) for n in range(139, 69, -1)] == results[:69:-1]
    assert second.send('/x', {'n': 'new'})[0] == 201 and plain.effects() == 141


def test_observing_only_reports(start, plain):
    start().send('/x')
    second = start('--observe')
    assert [second.send('/x', body)[0] for body in ({'a': 1}, {})] == [201, 201]
    assert '2 would have been' in second.run.end() and plain.effects() == 3


def test_label_and_a_run_without_the_option_remember_nothing(start, plain):
    for _ in range(2):
        assert start(task=None).send('/x', Counterfoil_Task='t')[0] == 201
    assert plain.effects() == 2


@without_key
def test_only_successes_and_deletes_outlast_the_retention(shell, plain):
    options = shell.configure(tokens={'retention': '1s', 'tombstones': '1h'}, upstreams={'default': {'url': plain.url}},
                              actions={'remove': {'route': 'DELETE /deleted', 'natural': True}})
    first = Attempt(shell, plain, 't', *options)
    kept, _ = first.send('/kept'), first.send('/deleted')
    first.send('/deleted', method='DELETE')
    plain.always('/poll', answer(302))
    eventually(lambda: first.send('/poll', Idempotency_Key='k')[0] == 410)
    shell.stop_gateway(signal.SIGKILL)
    second = Attempt(shell, plain, 't', *options)
    assert second.held('/kept', {'reworded': 1}) and second.send('/kept') == kept and second.held('/deleted')


def wrapper(shell, attempt, **variables):
    argv = [shell.binary, 'mcp', '--guard', 'write', '--repeatable', 'typed', '--wrap', '--', sys.executable, '-IS',
            SERVER, shell.home]
    shell.clients.append(Client(argv, cwd=shell.home, env={**attempt.run.env, **variables}))
    return shell.clients[-1]


@without_key
def test_guarded_tools_are_creations_whatever_the_servers_token(shell, plain):
    first = wrapper(shell, Attempt(shell, plain, 't'), API_TOKEN='a')
    results = [text(first.call(title=each)) for each in 'ab']
    first.call('typed')
    first.close()
    second = wrapper(shell, Attempt(shell, plain, 't'), API_TOKEN='b')
    refused = second.call(title='A')
    assert outcome(refused) == 'possible-repeat' and all(each in json.dumps(refused) for each in results)
    assert outcome(second.call(title='A')) == 'possible-repeat'
    assert [text(second.call(title=each)) for each in 'ab'] == results and shell.effects() == 3
    assert [outcome(second.call(title='c')), outcome(second.call('typed'))] == ['created', 'created']


@pytest.mark.slow
@without_key
def test_replayed_call_guards_its_run(shell, plain):
    for token in 'ab':
        client = wrapper(shell, Attempt(shell, plain, 't'), API_TOKEN=token)
        client.call(title='a')
        refused = client.call(title='a')
        assert outcome(refused) == 'possible-repeat' and shell.effects() == 1
    assert 'already been replayed' in json.dumps(refused)


@without_key
def test_model_can_confirm_a_call_that_its_task_holds(shell, plain):
    wrapper(shell, Attempt(shell, plain, 't')).call(title='a')
    second = wrapper(shell, Attempt(shell, plain, 't'))
    tool, operation = re.search('call the tool (\\w+) with operation: "(\\w+)"',
                                second.call(title='b')['content'][0]['text']).groups()
    assert outcome(second.call(tool, operation=operation)) == 'created' and shell.effects() == 2
    assert outcome(second.call(title='c')) == 'created'


@without_key
def test_replayed_call_stands_for_its_http_writes(shell, plain):
    """Otherwise they would hold the HTTP write of the restarted task's next call."""
    for count in (1, 2, 3):
        argv = [shell.binary, 'mcp', '--wrap', '--', *POSTING]
        shell.clients.append(client := Client(argv, cwd=shell.home, env=Attempt(shell, plain, 't').run.env))
        assert [text(client.call('create_issue', url=f'{plain.url}/x?n={n}')) for n in range(count)] == ['201'] * count
        assert plain.effects() == count and client.close() == 0
