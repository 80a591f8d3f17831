"""More rows of the table: clients' idempotency keys, lookups, status queries and cookies."""
from harness.waiting import eventually

from .rules import ALWAYS, FORM, PROBED, RENEWED, new_key, row, succeeds

BY_KEY = {'by': ['header:Idempotency-Key']}
FROM_CLIENT = {'header': 'Idempotency-Key', 'from': 'client', 'for': '1h'}
MONEY = {'type': 'money', 'currency': 'currency', 'unit': 'minor'}
FIELDS = {'invoice': {'type': 'string', 'required': True}, 'amount': MONEY | {'required': True},
          'currency': {'type': 'string', 'default': 'EUR'}}
LOOKED_UP = {'fields': FIELDS, 'unknown_fields': 'keep',
             'lookup': {name: PROBED['probe'][name] for name in ('get', 'found', 'absent')}}
OPENS = {'id': 'response/id', 'amount': 'amount'}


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


# Lookups

def exists(job, **fields):
    """Adds a payment to what the search returns."""
    job.bank.found.setdefault(job.invoice, []).append(record := {'id': new_key(), 'invoice': job.invoice, **fields})
    return record


def pays_and_frees(job, amount):
    job.bank.found.setdefault(job.invoice, [])
    paid = job.is_sent(amount=amount)
    exists(job, **paid.body, amount=amount)
    job.free(paid)


@row(**LOOKED_UP, opens_budget=OPENS,
     second={'lookup': None, 'opens_budget': None, 'budget': {'of': 'invoice', 'amount': 'amount'}})
def lookup_refuses_another_amount(job):
    record, key = exists(job, amount=10, currency='eur', memo='May'), new_key()
    for _ in range(2):
        assert record['id'] not in repr(job.is_refused('request-differs', '/amount', amount=100, key=key))
    job.is_refused('request-differs', '/currency', amount=10, currency='USD')
    assert job.is_refused(None, name=job.name + '_2', invoice=record['id']).problem == 'budget-unknown'
    assert job.request(0, amount=10, memo='June', key=key).body == record


@row(**LOOKED_UP | {'fields': FIELDS | {'tip': MONEY, 'fee': MONEY | {'server_assigned': True}, 'lines': {
    'type': 'array', 'items': {'type': 'object', 'fields': {'price': MONEY | {'currency': 'EUR'},
                                                            'note': {'type': 'string'}}}}}},
     may_differ=['tip'])
def lookup_compares_only_binding_amounts(job):
    record = exists(job, amount='49', tip=1, fee=1, lines=[{'price': 40, 'note': 'a'}, {'price': 9}, {'note': 'b'}])
    job.is_refused('request-differs', '/lines', lines=[{'price': 41}, {'price': 8}, {'note': 'b'}])
    assert job.request(0, tip=2, fee=2, lines=[{'note': 'c'}, {'price': 9}, {'price': 40, 'note': 'd'}]).body == record


@row('http', **LOOKED_UP)
def lookup_compares_a_forms_amount(job):
    record = exists(job, amount=10)
    job.is_refused('request-differs', '/amount', body=f'invoice={job.invoice}&amount=49', headers=FORM)
    assert job.request(0, body=f'invoice={job.invoice}&amount=10', headers=FORM).body == record


@row(**LOOKED_UP, second={'opens_budget': OPENS})
def lookup_skips_the_results_of_freed_writes(job):
    for job.name in job.name, job.name + '_2':  # the second stores no reference
        job.bank.found.clear()
        pays_and_frees(job, 100)
        pays_and_frees(job, 70)
        pays_and_frees(job, 70)
        record = exists(job, amount=10)
        job.is_refused('request-differs', amount=70)
        assert job.request(0, amount=10).body == record


@row(**LOOKED_UP)
def freed_write_without_an_id_accounts_for_one_hit(job):
    job.bank.found[job.invoice] = []
    for _ in range(2):
        job.free(job.gets(201, {'paid': True}))
        exists(job, amount=49)
    exists(job, amount=49)
    job.is_refused(None, 'more than one result')


@row(file='patient', **LOOKED_UP, dispatch='outbox')
def lookup_in_the_outbox_has_the_same_rules(job):
    pays_and_frees(job, 100)
    pays_and_frees(job, 70)
    record = exists(job, amount=10)
    job.is_refused('request-differs', '/amount', amount=70)
    assert job.request(0, amount=10).body == record


