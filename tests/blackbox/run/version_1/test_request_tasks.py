"""Tasks that a request names with Counterfoil-Task and Counterfoil-Attempt, under `serve` and `run`."""
import concurrent.futures
import json
import time
import uuid

import pytest

from harness.client import Connection
from harness.gate import command, config
from harness.postgres import ON_POSTGRES
from harness.upstream import Hold, answer, drop, held
from harness.waiting import eventually

from .test_named import INVOICE, basic
from .test_named_tools import Remote, is_result_of
from .test_task import json_answer, without_key

ACTIONS = {
    'pay': {'route': 'POST /pay'},
    'note': {'route': 'POST /note', 'repeatable': True},
    'bill': {'route': 'POST /bill', 'unique': {'by': ['invoice']}, **INVOICE},
}


def job(task='t', attempt=None):
    return {'Counterfoil-Task': task, 'Counterfoil-Attempt': attempt or str(uuid.uuid4())}


def token(text):
    return {'Authorization': 'Bearer ' + text}


class Worker:
    def __init__(self, port, origin='', **headers):
        self.port, self.origin, self.headers = port, origin, {'Content-Type': 'application/json', **headers}

    def begin(self, headers, path='/pay', method='POST', **body):
        connection = Connection(self.port)
        lines = {**token('one'), **self.headers, **headers}
        connection.send_request(method, self.origin + path, list(lines.items()),
                                json.dumps({'invoice': 'A', **body}).encode() if method == 'POST' else None)
        return connection

    def send(self, *arguments, **body):
        """The ID that was created, or the problem type, or else the status. Keeps the response in `last`."""
        with self.begin(*arguments, **body) as connection:
            self.last = response = connection.read_response()
            connection.half_close()
        return response.slug or json.loads(response.body or '{}').get('id', response.status)


@pytest.fixture
def serve(start_gate, plain):
    def start(actions=ACTIONS, **settings):
        gate = start_gate(config=config(plain, **({'actions': actions} if actions else {}), **settings))
        worker = Worker(gate.port)
        worker.gate = gate
        return worker
    return start


@pytest.fixture
def run(shell, plain):
    def start(*options, actions=ACTIONS, **settings):
        host = f'127.0.0.1:{plain.port}'
        if actions:
            options += tuple(shell.configure(upstreams={'default': {'url': plain.url}}, actions=actions, **settings))
        opened = shell.open('--host', host, *options)
        worker = Worker(opened.port, plain.url, Host=host, **{'Proxy-Authorization': opened.authorization})
        worker.run = opened
        return worker
    return start


@pytest.fixture(params=['serve', 'run'])
def start(request):
    return request.getfixturevalue(request.param)


@pytest.mark.every_case
@pytest.mark.parametrize('settings', [{}, {'undeclared': 'record'}], ids=['default', 'record'])
def test_retry_gets_its_jobs_results_and_other_jobs_get_their_own(start, plain, settings):
    worker = start(**settings)

    def attempt(headers):
        return [worker.send(headers, path) for path in ('/pay', '/note', '/note', '/bill', '/unnamed')]

    assert attempt(job('a', '1')) == ['obj_1', 'obj_2', 'obj_3', 'obj_4', 'obj_5']
    assert attempt(job('b', '1')) == ['obj_6', 'obj_7', 'obj_8', 'obj_4', 'obj_9']
    assert attempt(job('a', '2')) == ['obj_1', 'obj_2', 'obj_3', 'obj_4', 'obj_10']
    assert worker.send(job('a', '2')) == worker.send(job('b', '1')) == 'possible-repeat'
    assert worker.send(job('a'), amount=2) == 'obj_11' and plain.effects() == 11
    assert not any(name.lower().startswith('counterfoil') for seen in plain.seen() for name, _ in seen.headers)


@pytest.mark.parametrize('key', [lambda: None, uuid.uuid4, lambda: f'stripe-node-retry-{uuid.uuid4()}', lambda: 'k'],
                         ids=['none', 'uuid', 'sdk', 'fixed'])
