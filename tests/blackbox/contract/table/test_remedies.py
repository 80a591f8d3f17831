"""Each refusal names a way out. These tests take it from the message and apply it, and then the job finishes."""
import json
import re
import shlex

import pytest
import yaml

from harness.clock import RealClock

from .entrances import ENTRANCES, basic
from .job import Job
from .rules import ALWAYS, BY_INVOICE, PER_TASK, RENEWED, new_key, succeeds

everywhere = pytest.mark.parametrize('entrance', ENTRANCES)
with_headers = pytest.mark.parametrize('entrance', [name for name in ENTRANCES if name != 'wrapped'])


@pytest.fixture
def start(request, entrance, tmp_path):
    def start_job(task='', **rules):
        action = {name: value for name, value in {'unique': BY_INVOICE, **rules}.items() if value}
        gateway = ENTRANCES[entrance](tmp_path, RealClock(), {'pay': action}, tokens={'max_wait': '20ms'})
        request.addfinalizer(gateway.stop)
        gateway.start()
        return Job(gateway, 'pay', task)
    return start_job


def quote(refusal, pattern):
    found = re.search(pattern, refusal.text)
    assert found, refusal.text
    return found[1]


def setting(refusal, name):
    return yaml.safe_load(quote(refusal, f'`({name}: .*?)`'))


def edit(job, section, change):
    section.update(change)
    job.entrance.restart()


def action_of(job):
    return job.entrance.actions['pay']


def paste(job, refusal, command, *more, **placeholders):
    """Runs the command as it is quoted."""
    words = shlex.split(quote(refusal, rf'counterfoil ({command} op_[^`\n]*)'))
    job.operate(*[placeholders.get(word, word) for word in words], *more)


@everywhere
def test_may_differ(start):
    job = start()
    first, retry = job.is_sent(memo='a', lines=[{'note': 'a'}]), {'memo': 'b', 'lines': [{'note': 'b'}], 'draft': 2}
    edit(job, action_of(job), setting(job.is_refused('request-differs', **retry), 'may_differ'))
    job.is_replayed(first, **retry)
    job.is_refused('request-differs', **retry, amount=490)


@everywhere
def test_may_differ_in_a_task(start):
    job = start('billing', unique=PER_TASK)
    first = job.is_sent(memo='a')
    edit(job, action_of(job), setting(job.is_refused('request-differs', memo='b', attempt=2), 'may_differ'))
    job.is_replayed(first, memo='b', attempt=3)


@everywhere
def test_field_in_by(start):
    job = start()
    first = job.is_sent(instalment=1)
    field = quote(job.is_refused('request-differs', instalment=2), r'differs in (\w+) .* to `by`')
    edit(job, action_of(job)['unique'], {'by': ['invoice', field]})
    job.is_replayed(first, instalment=1)
    job.is_replayed(job.is_sent(instalment=2), instalment=2)


@everywhere
def test_dry_run(start):
    job = start()
    job.gets(200, {'preview': True}, dry_run=True)
    refusal = job.is_refused('request-differs')
    paste(job, refusal, 'op repeat')
    edit(job, action_of(job), {quote(refusal, r'`(\w+_when)`'): [{'at': '/preview', 'is': True}]})
    job.gets(200, {'preview': True}, dry_run=True)
    job.is_replayed(job.is_sent())


def list_header(job, kind):
    """Returns the first response."""
    first = job.is_sent(headers={'X-Seat': 'a'})
    refusal = job.is_refused('request-differs', headers={'X-Seat': 'b'})
    section = job.entrance.settings.setdefault(quote(refusal, rf'(\w+)\.{kind}'), {})
    edit(job, section, {kind: [quote(refusal, r'in header ([\w-]+)')]})
    job.is_replayed(first, headers={'X-Seat': 'a'})
    return first


@with_headers
def test_ignore_headers(start):
    job = start()
    job.is_replayed(list_header(job, 'ignore_headers'), headers={'X-Seat': 'b'})


@with_headers
def test_tenant_headers(start):
    list_header(job := start(), 'tenant_headers')
    job.is_sent(headers={'X-Seat': 'b'})


