"""More rows of the table: what a write's retries get after `op erase`."""
from .rules import DECLINED, IF_DECLINED, PER_TASK, PROBED, RENEWED, new_key, row
from .rules_content import PER_CONTENT, succeeds_without_a_client

ADDRESS = 'ann.example@shop.test'


def erase(job, operation):
    job.operate('op', 'erase', operation, '--why', 'customer request')


def is_erased(job, **options):
    first = job.gets(201, {'id': 'pay_1', 'email': ADDRESS}, **options)
    erase(job, first.operation)
    return first


def is_gone(job, **options):
    response = job.is_refused('response-not-retained', 'write was already', 'erased', **options)
    assert ADDRESS not in repr(response) and 'op resolve' not in response.text


@row()
def erased_write_keeps_its_business_key_until_it_is_freed(job):
    first = is_erased(job, key=(key := new_key()))
    for each in key, new_key(), '':
        is_gone(job, key=each)
    assert ADDRESS not in repr(job.is_refused('request-differs', 'amount', amount=50))
    job.is_refused('key-reused', key=key, invoice='another')
    job.is_another_callers(first, token=RENEWED)
    assert job.invoice not in str(job.show(first)) + job.operate('op', 'runs', '--json')
    job.free(first)
    job.is_replayed(job.is_sent())


@row(unique=None)
def erased_write_keeps_its_idempotency_key(job):
    first = job.is_sent(key=(key := new_key()))
    job.is_replayed(first, key=key)
    erase(job, first.operation)
    is_gone(job, key=key)
    job.is_refused('key-reused', key=key, amount=50)
    job.is_another_callers(first, key=key, token=RENEWED)


@row('task', unique=PER_TASK)
def erased_write_is_not_repeated_by_its_task(job):
    is_erased(job)
    is_gone(job)
    is_gone(job, attempt=2)


@row(unique=PER_CONTENT)
def erased_content_that_nobody_was_given_is_not_sent(job):
    erase(job, succeeds_without_a_client(job)[0])
    is_gone(job)
    is_gone(job)


@row('mcp', unique=PER_CONTENT)
def erased_content_is_not_quoted(job):
    is_erased(job)
    assert ADDRESS not in repr(job.is_refused('possible-repeat'))


@row(failed_when=IF_DECLINED)
def erased_failure_still_frees_or_blocks_its_key(job):
    erase(job, job.gets(402, DECLINED).operation)
    job.resolve(unknown := job.gets(500), '--did-not', '--no-retry')
    erase(job, unknown.operation)
    job.is_refused('write-blocked')


@row(fields=PROBED['fields'], lookup={name: PROBED['probe'][name] for name in ('get', 'found', 'absent')})
def erased_and_freed_result_is_no_hit_for_a_lookup(job):
    job.bank.found[job.invoice] = []
    job.free(is_erased(job))
    job.bank.found[job.invoice] = [{'id': 'pay_1', 'invoice': job.invoice, 'amount': 49}]
    job.is_sent()