@pytest.mark.parametrize('path', ['/pay', '/bill'])
def test_overlapping_attempts_wait_for_the_write_in_flight(start, plain, key, path):
    worker, hold = start(), Hold()
    plain.plan(path, held(hold))

    def headers(task='t'):
        return {**job(task), **({'Idempotency-Key': str(key())} if key() else {})}

    attempts = [worker.begin(headers(), path)]
    hold.wait_entered()
    attempts += [worker.begin(headers(), path) for _ in range(2)]
    assert not attempts[-1].has_bytes_within(0.4)
    hold.release()
    assert [each.read_response().json()['id'] for each in attempts] == ['obj_1'] * 3
    assert worker.send(headers(), path) == 'obj_1' and plain.effects() == 1


def test_parallel_attempts_of_many_jobs_have_one_effect_each(start, plain):
    worker = start()
    with concurrent.futures.ThreadPoolExecutor(12) as pool:
        results = list(pool.map(lambda n: worker.send(job(f'job-{n // 3}')), range(60)))
    assert results[::3] == results[1::3] == results[2::3] and len(set(results)) == plain.effects() == 20


def test_other_jobs_do_not_come_between_a_lost_response_and_its_retry(start, plain):
    worker, hold, attempt = start(), Hold(), job()
    plain.plan('/note', held(hold, json_answer(201, {'id': 'lost'})))
    first = worker.begin(attempt, '/note')
    hold.wait_entered()
    assert not first.has_bytes_within(0.1)
    first.abort()
    assert worker.send(job('other'), '/note') == 'obj_1'
    hold.release()
    assert worker.send(attempt, '/note') == 'lost' and plain.effects() == 2


def test_failure_is_sent_again_and_unknown_write_holds_only_its_job(start, plain):
    worker = start()
    plain.plan('/pay', answer(402, body=b'{}', works=False), json_answer(200, {'ok': False}), drop())
    key = {'Idempotency-Key': 'k'}
    assert [worker.send({**job(), **key}), worker.send({**job(), **key})] == [402, 200]
    assert worker.send(job()).startswith('outcome-unknown') and worker.send(job()) == 'outcome-unknown'
    assert len(plain.seen()) == 3 and worker.send(job('other')) == 'obj_1'


@pytest.mark.parametrize('settings', [{}, {'undeclared': 'record'}, {'without_token': 'generate'}])
def test_item_that_the_job_deleted_is_created_again(start, plain, settings):
    worker, first = start(**settings), job()
    assert worker.send(first) == 'obj_1'
    worker.send(first, '/pay/obj_1', 'DELETE')
    assert worker.send(job()) == worker.send(job()) == 'obj_3' and plain.effects('/pay') == 2


@pytest.mark.parametrize('other', [token('two'), {'Authorization': basic('bob', 'pw')}, {'X-Api-Key': 'second'}])
def test_other_credential_is_refused_without_the_result(serve, plain, other):
    worker = serve()
    plain.plan('/note', answer(401, body=b'{}', works=False))
    assert [worker.send(job(), path) for path in ('/pay', '/bill', '/note')] == ['obj_1', 'obj_2', 401]
    for path, body in (('/pay', {}), ('/bill', {}), ('/bill', {'memo': 'reworded'})):
        assert worker.send({**job(), **other}, path, **body) == 'credential-changed'
        assert b'key, jwt or header' in worker.last.body
        assert b'obj_' not in worker.last.body and b'op_' not in worker.last.head + worker.last.body
    assert worker.send({**job(), **other}, '/note') == 'obj_3'  # the first token had expired
    assert worker.send(job(), '/note') == 'credential-changed'
    assert worker.send({**job('own'), **other}) == 'obj_4' and worker.send(job()) == 'obj_1'
    assert plain.effects() == 4


def test_task_belongs_to_the_api_keys_account_and_survives_a_crash(serve, plain):
    worker = serve(accounts={'from': 'key'})

    def attempt(account):
        headers = {**job(), **token(str(uuid.uuid4())), 'Counterfoil-Key': worker.gate.key(account, 'bot')['key']}
        return [worker.send(headers, path) for path in ('/pay', '/bill')]

    assert attempt('acme') + attempt('globex') == ['obj_1', 'obj_2', 'obj_3', 'obj_4']
    worker.gate.kill9()
    worker.gate.restart()
    assert attempt('acme') + attempt('globex') == ['obj_1', 'obj_2', 'obj_3', 'obj_4'] and plain.effects() == 4


def allow_repeat(gate, operation):
    assert gate.operator(f'/api/operations/{operation}/repeat', 'POST', {'why': 'intended'}).status == 200