@with_headers
def test_credential_headers(start):
    first = list_header(job := start(), 'credential_headers')
    refusal = job.is_another_callers(first, headers={'X-Seat': 'b'})
    edit(job, job.entrance.settings, {'upstream': setting(refusal, 'same_user')})
    job.is_replayed(first, headers={'X-Seat': 'b'})


@with_headers
def test_ignore_cookies(start):
    job = start()
    first = job.is_sent(headers={'Cookie': 'seat=a'})
    refusal = job.is_another_callers(first, headers={'Cookie': 'seat=b'})
    cookie = quote(refusal, r'Cookie \((\w+)\)')
    edit(job, job.entrance.settings['tokens'], {quote(refusal, r'tokens\.(\w+)'): [cookie]})
    job.is_replayed(first, headers={'Cookie': 'seat=b'})


@everywhere
@pytest.mark.parametrize('unique', [BY_INVOICE, None], ids=['business key', 'idempotency key'])
def test_same_user(start, unique):
    job, key = start(unique=unique), new_key()
    first = job.is_sent(key=key)
    refusal = job.is_another_callers(first, key=key, token=RENEWED)
    edit(job, job.entrance.settings, {'upstream': setting(refusal, 'same_user')})
    job.is_replayed(first, key=key, token=RENEWED)


@with_headers
def test_field_that_tells_users_apart(start):
    job, (ann, bob) = start(), ({'payer': name, 'token': basic(name, 'password')} for name in ('ann', 'bob'))
    first = job.is_sent(**ann)
    name = quote(job.is_another_callers(first, **bob), r'tells the users apart to `(\w+)`')
    edit(job, action_of(job)['unique'], {name: ['invoice', 'payer']})
    job.is_sent(**bob)
    job.is_replayed(first, **ann)


@everywhere
@pytest.mark.parametrize('name, other', [('scope', {'account': 'second'}),
                                         ('per', {'account': 'shop', 'bound_task': 'another', 'task': ''})])
def test_narrower_key(start, name, other):
    job = start('billing')
    first = job.is_sent(account='shop')
    edit(job, action_of(job)['unique'], setting(job.is_another_callers(first, **other), name))
    job.is_sent(**other)
    job.is_replayed(first, account='shop')


@everywhere
def test_missing_parts_and_reused_key(start):
    job, key = start(unique={'per': 'task', 'by': ['order']}), new_key()
    job.is_refused('business-key-missing', '--task', order=1)
    job.is_refused('business-key-missing', 'order', task='billing')
    job.is_sent(task='billing', order=1, key=key)
    job.is_refused('key-reused', 'new idempotency key', task='billing', order=2, key=key)
    job.is_sent(task='billing', order=2, key=new_key())


@everywhere
def test_unknown_and_blocked_write(start):
    job = start()
    job.gets(500)
    refusal = job.is_refused('outcome-unknown')
    paste(job, refusal, 'op resolve', '--did-not', '--no-retry')
    paste(job, job.is_refused('write-blocked'), 'op repeat')
    job.is_sent()


@everywhere
def test_missing_response(start, tmp_path):
    job, payment = start(), {'id': 'pay_1'}
    job.resolve(job.gets(500), '--happened')
    result = {'content': [], 'structuredContent': payment} if 'mcp' in job.entrance.features else payment
    (file := tmp_path / 'response.json').write_text(json.dumps(result))
    paste(job, job.is_refused('response-not-retained'), 'op resolve', FILE=file)
    assert job.request(0).body == payment


@everywhere
def test_pending_and_denied_approval(start):
    job = start(approval=ALWAYS)
    job.is_refused('approval-pending', amount=490)
    paste(job, job.is_refused('request-differs'), 'op cancel')
    job.deny(job.is_refused('approval-pending'))
    paste(job, job.is_refused('approval-denied'), 'op repeat')
    pending = job.is_refused('approval-pending')
    paste(job, pending, 'approve', '--yes', '--fingerprint', job.show(pending)['fingerprint'])
    succeeds(job)
    assert job.writes() == 1
