"""More rows of the table: clients' idempotency keys, lookups, status queries and cookies."""
from .rules import PROBED, RENEWED, new_key, row, succeeds

BY_KEY = {'by': ['header:Idempotency-Key']}
FROM_CLIENT = {'header': 'Idempotency-Key', 'from': 'client', 'for': '1h'}


def sent_keys(job):
    return [request.get('Idempotency-Key') for request, _ in job.bank.writes]


# The idempotency key as the business key

@row(unique=BY_KEY)
def idempotency_key_can_be_the_business_key(job):
    job.is_refused('business-key-missing', 'header:Idempotency-Key')
    first = job.is_sent(key=(key := new_key()))
    job.is_replayed(first, key=key, attempt=2)
    job.is_refused('request-differs', 'amount', key=key, amount=490)
    job.is_another_callers(first, key=key, token=RENEWED)
    job.is_sent(key=new_key())
    job.is_sent(key=key, account='second')
    job.gets(500, key=(key := new_key()))
    job.is_refused('outcome-unknown', key=key)


@row('http', unique=BY_KEY)
def idempotency_key_as_business_key_outlasts_a_failure_and_quotes(job):
    job.gets(402, key=(key := new_key()))
    job.is_replayed(job.is_sent(key=key), key=f'"{key}"')


@row(unique=BY_KEY, **PROBED)
def probe_need_not_show_the_idempotency_key(job):
    job.gets(500, key=(key := new_key()))
    job.bank.found[job.invoice] = [record := {'id': new_key(), 'invoice': job.invoice, 'amount': 49}]
    assert succeeds(job, key=key).body == record and job.writes() == 1


# Forwarding it

@row('http', downstream_key=FROM_CLIENT)
def clients_key_is_forwarded_for_one_write(job):
    job.gets(402, key=job.invoice)
    job.free(job.is_sent(key=job.invoice))
    job.is_sent(key=job.invoice)
    job.is_sent(key=job.invoice, invoice=new_key(), account='second')
    job.is_sent(invoice=new_key())
    assert sent_keys(job)[0] == job.invoice and len(set(sent_keys(job)) - {None}) == 5


@row('http', downstream_key=FROM_CLIENT)
def clients_key_outlasts_an_expired_token(job):
    job.gets(401, key=job.invoice)
    job.is_sent(key=job.invoice, token=RENEWED)
    assert sent_keys(job) == [job.invoice] * 2


@row('http', unique=None, downstream_key=FROM_CLIENT)
def resend_has_the_clients_key(job):
    job.bank.will(500)
    succeeds(job, key=job.invoice)
    assert sent_keys(job) == [job.invoice] * 2