def test_permit_is_used_by_the_write_that_was_held(serve, plain):
    worker = serve()

    def attempt(headers):
        return [worker.send(headers), worker.send(headers)]

    assert attempt(job()) == ['obj_1', 'possible-repeat'] and b'repeatable' in worker.last.body
    allow_repeat(worker.gate, worker.last.operation)
    assert attempt(job()) == attempt(job()) == ['obj_1', 'obj_2'] and plain.effects() == 2


def test_permit_lets_one_other_credential_write(serve, plain):
    worker = serve()
    worker.send(job())
    allow_repeat(worker.gate, worker.last.operation)
    assert [worker.send({**job(), **token(name)}) for name in ('two', 'two', 'three', 'one')] == [
        'obj_2', 'obj_2', 'credential-changed', 'obj_1'] and plain.effects() == 2


def test_job_remembers_its_write_after_the_business_key_has_ended(start, plain):
    worker = start(actions={'bill': {**ACTIONS['bill'], 'unique': {'by': ['invoice'], 'for': '1s'}}})
    assert worker.send(job(), '/bill') == 'obj_1'
    time.sleep(1.1)
    assert [worker.send(job(task), '/bill') for task in 'tut'] == ['obj_1', 'obj_2', 'obj_1'] and plain.effects() == 2


@pytest.mark.parametrize('has_uuid', [False, True])
def test_replay_renews_an_ended_business_key_for_its_attempt(start, plain, has_uuid):
    worker = start(actions={'bill': {**ACTIONS['bill'], 'unique': {'by': ['invoice'], 'for': '2s'}}})
    first, second, third = job(), job(), job()

    def bill(attempt):
        return worker.send({**attempt, **({'Idempotency-Key': str(uuid.uuid4())} if has_uuid else {})}, '/bill')

    for attempt in first, second:
        assert [bill(attempt) for _ in range(3)] == ['obj_1'] * 3
        time.sleep(2.1)
    assert bill(second) == 'obj_2'
    assert [bill(third) for _ in range(3)] == ['obj_1', 'obj_2', 'obj_2'] and plain.effects() == 2


def test_profile_covers_writes_that_have_no_action(serve, plain):
    worker = serve(None, upstreams={'default': {'url': plain.url, 'profile': 'stripe'}})
    for key in (lambda: {}, lambda: {'Idempotency-Key': str(uuid.uuid4())}):
        assert [worker.send({**job(task), **key()}, '/v1/charges') for task in 'aab'] == ['obj_1', 'obj_1', 'obj_2']
    assert plain.effects() == 2


def test_write_that_follows_a_redirect_is_replayed(start, plain):
    worker = start()
    plain.always('/pay', answer(308, [('Location', '/pay/')], b'', works=False))
    for _ in range(2):
        headers = {**job(), 'Idempotency-Key': str(uuid.uuid4())}
        assert [worker.send(headers), worker.send(headers, '/pay/')] == [308, 'obj_1']
    assert plain.effects() == 1


def test_headers_weaken_no_rule(serve, plain):
    worker = serve({**ACTIONS, 'strict': {'route': 'POST /strict', 'without_token': 'refuse'}}, undeclared='deny')
    assert [worker.send(job(), '/strict'), worker.send(job(), '/other')] == ['key-missing', 'undeclared']
    assert worker.send({'Counterfoil-Task': 't'}) == 'key-missing'
    assert worker.send({'Idempotency-Key': 'a'}, '/bill') == worker.send(job(), '/bill') == 'obj_1'
    assert worker.send(job(), '/bill', invoice='B') == worker.send({'Idempotency-Key': 'b'}, '/bill', invoice='B')
    assert worker.send({**job(), 'Stripe-Account': 'x'}, '/bill', invoice='B') == 'business-key-taken'
    assert plain.effects() == 2


def test_label_and_signed_headers_are_forwarded(start, plain):
    worker = start()
    for _ in range(2):
        worker.send({'Counterfoil-Task': 'label', 'Idempotency-Key': str(uuid.uuid4())})
    assert plain.effects() == 2 and plain.last('/pay').get('Counterfoil-Task') == 'label'
    signed = {'Signature-Input': 'sig=("counterfoil-task" "counterfoil-attempt")'}
    assert worker.send({**job('t', '1'), **signed}) == worker.send({**job('t', '2'), **signed}) == 'obj_3'
    assert [plain.last('/pay').get(name) for name in job()] == ['t', '1']
    worker.send(job(), '/list', 'GET')
    assert [plain.last('/list').get(name) for name in job()] == [None, None]