@row(**LOOKED_UP, approval=ALWAYS)
def lookup_after_an_approval_refuses_another_amount(job):
    record = exists(job, amount=10)
    job.approve(asked := job.is_refused('approval-pending'))
    eventually(lambda: job.show(asked)['state'] == 'failed')
    job.is_refused('request-differs', '/amount')
    job.approve(job.is_refused('approval-pending', amount=10))
    assert succeeds(job, amount=10).body == record and not job.writes()


# Status queries

def ask(job, query, **options):
    """The IDs that the status API lists, or its problem."""
    response = job.request(0, method='GET', name='.counterfoil/operations', suffix=f'?{query}', body='', **options)
    return response.problem or [each['id'] for each in response.body['operations']]


@row('http', second={'unique': {'by': ['invoice', 'amount']}})
def status_api_finds_a_business_key(job):
    query = f'business_key={job.invoice}'
    assert ask(job, query) == []
    declined, paid, pair = job.gets(402), job.is_sent(), job.is_sent(name=job.name + '_2')
    assert ask(job, query) == [paid.operation, declined.operation]
    assert ask(job, f'{query}&state=failed') == [declined.operation]
    assert ask(job, f'{query},49') == ask(job, f'business_key=%5B%22{job.invoice}%22,%2249%22%5D') == [pair.operation]
    assert ask(job, f'{query}&action={job.name}_2') == ask(job, query, headers={'X-Shop': 'north'}) == []
    assert ask(job, 'business_key=') == 'query-malformed'


@row('http', second={'unique': {'by': ['invoice'], 'scope': 'account'}})
def status_api_refuses_another_callers_business_key(job):
    query = f'business_key={job.invoice}'
    job.gets(402, account='second')
    job.is_sent(name=job.name + '_2', account='second')
    assert ask(job, query) == []
    paid = job.is_sent(account='second')
    for other in {'account': ''}, {'token': RENEWED}, {'bound_task': 'another', 'task': ''}:
        assert ask(job, query, **{'account': 'second'} | other) == 'other-caller'
    job.free(paid)
    assert ask(job, query) == []


@row('http')
def status_api_finds_a_replayed_idempotency_key(job):
    first, second, third = new_key(), new_key(), new_key()
    declined, paid = job.gets(402, key=first), job.is_sent(key=second)
    for key in first, third:
        job.is_replayed(paid, 'reused', key=key)
    assert ask(job, f'token={second}') == ask(job, f'token={third}') == [paid.operation]
    assert ask(job, f'token={first}') == [paid.operation, declined.operation]
    assert ask(job, f'token={first}&limit=1') == [paid.operation]
    assert ask(job, f'token={first}&cursor={paid.operation}') == [declined.operation]
    assert ask(job, f'token={third}&state=failed') == ask(job, f'token={third}', account='second') == []
    assert ask(job, f'token={third}', token=RENEWED) == 'credential-changed'


@row('http')
def replayed_key_is_found_despite_its_failure_under_an_old_token(job):
    job.gets(402, key=(key := new_key()))
    job.is_replayed(paid := job.is_sent(token=RENEWED), 'reused', key=key, token=RENEWED)
    assert ask(job, f'token={key}', token=RENEWED) == [paid.operation]
    assert ask(job, f'token={key}') == 'credential-changed'


@row('http', approval=ALWAYS)
def query_by_business_key_delivers_a_background_failure(job):
    job.bank.will(402)
    job.approve(asked := job.is_refused('approval-pending'))
    eventually(lambda: job.show(asked)['state'] == 'failed')
    assert ask(job, f'business_key={job.invoice}') == [asked.operation]
    assert job.is_refused('approval-pending').operation != asked.operation


# Cookies

@row('headers', second={'unique': None})
def routing_and_analytics_cookies_are_not_credentials(job):
    for write in {}, {'name': job.name + '_2', 'key': new_key()}:
        first = job.is_sent(**write, headers={'Cookie': 'seat=ann; __cf_bm=1; _ga=GA1.1.1'})
        for cookies in 'seat=ann', 'AWSALB=2; __cf_bm=2; seat=ann; _ga=GA1.2.2':
            job.is_replayed(first, **write, headers={'Cookie': cookies})
        for cookies in 'seat=bob; __cf_bm=1; _ga=GA1.1.1', '__cf_bm=1', 'seat=ann; route=2':
            job.is_another_callers(first, **write, headers={'Cookie': cookies})
