"""The report names each write that a task or --once did not send, with a remedy that works."""
import re
import shlex
import subprocess
import uuid

import pytest

from harness.mcp import text
from harness.remote_mcp import RemoteClient, returns
from harness.sweep import sweep
from harness.upstream import Hold, answer, held

from . import test_task
from .test_task import json_answer, permit, without_key, wrapper

shared, start = test_task.shared, test_task.start
SET, CHARGE = ('/value', {'to': 2}), ('/charges', {'order': 1})
UUID = '3f2b8c1e-7a4d-4e9b-9c55-0d6e1f8a2b37'


def aws(operation):
    return '/', {}, 'POST', {'X_Amz_Target': f'Service.{operation}'}


def keyed(key):
    return *CHARGE, 'POST', {'Idempotency_Key': str(key)}


def mutation(name):
    return '/graphql', {'query': 'mutation { %s(id: 1) { id } }' % name}


@pytest.fixture
def job(start, request):
    """Sends writes of (path, body, method, headers) in a new run, and returns its report."""
    def run(writes, *options, token='ann', task=True):
        attempt = start('--exact', *options) if task else start(*options, task=None)
        attempt.token = f'Bearer {token}{uuid.uuid5(uuid.NAMESPACE_URL, request.node.name).hex}'
        for write in writes:
            assert attempt.send(*write[:3], **dict(*write[3:]))[0] != 409
        attempt.run.end()
        return attempt.run.report
    return run


def warnings(report):
    return [line for line in report if 'warning: not sent' in line]


def advised(report, subject, option):
    line = next(line for line in report if subject in line.partition('. ')[0])
    return shlex.split(re.search(f"{option} '[^']*'", line)[0])


@pytest.mark.parametrize('remedy', [('/charges', '--only'), ('/value', '--idempotent')], ids=['only', 'idempotent'])
@pytest.mark.parametrize('method', sweep(['POST', 'PUT', 'PATCH', 'DELETE'], quick=['PUT']))
def test_rolled_back_write_is_sent_after_the_remedy_and_the_charge_is_not(job, plain, method, remedy):
    """The restart does repeat the last write, which releases a lock."""
    unlock = ('/lock', {}, 'PUT')
    job([SET, CHARGE, ('/rollback', {}, method), unlock])
    report = warnings(job([SET, CHARGE, unlock]))
    assert len(report) == 2 and all('did not repeat' in line and 'lose their protection' in line for line in report)
    job([SET, CHARGE, unlock], *advised(report, *remedy))
    assert (plain.effects('/value'), plain.effects('/charges')) == (2, 1)


def test_advice_names_one_operation_of_an_endpoint(job, plain):
    job([aws('CreateQueue'), aws('Publish'), aws('DeleteQueue')])
    restart = [aws('CreateQueue'), aws('Publish'), aws('SendMessage')]
    option = advised(warnings(job(restart)), 'CreateQueue', '--idempotent')
    job(restart, *option)
    assert option[1] == 'op:CreateQueue' and plain.effects() == 5


def test_advice_covers_the_ids_that_the_restart_sent(job, plain):
    charges = [(f'/customers/{n}/charges', {}) for n in (101, 102, 103)]
    job(charges[:1])
    job(charges, *advised(job(charges), '/charges', '--only'))
    assert plain.effects() == 3


def test_forgotten_name_makes_a_reported_duplicate(job, plain):
    job([SET, CHARGE])
    only = ('--only', 'POST /value')
    report = [line for line in job([SET, CHARGE, ('/new', {})], *only) if 'possible duplicate' in line]
    job([SET, CHARGE], *only, *advised(report, '/charges', '--only'))
    assert len(report) == 1 and plain.effects('/charges') == 2


def test_undone_edits_of_several_items_have_one_remedy(job, plain):
    def edits(value):
        return [(f'/vms/{n}', {'to': value}, 'PATCH') for n in (101, 102)]
    job(edits(2) + edits(1))
    job(edits(2), *advised(warnings(job(edits(2))), '/vms', '--idempotent'))
    assert plain.effects() == 6