def test_bad_ids_and_upstreams_without_named_writes_are_refused(start, plain):
    worker = start(actions=None)
    for name in job():
        for value, fault in (('', 'empty'), ('x' * 256, '255 bytes'), ('a\tb', 'control'), ('--x', 'starts with --')):
            assert worker.send({**job(), name: value}) == 'request-malformed' and worker.last.status == 400
            assert f'The header {name} ' in worker.last.json()['detail'] and fault in worker.last.json()['detail']
    for headers, cause in (({'Counterfoil-Attempt': '1'}, b'Counterfoil-Task is missing'),
                           ({**job(), 'counterfoil-task': 'u'}, b'more than once'), (job(), b'only named writes')):
        assert worker.send(headers) == 'request-malformed' and cause in worker.last.body
    assert not plain.seen()
    worker.send(job(), '/list', 'GET')
    assert worker.last.status == 200


def test_op_list_shows_a_jobs_attempts(serve):
    worker = serve()
    for headers, path in ((job('t', 'a1'), '/pay'), (job('t', 'a2'), '/pay'), (job('t', 'a2'), '/bill'),
                          (job('u', 'a3'), '/bill'), (job('u', 'a3'), '/pay')):
        worker.send(headers, path)

    def attempts():
        listed = command('op', 'list', '--task', 't', '--data', worker.gate.data)
        assert listed.returncode == 0, listed.stderr
        return [line.rpartition('  ')[2] for line in listed.stdout.splitlines()]

    eventually(lambda: attempts() == ['ATTEMPTS', 'a2 created', 'a1 created, a2 replayed'], what=attempts)


@without_key
def test_runs_share_a_task_with_the_option_and_across_tokens(run, plain):
    only = '--only', 'POST /pay', '--only', 'POST /bill by invoice'
    first, second = run(*only, '--task', 't', actions=None), run(*only, '--task', 'process', actions=None)
    assert [first.send({}), first.send({}, '/bill')] == ['obj_1', 'obj_2']
    retry = {**job(), **token('two')}
    assert [second.send(retry), second.send(retry, '/bill', memo='reworded')] == ['obj_1', 'obj_2']
    assert second.send({}) == 'obj_3' and plain.effects() == 3
    assert '2 replayed' in second.run.end()


@pytest.mark.skipif(ON_POSTGRES, reason='the commands use the default data directory')
def test_run_keeps_a_jobs_unknown_write_in_its_stored_report(run, shell, plain):
    worker = run('--only', 'POST /pay', actions=None)
    plain.plan('/pay', drop(), drop())
    worker.send(job())
    worker.send(job('u'))
    worker.run.end()
    assert 'op list --state unknown' in worker.run.report[0]
    ended = eventually(lambda: (each := shell.ask('op', 'runs')['runs'][0])['ended'] and each)
    assert ended['has_jobs'] and [item['kind'] for item in ended['attention']['items']] == ['unknown']


@pytest.mark.parametrize('naming', ['pattern', 'action'])
def test_remote_tool_calls_share_one_session_between_jobs(shell, remote, naming):
    bank = Remote(shell, remote)
    bank.start(*(('--only', 'tool:write') if naming == 'pattern' else shell.configure(
        upstreams={'bank': {'url': remote.url + '/mcp', 'hosts': [remote.host]}},
        mcp_servers={'bank': {'upstream': 'bank'}}, actions={'pay': {'tool': 'bank/write'}})))

    def begin(headers, name='write'):
        return bank.client.send(bank.client.call_message(name), headers)

    hold = remote.hold()
    pending = begin(job('a'))
    hold.wait_entered()
    overlapping, other = begin(job('a')), begin(job('b')).result()
    hold.release()
    first = pending.result()
    assert is_result_of(first, overlapping.result()) and not is_result_of(first, other)
    assert is_result_of(other, begin({**job('b'), **token('renewed')}).result()) and remote.calls() == 2
    assert not any(begin(job(task), 'typed').result().get('isError') for task in 'ab') and remote.calls() == 4
    assert not any(seen.get(name) for seen in remote.seen() for name in job())
