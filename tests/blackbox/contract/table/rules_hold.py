"""More rows of the table: `unique.hold`, after which the retry of an unknown write is sent."""
import json
import re

from harness.waiting import eventually

from .bank import LOST
from .job import Job
from .rules import ALWAYS, KEY_SECONDS, RENEWED, new_key, row, succeeds
from .rules_content import PER_CONTENT, is_sent_again, succeeds_without_a_client

NO_HOLD = PER_CONTENT | {'hold': '0s'}


def is_told(job: Job, **options: object) -> None:
    """A model reads a tool's errors, so its next call is refused once."""
    if 'mcp' in job.entrance.features:
        job.is_refused('possible-repeat', 'may have been made', 'The same call again is sent', **options)


@row(unique=NO_HOLD)
def hold_0s_sends_the_retry_of_an_unknown_write(job: Job) -> None:
    first = job.gets(500)
    is_told(job)
    second = job.gets(502, token=RENEWED)
    third = job.is_sent()
    assert [job.show(each)['state'] for each in (first, second, third)] == ['unknown', 'unknown', 'completed']
    assert first.operation in json.dumps(job.show(second)) and second.operation in json.dumps(job.show(third))
    is_sent_again(job, third)


@row('headers', unique=NO_HOLD)
def hold_0s_tells_the_first_request_that_its_retry_is_sent(job: Job) -> None:
    job.bank.will(LOST)
    lost = job.request(1)
    assert lost.problem == 'outcome-unknown'
    assert ('The same call again only waits. One more is sent, and makes a second write'
            if 'mcp' in job.entrance.features
            else 'If you repeat the same request, it is sent, and may make a second write.') in lost.text
    assert not re.search('held|operator|Tell the user', lost.text), lost.text
    assert not lost.http or (lost.http.status, lost.http.get('Retry-After')) == (504, '1')
    is_told(job)
    job.is_sent()


@row(unique=NO_HOLD)
def hold_passes_the_idempotency_key_to_the_new_write(job: Job) -> None:
    unknown = job.gets(500, key=(key := new_key()))
    job.is_refused('key-reused', key=key, amount=50)
    is_told(job, key=key)
    made = job.is_sent(key=key)
    assert job.is_replayed(made, key=key).operation == made.operation != unknown.operation
    job.resolve(unknown, '--happened')
    job.is_replayed(made, key=key)


@row(unique=NO_HOLD)
def hold_passes_the_idempotency_key_to_another_task(job: Job) -> None:
    unknown = job.gets(500, key=(key := new_key()))
    is_told(job, key=key, task='another')
    made = job.is_sent(key=key, task='another')
    assert unknown.operation in json.dumps(job.show(made))
    job.is_replayed(made, key=key)


@row(unique=NO_HOLD)
def hold_0s_still_replays_after_a_clients_timeout(job: Job) -> None:
    _, body = succeeds_without_a_client(job)
    assert job.request(0).body == body


@row(file='patient', unique=NO_HOLD | {'for': '10m'})
def hold_0s_sends_one_of_the_retries_that_waited(job: Job) -> None:
    finish = job.hold(500)
    retries = [job.begin() for _ in range(4)]
    job.is_sent(amount=50)
    assert job.writes() == 2 and finish().is_error
    results = [read() for read in retries]
    if 'mcp' in job.entrance.features:
        assert [each.problem for each in results] == ['possible-repeat'] * 4 and job.writes() == 2
        job.is_sent()
        return
    assert [each.body for each in results] == [job.bank.writes[-1][1].body] * 4 and job.writes() == 3


@row(file='moved_clock', unique=PER_CONTENT | {'for': '1h', 'hold': f'{KEY_SECONDS}s'})
def hold_is_shorter_than_for(job: Job) -> None:
    made = job.is_sent(amount=50)
    with job.entrance.clock.paused():
        job.gets(500, key=(key := new_key()))
        words = 'was not sent' if 'mcp' in job.entrance.features else 'will not send the write by itself'
        held = job.is_refused('outcome-unknown', words, 'a second write', key=key)
    seconds = int(re.search(r'in (\d+) s or later', held.text)[1])
    assert ('later (from 20' in held.text) == bool(held.http)
    assert 1 <= seconds <= KEY_SECONDS + 1 and (not held.http or held.http.get('Retry-After') == str(seconds))
    job.entrance.clock.advance_stored(KEY_SECONDS + 0.1)
    is_told(job, key=key)
    job.is_replayed(job.is_sent(key=key))
    job.is_replayed(made, amount=50)


@row(unique=NO_HOLD, approval=ALWAYS)
def hold_needs_another_approval_and_never_resends_the_first_write(job: Job) -> None:
    job.bank.will(500)
    job.approve(first := job.is_refused('approval-pending'))
    eventually(lambda: job.show(first)['state'] == 'unknown')
    is_told(job)
    second = job.is_refused('approval-pending')
    assert second.operation != first.operation
    job.resolve(first, '--did-not')
    assert job.show(first)['state'] == 'cancelled'
    job.approve(second)
    assert succeeds(job).operation == second.operation and job.writes() == 2


@row(unique=NO_HOLD, caps=[{'writes': 2, 'per': 'day'}])
def hold_needs_another_share_of_a_cap(job: Job) -> None:
    account = new_key()
    for _ in range(2):
        job.gets(500, account=account)
        is_told(job, account=account)
    job.is_refused('cap-exceeded', account=account)