def paste(shell, line):
    ran = shell.run(*shlex.split(re.search('`counterfoil (op repeat [^`]*)`', line)[1]))
    assert ran.returncode == 0 and 'will run' in ran.stdout, ran.stderr


def in_field(key):
    return '/charges', {'idempotency_key': str(key)}


@pytest.mark.parametrize('undo', [('/charges/obj_1', {}, 'DELETE'), ('/void', {})], ids=['deleted', 'undone'])
@pytest.mark.parametrize('key', ['item-1', UUID])
def test_write_that_its_own_key_replays_is_sent_once_after_the_remedy(job, plain, shared, key, undo):
    job([keyed(key), undo])
    [line] = warnings(job([keyed(key)]))
    assert '/charges' in line and 'name only other writes' in line and plain.effects('/charges') == 1
    paste(shared, line)
    for _ in range(2):
        assert not warnings(job([keyed(key)] * 2)) and plain.effects('/charges') == 2
    job([keyed(key)], '--only', 'POST /other')
    assert plain.effects('/charges') == 3


@pytest.mark.parametrize('task', [False, True], ids=['alone', 'task'])
@pytest.mark.parametrize('write', [keyed('item-1'), keyed(UUID), keyed(f'stripe-node-retry-{UUID}'), in_field(UUID)],
                         ids=['chosen', 'uuid', 'sdk', 'field'])
def test_once_warns_about_a_deleted_item_that_repeats_its_key(job, plain, shared, write, task):
    once = ('--once', 'POST /charges')
    report = warnings(job([write, ('/charges/obj_1', {}, 'DELETE'), write], *once, task=task))
    if not (task and write == in_field(UUID)):  # which has been sent again
        [line] = warnings(job([write], *once, task=task))
        assert report and plain.effects('/charges') == 1
        paste(shared, line)
    job([write, write], *once, task=task)
    assert plain.effects('/charges') == 2


def test_once_names_a_write_whose_response_was_too_large_to_store(job, plain, shared):
    once = ('--once', 'POST /*')
    plain.plan('/charges', json_answer(200, {'text': 'x' * 1500000}))
    paste(shared, *warnings(job([CHARGE, CHARGE], *once, task=False)))
    job([CHARGE], *once, task=False)
    assert plain.effects() == 2


@pytest.mark.parametrize('first', [{'error': {'code': -32000, 'message': 'busy'}}, {'result': {'content': []}}])
def test_tool_call_with_a_key_runs_once_after_the_remedy(shared, remote, request, first):
    remote.on('tools/call', returns(**first))
    for number, calls in enumerate([1, 1, 2, 2]):
        run = shared.open('--data', shared.data, '--host', remote.host, '--task', request.node.name)
        RemoteClient(run, remote).connect().begin(_meta={'io.counterfoil/token': 'order-1'}).reply()
        run.end()
        assert remote.calls() == calls
        if number == 1:
            paste(shared, *run.report)


def test_permit_for_another_key_does_not_resend_the_first(job, plain, shared):
    writes, once = [keyed(uuid.uuid4()), keyed(uuid.uuid4())], ('--once', 'POST /*')
    paste(shared, *warnings(job(writes, *once, task=False)))
    job(writes, *once, task=False)
    assert plain.effects() == 2


def test_replay_by_a_business_key_is_listed(job):
    only = ('--only', 'POST /charges by order')
    job([CHARGE], *only)
    [line] = job([CHARGE], *only)
    assert '/charges: replayed' in line


def test_replay_after_a_new_write_is_reported(job):
    drop, rows = ('/drop', {}), [('/rows', {'n': n}) for n in range(3)]
    job(rows[:2])
    [line] = warnings(job([drop, *rows]))
    assert '/rows: ' in line and 'this run sent first (2 times)' in line


