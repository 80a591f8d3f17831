"""More rows of the table: writes without an ID."""
import json

from harness.waiting import eventually

from .rules import (ALWAYS, DECLINED, IF_DECLINED, KEY_SECONDS, PROBED, RENEWED, is_unknown_despite, new_key, row,
                    succeeds)

PER_CONTENT = {'per': 'content'}
FOR_A_WHILE = PER_CONTENT | {'for': f'{KEY_SECONDS}s'}


def is_sent_again(job, first, **options):
    """An intended repeat, for which a tool must be called twice."""
    if not first.http:
        job.is_refused('possible-repeat', 'by an identical earlier call', 'makes a second write', first.body['id'],
                       **options)
    return job.is_sent(**options)


def succeeds_without_a_client(job, **options):
    """Returns the body that nobody was given. The held retry shows that the gateway has seen the client leave."""
    plan = job.bank.will(is_held=True)
    read = job.begin(**options)
    plan.wait_entered()
    read.leave()
    held = job.is_refused('operation-running', **options)
    plan.release()
    eventually(lambda: job.show(held)['state'] == 'completed')
    return held.operation, plan.body


@row(unique=PER_CONTENT)
def content_is_sent_again_after_its_result_was_given(job):
    is_sent_again(job, is_sent_again(job, job.is_sent()))
    job.is_sent(token=RENEWED)


@row(unique=PER_CONTENT)
def content_is_replayed_until_its_result_is_given(job):
    _, body = succeeds_without_a_client(job)
    job.is_refused('other-caller', token=RENEWED)
    replay = job.request(0, attempt=2)
    assert (replay.outcome, replay.body) == ('replayed', body)
    is_sent_again(job, replay)


@row(file='patient', unique=PER_CONTENT)
def content_in_flight_is_replayed_to_all_who_wait(job):
    finish = job.hold()
    retries = [job.begin() for _ in range(3)]
    job.entrance.wait_for_waiters(3)
    job.is_sent(amount=50)
    first = finish()
    assert [read().body for read in retries] == [first.body] * 3 and job.writes() == 2
    is_sent_again(job, first)


@row(unique=PER_CONTENT, may_differ=['memo'])
def content_key_has_the_account_task_and_compared_fields(job):
    job.gets(500, memo='first')
    job.is_refused('outcome-unknown', memo='second', key=new_key(), attempt=2)
    for other in {'amount': 50}, {'amount': '49'}, {'note': None}, {'account': 'second'}, {'task': 'another'}:
        job.is_sent(**other)


@row('http', unique=PER_CONTENT | {'for': '1h'})
def content_key_has_the_query_and_tenant_but_no_other_header(job):
    first = job.is_sent()
    job.is_replayed(first, body=json.dumps({'amount': 49.0, 'invoice': job.invoice}, indent=1))
    job.is_refused('request-differs', 'X-Worker', headers={'X-Worker': '2'})
    job.is_sent(suffix='?copy=1')
    job.is_sent(headers={'X-Shop': 'north'})


@row(unique=PER_CONTENT, failed_when=IF_DECLINED)
def content_is_sent_after_a_failure_and_held_while_unknown(job):
    failed = job.show(job.gets(201, DECLINED))
    unknown = job.gets(500)
    assert [each['rules']['unique']['until'] for each in (failed, job.show(unknown))] == [failed['updated'], None]
    job.is_refused('outcome-unknown')
    job.resolve(unknown, '--did-not')
    job.resolve(unknown := job.gets(500), '--happened')
    job.is_refused('response-not-retained')
    job.is_refused('response-not-retained')
    job.free(unknown)
    job.is_sent()


@row(unique=PER_CONTENT)
def content_with_a_stored_idempotency_key_is_a_retry(job):
    first = job.is_sent(key=(key := new_key()))
    job.is_replayed(first, key=key)
    second = is_sent_again(job, first, key=(second_key := new_key()))
    job.is_replayed(first, key=key)
    job.is_replayed(second, key=second_key)
    job.is_refused('key-reused', key=key, amount=50)
    job.is_another_callers(first, key=key, token=RENEWED)


@row(file='moved_clock', unique=FOR_A_WHILE | {'confirm': False})
def content_with_for_is_replayed_and_held_that_long(job):
    _, body = succeeds_without_a_client(job, amount=51)
    job.is_replayed(job.is_sent())
    unknown = job.gets(500, amount=50, key=(key := new_key()))
    job.is_refused('outcome-unknown', amount=50)
    job.entrance.clock.advance_stored(KEY_SECONDS + 0.1)
    job.is_sent()
    assert job.request(0, amount=51).body == body
    assert unknown.operation in json.dumps(job.show(job.is_sent(amount=50)))
    assert job.is_refused('outcome-unknown', amount=50, key=key).operation == unknown.operation


@row(unique=PER_CONTENT, approval=ALWAYS)
def content_needs_an_approval_for_each_write(job):
    first = job.is_refused('approval-pending')
    assert job.is_refused('approval-pending').operation == first.operation
    job.approve(first)
    if not succeeds(job).http:
        job.is_refused('possible-repeat')
    job.deny(job.is_refused('approval-pending'))
    job.is_refused('approval-denied')
    assert job.writes() == 1


@row('http', unique=PER_CONTENT)
def content_is_given_by_a_query_for_its_response(job):
    for amount, suffix, writes in (1, '', 0), (2, '/response', 1):
        operation, _ = succeeds_without_a_client(job, amount=amount)
        assert not job.request(0, method='GET', name=f'.counterfoil/operations/{operation}{suffix}', body='').is_error
        job.request(writes, amount=amount)


@row('http', unique=PER_CONTENT, job={'get': '/jobs/{response/id}', 'state': '/status', 'completed': ['done'],
                                      'failed': ['failed'], 'every': '1h'})
def content_is_given_by_a_jobs_202(job):
    assert job.gets(202).operation != job.gets(202).operation


@row(unique=PER_CONTENT, **PROBED)
def content_is_not_confirmed_by_an_equal_record(job):
    job.gets(500)
    is_unknown_despite(job, [{'id': 'pay_earlier', 'invoice': job.invoice, 'amount': 49}])
    job.bank.found[job.invoice] = []
    succeeds(job)
    assert job.writes() == 2
