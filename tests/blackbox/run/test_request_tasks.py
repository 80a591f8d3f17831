"""Tasks that a request names with Counterfoil-Task and Counterfoil-Attempt, under `serve` and `run`."""
import concurrent.futures
import json
import uuid

import pytest

from harness.client import Connection
from harness.gate import command, config
from harness.upstream import Hold, answer, drop, held
from harness.waiting import eventually

from .files import declare
from .test_named import INVOICE, json_answer
from .test_named_tools import Remote, is_result_of

ACTIONS = {
    'pay': {'route': 'POST /pay', 'unique': {'per': 'task'}},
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
        settings = {'version': 2, 'accounts': {'from': 'credential'}, 'actions': actions, **settings}
        gate = start_gate(config=config(plain, **settings))
        worker = Worker(gate.port)
        worker.gate = gate
        return worker
    return start


@pytest.fixture
def run(shell, plain):
    def start(actions=ACTIONS, **settings):
        host = f'127.0.0.1:{plain.port}'
        opened = shell.open(*declare(shell, plain, actions, **settings))
        worker = Worker(opened.port, plain.url, Host=host, **{'Proxy-Authorization': opened.authorization})
        worker.run = opened
        return worker
    return start


@pytest.fixture(params=['serve', 'run'])
def start(request):
    return request.getfixturevalue(request.param)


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


def test_failure_is_sent_again_and_unknown_write_holds_only_its_job(start, plain):
    worker = start()
    plain.plan('/pay', answer(402, body=b'{}', works=False), json_answer(400, {'ok': False}), drop())
    key = {'Idempotency-Key': 'k'}
    assert [worker.send({**job(), **key}), worker.send({**job(), **key})] == [402, 400]
    assert worker.send(job()).startswith('outcome-unknown') and worker.send(job()) == 'outcome-unknown'
    assert len(plain.seen()) == 3 and worker.send(job('other')) == 'obj_1'


def test_task_belongs_to_the_api_keys_account_and_survives_a_crash(serve, plain):
    worker = serve({**ACTIONS, 'bill': {'route': 'POST /bill', 'unique': {'by': ['invoice'], 'scope': 'account'}}},
                   accounts={'from': 'key'})

    def attempt(account):
        headers = {**job(), 'Counterfoil-Key': worker.gate.key(account, 'bot')['key']}
        return [worker.send(headers, path) for path in ('/pay', '/bill')]

    assert attempt('acme') + attempt('globex') == ['obj_1', 'obj_2', 'obj_3', 'obj_4']
    worker.gate.kill9()
    worker.gate.restart()
    assert attempt('acme') + attempt('globex') == ['obj_1', 'obj_2', 'obj_3', 'obj_4'] and plain.effects() == 4


def test_write_that_follows_a_redirect_is_replayed(start, plain):
    worker = start()
    plain.always('/pay', answer(308, [('Location', '/pay/')], b'', works=False))
    for first in 308, 'obj_1':  # both spellings have one business key
        headers = {**job(), 'Idempotency-Key': str(uuid.uuid4())}
        assert [worker.send(headers), worker.send(headers, '/pay/')] == [first, 'obj_1']
    assert plain.effects() == 1


def test_only_signed_task_headers_are_forwarded(start, plain):
    worker = start()
    signed = {'Signature-Input': 'sig=("counterfoil-task" "counterfoil-attempt")'}
    assert worker.send({**job('t', '1'), **signed}) == worker.send({**job('t', '2'), **signed}) == 'obj_1'
    assert [plain.last('/pay').get(name) for name in job()] == ['t', '1']
    worker.send(job(), '/list', 'GET')
    assert [plain.last('/list').get(name) for name in job()] == [None, None]


def test_bad_ids_are_refused(start, plain):
    worker = start()
    for name in job():
        for value, fault in (('', 'empty'), ('x' * 256, '255 bytes'), ('a\tb', 'control'), ('--x', 'starts with --')):
            assert worker.send({**job(), name: value}) == 'request-malformed' and worker.last.status == 400
            assert f'The header {name} ' in worker.last.json()['detail'] and fault in worker.last.json()['detail']
    assert worker.send({**job(), 'counterfoil-task': 'u'}) == 'request-malformed'
    assert b'more than once' in worker.last.body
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
        start = listed.stdout.index('ATTEMPTS')
        return [line[start:].partition('  ')[0] for line in listed.stdout.splitlines()]

    eventually(lambda: attempts() == ['ATTEMPTS', 'a2 created', 'a1 created, a2 replayed'], what=attempts)


def test_run_keeps_a_jobs_unknown_write_in_its_stored_report(run, shell, plain):
    worker = run({'pay': ACTIONS['pay']})
    plain.plan('/pay', drop(), drop())
    worker.send(job())
    worker.send(job('u'))
    worker.run.end()
    assert '(2 times)' in worker.run.report[0] and 'op list' in worker.run.report[0]
    ended = eventually(lambda: (each := shell.ask('op', 'runs')['runs'][0])['ended'] and each)
    assert ended['has_jobs'] and [item['kind'] for item in ended['attention']['items']] == ['unknown']


def test_remote_tool_calls_share_one_session_between_jobs(shell, remote):
    bank = Remote(shell, remote)
    bank.start(*bank.file({'tool': 'bank/write', 'unique': {'per': 'task'}}))

    def begin(headers, name='write'):
        return bank.client.send(bank.client.call_message(name), headers)

    hold = remote.hold()
    pending = begin(job('a'))
    hold.wait_entered()
    overlapping, other = begin(job('a')), begin(job('b')).result()
    hold.release()
    first = pending.result()
    assert is_result_of(first, overlapping.result()) and not is_result_of(first, other)
    assert is_result_of(other, begin(job('b')).result()) and remote.calls() == 2
    assert not any(begin(job(task), 'typed').result().get('isError') for task in 'ab') and remote.calls() == 4
    assert not any(seen.get(name) for seen in remote.seen() for name in job())