def test_refused_write_between_two_replays_is_reported(job, plain):
    """The first run has archived the repository again, so the restart cannot write to it."""
    opens, closes = (('/repo', {'archived': each}, 'PATCH') for each in (False, True))
    plain.plan('/charges', answer(423))
    job([opens, closes])
    restart = [opens, CHARGE, closes]
    job(restart, *advised(warnings(job(restart)), '/repo', '--idempotent'))
    assert plain.effects('/repo') == 4


@pytest.mark.slow
def test_restarts_in_order_get_no_warning_and_list_every_route(job, plain):
    """Each start gets further. One write is declined at first, and the history takes two pages."""
    plain.plan('/declined', answer(402))
    plain.always('/login', json_answer(200, {'token': 's3cret'}))
    put = ('/state', {}, 'PUT')
    writes = [('/login', {}), put, SET, ('/declined', {}), aws('DescribeJob'), keyed(uuid.uuid4()), put, SET,
              ('/old', {}, 'DELETE'), *[(f'/{name}', {}) for name in 'abcdefgh'],
              *[(f'/rows/{n}/add', {}) for n in range(200)], put]
    for count in (6, 12, None, None):
        report = job(writes[:count])
        assert not warnings(report)
    listed = '\n'.join(report)
    assert all(f'/{name}: replayed' in listed for name in 'abcdefgh')
    assert '(200 times)' in listed and '/state: sent again (3 times)' in listed
    assert warnings(job(writes[:3]))


def test_aws_reads_undo_nothing(job):
    job([SET, aws('ReceiveMessage'), aws('DescribeJob')])
    assert not warnings(job([aws('ListJobs'), aws('PollForTask'), SET]))


def test_item_that_is_created_and_deleted_again_gets_no_warning(job, plain):
    plain.plan('/items', json_answer(201, {'id': 71}), json_answer(201, {'id': 72}))
    for number in (71, 72):
        assert not warnings(job([SET, ('/items', {}), (f'/items/{number}', {}, 'DELETE'), CHARGE]))


def test_old_answer_has_a_remedy_without_a_warning(job, plain):
    writes = [('/lease', {}), CHARGE]
    job(writes)
    report = job(writes)
    assert not warnings(report)
    assert not warnings(job(writes, *advised(report, '/lease', '--idempotent')))
    assert (plain.effects('/lease'), plain.effects('/charges')) == (2, 1)


def test_guarded_write_needs_a_permit_and_a_named_one_its_key_freed(job, plain, shared):
    guard = ('--guard', 'POST /value')
    job([SET, ('/undo', {})], *guard)
    assert '--free-key' in warnings(job([SET], '--only', 'POST /value'))[0]
    [line] = warnings(job([SET], *guard))
    permit(shared, line)
    job([SET], *guard)
    assert plain.effects('/value') == 2 and not warnings(job([SET], *guard))


@pytest.mark.parametrize('what', ['credential', 'idempotency key'])
def test_result_for_another_credential_or_key(job, plain, shared, what):
    first, second = (CHARGE, CHARGE) if what == 'credential' else (keyed(uuid.uuid4()), keyed(uuid.uuid4()))
    token = 'bob' if what == 'credential' else 'ann'
    job([first])
    [line] = warnings(job([second], token=token))
    assert f'result of another {what}' in line
    permit(shared, line)
    assert not warnings(job([second], token=token)) and plain.effects() == 2


def test_key_that_got_another_keys_result_is_sent_under_a_new_task(job, start, plain):
    key = str(uuid.uuid4())
    job([keyed(uuid.uuid4())])
    for attempt, effects in ((start('--exact'), 1), (start('--exact', task=key), 2)):
        attempt.token = 'Bearer ann'
        assert attempt.send(*CHARGE, Idempotency_Key=key) == attempt.send(*CHARGE, Idempotency_Key=key)
        assert plain.effects() == effects


