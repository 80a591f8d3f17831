"""More rows of the table: writes that the gateway sends by itself after an unknown outcome."""
from harness.waiting import eventually

from .bank import LOST
from .rules import ALWAYS, PROBED, row

FINISHED = PROBED | {'finish': '10m'}
OUTBOX = PROBED | {'dispatch': 'outbox'}


def is_promised(job, writes, *words, **options):
    response = job.request(writes, **options)
    assert (response.problem, response.http.status) == ('outcome-unknown', 503), response
    assert (response.http.get('X-Should-Retry'), response.http.get('Retry-After')) == ('false', None)
    assert all(word in response.text for word in words or ['the gateway will send it', 'You can go on']), response.text
    return response


def becomes_unknown(job, *statuses):
    """The search fails until the test sets what it finds."""
    for status in statuses:
        job.bank.will(status)
    return is_promised(job, 1)


def is_absent_and_then(job, response, state):
    job.bank.found[job.invoice] = []
    eventually(lambda: job.show(response)['state'] == state)


def is_listed(job, response):
    return response.operation in job.operate('op', 'list', '--needs-operator')


def gets_last_result(job):
    assert job.request(0).body == job.bank.writes[-1][1].body


@row('http', **FINISHED)
def finish_sends_an_absent_write_without_its_client(job):
    first = becomes_unknown(job, 503, LOST, 429)
    is_promised(job, 0, attempt=2)
    is_promised(job, 0, 'not stored', 'may still be sent', amount=490)
    assert not is_listed(job, first)
    is_absent_and_then(job, first, 'completed')
    assert job.writes() == 4
    gets_last_result(job)


@row('http', **FINISHED)
def finish_does_not_send_a_write_that_is_found(job):
    first = becomes_unknown(job, LOST)
    job.bank.found[job.invoice] = [made := {'id': f'found_{job.invoice}', 'invoice': job.invoice, 'amount': 49}]
    eventually(lambda: job.show(first)['state'] == 'completed')
    assert (job.request(0).body, job.writes()) == (made, 1)


@row('http', **FINISHED)
def finish_leaves_a_first_429_to_its_client(job):
    job.bank.found[job.invoice] = []
    first = job.gets(429)
    assert job.show(first)['due'] is None
    job.is_sent()


@row('http', **FINISHED)
def finish_ends_with_a_background_failure(job):
    first = becomes_unknown(job, 500, 422)
    is_absent_and_then(job, first, 'failed')
    gets_last_result(job)
    assert is_listed(job, first)
    job.operate('op', 'dismiss', first.operation, '--why', 'refunded by hand')
    assert not is_listed(job, first)
    job.is_sent(amount=48)


@row('http', **FINISHED)
def finish_ends_with_op_cancel(job):
    first = becomes_unknown(job, 500)
    job.operate('op', 'cancel', first.operation, '--why', 'no longer wanted')
    job.is_refused('outcome-unknown', 'will not send')
    is_absent_and_then(job, first, 'queued')
    assert job.writes() == 1 and not is_listed(job, first)
    job.is_sent()


@row('http', **PROBED, finish='1s')
def finish_ends_at_its_deadline(job):
    job.bank.will(500)
    first = job.request(1)
    eventually(lambda: job.show(first).get('unfinished'))
    is_absent_and_then(job, first, 'queued')
    assert job.writes() == 1 and is_listed(job, first)
    job.is_sent()
    assert not is_listed(job, first)


@row('http', **FINISHED, approval=ALWAYS)
def finish_keeps_the_approval(job):
    job.bank.will(503)
    job.approve(first := job.is_refused('approval-pending'))
    eventually(lambda: job.show(first)['state'] == 'unknown')
    is_promised(job, 0)
    is_absent_and_then(job, first, 'completed')
    assert job.writes() == 2
    gets_last_result(job)


def outbox_write_is_unknown(job, *statuses):
    """For a tool, a status from 400 on is a result with isError."""
    for status in statuses:
        job.bank.will(status)
    first = job.begin()()
    eventually(lambda: job.show(first)['state'] == 'unknown')
    job.is_refused('outcome-unknown', 'the gateway will send it')
    return first


@row(**OUTBOX)
def outbox_sends_an_absent_write_after_any_unknown_outcome(job):
    first = outbox_write_is_unknown(job, 500, 500)
    is_absent_and_then(job, first, 'completed')
    assert job.writes() == 3
    gets_last_result(job)


@row(**OUTBOX, failed_when=[{'at': '/status', 'is': 'declined'}])
def outbox_frees_the_key_of_a_rejected_resend(job):
    first = outbox_write_is_unknown(job, 503)
    job.bank.will(402 if 'http' in job.entrance.features else 200, {'status': 'declined'})
    is_absent_and_then(job, first, 'failed')
    assert is_listed(job, first)
    gets_last_result(job)
    assert job.writes() == 2 and not is_listed(job, first)