@pytest.mark.parametrize('task', [False, True], ids=['alone', 'task'])
@pytest.mark.parametrize('writes', [
    [SET, ('/value', {'to': 1}), SET],
    [keyed(uuid.uuid4()), keyed(uuid.uuid4())],
    [mutation('closeIssue'), mutation('reopenIssue'), mutation('closeIssue')]], ids=['state', 'keys', 'mutation'])
def test_once_names_what_it_withheld(job, plain, shared, writes, task):
    once = ('--once', 'POST /*')
    [line] = warnings(job(writes, *once, task=task))
    assert writes[-1][0] in line and plain.effects() == len(writes) - 1
    if task and 'Idempotency_Key' not in str(writes):  # or a restart would show that it keeps its keys
        assert any('--once' in each for each in warnings(job(writes, *once)))
    permit(shared, line)
    job(writes[-1:], *once, task=task)
    assert plain.effects() == len(writes)


@pytest.mark.parametrize('is_deleted', [False, True])
@pytest.mark.parametrize('key', [{}, {'Idempotency_Key': 'item-1'}, {'Idempotency_Key': UUID}])
def test_once_warns_after_a_lost_response_only_if_a_write_followed(start, plain, is_deleted, key):
    client, hold = start('--once', 'POST /items', task=None), Hold()
    plain.plan('/items', held(hold))
    connection = client.begin('/items', **key)
    hold.wait_entered()
    connection.close()
    hold.release()
    if is_deleted:
        client.send('/items/obj_1', method='DELETE')
    assert client.send('/items', **key)[0] == 201
    client.run.end()
    assert len(warnings(client.run.report)) == is_deleted


def test_advice_on_duplicates(job, start, plain):
    """It has no --once for a sign-in, and no pattern for a batch."""
    batch = ('/graphql', {'query': 'mutation { a { id } b { id } }'})
    charge, sign_in, several = job([CHARGE, ('/sessions', {}), batch] * 2, task=False)
    assert re.search('--only .*lose their protection.*--once .*drops intended repeats', charge)
    assert '--once' not in sign_in and "'POST" not in several
    client = start(*advised([charge], '/charges', '--only'), task=None)
    assert [client.send('/charges', {'order': 2})[0] for _ in range(2)] == [201, 409]
    assert 'by FIELD' in job([SET, SET], '--repeatable', 'POST /value', task=False)[0]


@pytest.mark.slow
@without_key
def test_remote_tools(connect, request):
    def run(titles, *options, **credential):
        client = connect(*options, **credential)
        results = [text(client.call(title=title)) for title in titles]
        client.run.end()
        return results, client.run.report
    task = ('--task', request.node.name, '--exact')
    run('ab', *task)
    assert not warnings(run('ab', *task)[1])
    assert 'another credential' in warnings(run('ab', *task, token='new')[1])[0]
    option = advised(warnings(run('a', *task)[1]), 'undone', '--idempotent')
    assert run('a', *task, *option)[0] == ['result 3']
    assert '--once' in warnings(run('cc', '--once', 'tool:*')[1])[0]
    assert '--guard' not in ''.join(run('c', '--once', 'tool:*', token='new')[1])


@pytest.mark.slow
@without_key
def test_wrapped_tools_and_nested_runs_share_the_outer_report(shell, plain):
    def run(titles):
        attempt = test_task.Attempt(shell, plain, 't')
        for title in titles:
            client = wrapper(shell, attempt)
            client.call(title=title)
            client.close()
            nested = subprocess.run(shell.argv(('--host', '127.0.0.1'), ('curl', '-sd', title, plain.url + '/x')),
                                    env=attempt.run.env, cwd=shell.home, capture_output=True, text=True, check=True)
            assert 'warning' not in nested.stderr
        attempt.run.end()
        return warnings(attempt.run.report)
    assert run('ab') == run('ab') == []
    call, _ = run('a')
    permit(shell, call)
    run('a')
    assert shell.effects() == 3
