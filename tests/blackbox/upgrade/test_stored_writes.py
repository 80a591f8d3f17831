"""No retry that version 1 would have stopped is silently sent under a version 2 file.

It is replayed or held, or the file is refused. The data is that of release 0.10.0: see stored_v1.py.
"""
import json
import re
import shlex

import pytest

from harness.changes import accept, reload
from harness.postgres import ON_POSTGRES
from harness.rules import money, needed
from harness.upstream import Hold, answer, held
from harness.waiting import eventually
from harness.webhooks import SECRET, post, private_file, sign

from .record_stored_v1 import GLOBAL
from .stored_v1 import FIRST, PATH, REMOTE, ROUTE, recorded

HOUR, DAY = 3600, 86400
RECORD, KEYED = {'undeclared': 'record'}, {'undeclared': 'keyed'}
BY_INVOICE = {'unique': {'by': ['invoice']}}
APPROVAL, OUTBOX = {'approval': {'when': 'always'}}, {'dispatch': 'outbox'}
ELSEWHERE = {'version': 2, 'upstreams': {'mail': {'url': 'http://127.0.0.1:9'}}, 'mcp_servers': {'post': {}}}


@pytest.fixture
def seconds_later():
    return 5


@pytest.fixture
def site(tmp_path, name, seconds_later):
    with recorded(tmp_path, name, seconds_later) as site:
        yield site


def moved(site, settings):
    """A version 2 file that names the recording's upstream or server."""
    if site.entrance == 'wrapped':
        return {'version': 2, 'mcp_servers': {'shop': {}}, **settings}
    accounts = {'accounts': {'from': 'credential'}} if site.entrance == 'serve' else {}
    return site.file({'version': 2, **accounts, **(REMOTE if site.entrance == 'remote' else {}), **settings})


def declared(site, **rules):
    """An action for the recording's write, with another name than version 1's."""
    place = {'tool': 'shop/write'} if site.entrance in ('wrapped', 'remote') else ROUTE
    return RECORD | {'actions': {'charges': place | rules}}


def begin(site, settings):
    site.begin(moved(site, settings), *(('--name', 'shop') if site.entrance == 'wrapped' else ()))


def is_held(site, **request):
    return site.pay(**request) != 'sent' and 'upgrade-hold' in site.said


def is_refused_for_good(site, **request):
    return site.pay(**request) not in ('sent', 503) and 'upgrade-repeat' in site.said and 'has executed' in site.said


def follow_advice(site, command):
    """Pastes that command from the last response."""
    site.op(*shlex.split(re.search(f'`counterfoil op ({command} .*?)`', site.said)[1]))


def operation(site):
    return site.op('list')['operations'][-1]


def approve(site):
    shown = site.op('show', operation(site)['id'])
    site.ask('approve', shown['id'], '--yes', '--fingerprint', shown['fingerprint'], '--data', site.data)


# Idempotency keys

KEYS = ['serve-keyed', 'serve-keyed-undeclared', 'proxy-keyed-undeclared', 'run-keyed', 'run-keyed-undeclared',
        'wrapped-keyed-undeclared', 'remote-keyed-undeclared']


def is_recognised(site, has_business_key=False):
    """A remote server that no file listed was a part of its caller, so only a business key gets its result."""
    result = site.pay(key='k1')
    if site.entrance == 'remote' and not has_business_key:
        return result == 403 and 'credential-changed' in site.said
    return result == 'replayed'


@pytest.mark.parametrize('name', KEYS)
def test_idempotency_key_needs_a_file_that_finds_it(site):
    said = site.refusal(moved(site, RECORD))
    assert 'free 1 live key:' in said and '`undeclared: keyed`' in said
    begin(site, KEYED)
    assert is_recognised(site) and site.pay(key='k2') == 'sent'


@pytest.mark.parametrize('name', KEYS)
@pytest.mark.parametrize('rules', [{}, BY_INVOICE], ids=['idempotency-key', 'business-key'])
def test_idempotency_key_replays_under_a_new_action(site, rules):
    begin(site, declared(site, **rules))
    assert is_recognised(site, bool(rules)) and site.pay(key='k2', invoice='B') == 'sent'


@pytest.mark.parametrize('name', ['run-keyed', 'run-keyed-undeclared'])
@pytest.mark.parametrize('rules', [None, {}, BY_INVOICE], ids=['undeclared', 'idempotency-key', 'business-key'])
def test_retry_with_a_renewed_token_is_refused_under_other_names(site, rules):
    for invoice in 'BC':
        begin(site, KEYED if rules is None else declared(site, **rules))
        assert is_refused_for_good(site, token='second', key='k1')
        assert [site.pay(key='k1'), site.pay('second', invoice=invoice)] == ['replayed', 'sent']


@pytest.mark.parametrize('name', ['run-keyed-undeclared'])
@pytest.mark.parametrize('rules', [{}, BY_INVOICE], ids=['idempotency-key', 'business-key'])
def test_idempotency_key_of_one_host_is_no_success_at_another(site, api, rules):
    site.begin(site.file({'version': 2, **declared(site, **rules)}, url=api.url, hosts=['127.0.0.1']))
    site.origin, site.headers['Host'], site.upstream = api.url, api.url.removeprefix('http://'), api
    assert site.pay(key='k1') != 'replayed'


@pytest.mark.parametrize('name', ['serve-keyed-forbidden'])
def test_forbidden_retry_stays_forbidden(site):
    assert 'idempotency key' in site.refusal(moved(site, RECORD))
    begin(site, KEYED)
    assert site.pay(key='k1') not in ('sent', 'replayed')


@pytest.mark.parametrize('name', ['serve-keyed-scoped'])
def test_scoped_idempotency_key_needs_its_action(site):
    action = ROUTE | {'token': {'header': 'X-Request-Key', 'scope': 'action'}}
    for settings in KEYED, {'actions': {'charges': action}}:
        assert "that action's name" in site.refusal(moved(site, settings))
    begin(site, {'actions': {'payments': action}})
    site.headers['X-Request-Key'] = 'k1'
    assert site.pay(key='') == 'replayed'


@pytest.mark.parametrize('name', ['serve-keyed-undeclared'])
def test_idempotency_key_needs_the_credential_that_finds_it(site):
    file = moved(site, KEYED | {'accounts': {'from': 'key'}})
    file['upstreams']['default'] |= {'credential': 'shop', 'accounts': 'all'}
    assert "the upstream's `credential`" in site.refusal(file)


# Tasks

@pytest.mark.parametrize('name', ['proxy-task', *([] if ON_POSTGRES else ['run-task'])])
def test_task_needs_acceptance(site):
    file = moved(site, declared(site, **BY_INVOICE))
    said = site.refusal(file)
    assert 'only a version 1 task' in said
    accept(said)
    assert not site.refusal(file)


@pytest.mark.parametrize('name', ['proxy-task-unsent'])
@pytest.mark.parametrize('action', ['payments', 'charges'])
def test_unsent_write_leaves_its_task_when_it_is_sent(site, action):
    settings = RECORD | {'actions': {action: ROUTE}}
    begin(site, settings)
    assert site.pay(key='k1') == 'sent'
    begin(site, settings)
    assert site.pay(key='k1') == 'replayed'


# Finished writes that were matched by their content

CONTENT = ['serve-content', 'proxy-content', 'run-content', 'run-content-file', 'run-guard', 'run-once',
           'run-resolved', 'wrapped-content', 'remote-content']


@pytest.mark.parametrize('name', CONTENT)
def test_content_match_needs_acceptance(site):
    said = site.refusal(moved(site, KEYED))
    assert 'free 1 live key:' in said and 'matched by its content' in said
    accept(said)
    for _ in range(2):
        begin(site, KEYED)
        assert site.pay(key='') == 'sent'


@pytest.mark.parametrize('name, seconds_later', [('serve-content', -30)])
def test_acceptance_covers_a_write_that_is_dated_later(site):
    accept(site.refusal(moved(site, KEYED)))
    for _ in range(2):
        begin(site, KEYED)
    assert site.pay(key='') == 'sent'


@pytest.mark.parametrize('name', ['wrapped-content-nameless'])
def test_server_without_a_name_is_known_by_its_tool(site):
    assert 'matched by its content' in site.refusal(moved(site, declared(site, **BY_INVOICE)))


@pytest.mark.parametrize('name', [*CONTENT, *KEYS])
def test_file_for_other_upstreams_loads_and_accepts_nothing(site):
    assert not site.under(site.configure(**ELSEWHERE), ['true']).returncode
    assert 'config accept' in site.refusal(moved(site, RECORD))


@pytest.mark.parametrize('name, seconds_later, is_refused', [
    ('run-content', HOUR, False), ('run-content-file', HOUR - 60, True), ('run-content-file', HOUR + 60, False),
    ('run-once', DAY - 60, True), ('run-once', DAY + 60, False),
    ('serve-keyed', DAY - 60, True), ('serve-keyed', DAY + 60, False), ('wrapped-content', DAY + 60, False)])
def test_refusal_ends_when_version_1_would_have_forgotten(site, is_refused):
    assert bool(site.refusal(moved(site, RECORD))) == is_refused


@pytest.mark.parametrize('name', ['run-recorded', 'run-allowed', 'run-put', 'run-rejected', 'serve-keyed-rejected',
                                  'serve-unsent', 'serve-keyed-unsent'])
def test_retry_that_version_1_sent_is_neither_refused_nor_held(site, name):
    begin(site, RECORD)
    assert site.pay(key='k1' if 'keyed' in name else '', method='PUT' if name == 'run-put' else 'POST') == 'sent'


# Open writes

UNKNOWN = ['serve-unknown', 'proxy-unknown', 'run-unknown', 'run-unknown-file', 'wrapped-unknown', 'remote-unknown']


@pytest.mark.parametrize('settings', [RECORD, KEYED, {'undeclared': 'pass'}, None],
                         ids=['record', 'keyed', 'pass', 'action'])
@pytest.mark.parametrize('name', UNKNOWN)
def test_unknown_write_holds_its_path_until_it_is_resolved(site, settings):
    for _ in range(2):
        begin(site, settings or declared(site, **BY_INVOICE))
        assert is_held(site, key='') and is_held(site, key='k2', invoice='B')
    assert operation(site)['id'] in site.said and len(site.op('list')['operations']) == 1
    if site.entrance not in ('wrapped', 'remote'):
        assert [site.pay(key=''), site.pay(path='/shops/8/pay'), site.pay(method='PUT')] == [503, 'sent', 'sent']
        site.pay(key='')
    follow_advice(site, 'resolve')
    assert site.pay(key='') == 'sent'


@pytest.mark.parametrize('name', UNKNOWN)
@pytest.mark.parametrize('has_action', [False, True])
def test_write_that_happened_refuses_only_its_retry(site, has_action):
    """A client that was told to retry would go on until the write had expired, and repeat it."""
    settings = declared(site, **BY_INVOICE) if has_action else RECORD
    retry = {'key': ''} | ({'reply': {'result': 'unclear'}} if site.entrance == 'wrapped' else {})
    begin(site, settings)
    assert is_held(site, **retry)
    site.op('resolve', operation(site)['id'], '--happened', '--why', 'checked')
    assert site.pay(key='', invoice='B') == 'sent' and is_refused_for_good(site, **retry)
    begin(site, settings)
    assert is_refused_for_good(site, **retry)
    follow_advice(site, 'repeat')
    assert site.pay(**retry) == 'sent'


@pytest.mark.parametrize('name, seconds_later, other', [
    ('run-unknown-file', 540, 503), ('run-unknown-file', 660, 'sent')])
def test_unknown_write_holds_its_path_only_while_it_needs_an_operator(site, other):
    begin(site, RECORD)
    assert bool(site.op('list', '--needs-operator')['operations']) == (other == 503)
    assert site.pay(key='', invoice='B') == other and is_held(site, key='')


@pytest.mark.parametrize('name, seconds_later', [('serve-hourly-unknown', 2 * HOUR)])
def test_write_that_is_resolved_after_the_end_of_its_business_key_is_not_repeated(site):
    begin(site, declared(site, unique={'by': ['invoice'], 'for': '1h'}))
    assert site.pay() != 'sent'
    site.op('resolve', operation(site)['id'], '--happened', '--why', 'checked')
    assert site.pay() not in ('sent', 503) and site.pay(invoice='B') == 'sent'


@pytest.mark.parametrize('name', ['run-unknown'])
@pytest.mark.parametrize('has_action', [False, True])
def test_report_of_a_run_names_the_command_that_ends_a_hold(site, has_action):
    file = site.configure(**moved(site, declared(site, **BY_INVOICE) if has_action else RECORD))
    ran = site.under(file, ['curl', '-so', '/dev/null', '--json', '{"invoice": "B"}', site.upstream.url + PATH])
    assert 'counterfoil op resolve op_' in ' '.join(ran.stderr.split())


@pytest.mark.parametrize('name', ['serve-keyed-unknown'])
def test_unknown_write_with_a_key_is_held_only_if_the_file_misses_that(site):
    begin(site, KEYED)
    assert site.pay(key='k1') == 500 and site.pay(key='k2') == 'sent'
    assert not reload(site.gate, moved(site, RECORD))
    assert is_held(site, key='k1')
    site.op('resolve', operation(site)['id'], '--happened', '--why', 'checked')
    assert is_refused_for_good(site, key='k1') and site.pay(key='k3') == 'sent'


@pytest.mark.parametrize('name', ['serve-approval', 'serve-outbox'])
def test_write_that_the_gateway_may_send_holds_its_path(site, name):
    action = ROUTE | BY_INVOICE | (APPROVAL if 'approval' in name else OUTBOX)
    begin(site, RECORD | {'client_mode': 'native', 'actions': {'payments': action}})
    assert is_held(site, key='') and len(site.op('list')['operations']) == 1
    follow_advice(site, 'cancel')
    assert not is_held(site, key='')


@pytest.mark.parametrize('name', ['serve-approval'])
def test_write_that_is_approved_after_the_move_is_sent_once(site):
    begin(site, RECORD | {'actions': {'payments': ROUTE | BY_INVOICE | APPROVAL}})
    hold = Hold()
    site.upstream.plan(PATH, held(hold))
    approve(site)
    hold.wait_entered()
    assert is_held(site, key='') and 'in flight' in site.said
    hold.release()
    eventually(lambda: operation(site)['state'] == 'completed')
    assert is_refused_for_good(site, key='') and site.upstream.effects() == 1


@pytest.mark.parametrize('name, seconds_later', [('serve-keyed-approval', 5), ('serve-keyed-outbox', 120)])
def test_waiting_write_with_a_key_is_sent_once_and_replayed(site, name):
    begin(site, RECORD | {'actions': {'payments': ROUTE | (APPROVAL if 'approval' in name else OUTBOX)}})
    if 'approval' in name:
        approve(site)
    eventually(lambda: operation(site)['state'] == 'completed')
    assert site.pay(key='k1') == 'replayed' and site.upstream.effects() == 1


@pytest.mark.parametrize('name, seconds_later', [('serve-keyed-outbox', 120)])
def test_waiting_write_without_its_upstream_needs_an_operator(site):
    site.begin(ELSEWHERE)
    eventually(lambda: site.op('list', '--needs-operator')['operations'])
    assert not site.upstream.seen()


# Jobs, locks and budgets

@pytest.mark.parametrize('name', ['serve-rules'])
def test_job_lock_and_budget_continue(site):
    fields = {'fields': {'invoice': needed(), **money()}, 'unknown_fields': 'keep'}
    site.upstream.always('/builds/1', answer(200, body=b'{"status": "done"}', works=False))
    begin(site, {'actions': {
        'payments': {'route': 'POST /payments', **fields, 'opens_budget': {'id': 'response/id', 'amount': 'amount'}},
        'refunds': {'route': 'POST /refunds', **fields, 'budget': {'of': 'invoice', 'amount': 'amount'}},
        'deployments': {'route': 'POST /deployments', 'fields': {'invoice': needed()}, 'unknown_fields': 'keep',
                        'lock': {'on': ['invoice'], 'held': 'refuse'}},
        'builds': {'route': 'POST /builds', 'job': {'state': '/status', 'completed': ['done'], 'failed': ['failed']}}}})
    assert site.pay(path='/refunds', amount=41, currency='EUR') != 'sent' and 'budget-exceeded' in site.said
    assert site.pay(path='/refunds', amount=40, currency='EUR') == 'sent'
    assert site.pay(path='/deployments') != 'sent' and 'lock-held' in site.said
    eventually(lambda: site.op('list', '--action', 'builds')['operations'][0]['state'] == 'completed')
    assert site.pay(key='/builds', path='/builds', amount=1, currency='EUR') == 'replayed'


@pytest.mark.parametrize('rules', [{}, {'unique': {'by': ['invoice', 'part']}}],
                         ids=['idempotency-key', 'business-key'])
@pytest.mark.parametrize('name, seconds_later', [
    ('serve-versions', 5), ('run-versions', 5), ('run-versions', 20 * DAY)])
def test_budget_and_lock_of_a_credential_continue_in_a_named_account(site, rules):
    fields = {'invoice': needed(), 'part': {'type': 'integer'}}
    site.begin(site.file({'version': 2, **KEYED, 'actions': {
        'refunds': {'route': 'POST /refunds', 'fields': fields | money(), **rules,
                    'budget': {'of': 'invoice', 'amount': 'amount', 'if_unknown': 'allow'}},
        'deployments': {'route': 'POST /deployments', 'fields': fields | {'version': {'type': 'integer'}}, **rules,
                        'unknown_fields': 'keep', 'lock': {'on': ['invoice'], 'version': 'version'}}}}))
    assert [site.pay(path='/refunds', part=part, amount=amount, currency='EUR')
            for part, amount in enumerate([41, 40, 1], 2)] == [422, 'sent', 422]
    for part, version in enumerate([1, 2], 2):
        assert site.pay(path='/deployments', part=part, version=version - 1) != 'sent'
        assert 'version-mismatch' in site.said
        assert site.pay(path='/deployments', part=part, version=version) == 'sent'


# History

@pytest.mark.parametrize('name', ['serve-keyed', 'serve-unknown'])
def test_history_can_be_read_and_verified(site):
    begin(site, KEYED)
    assert site.op('show', operation(site)['id'])['path'] == PATH
    key = re.search('"verifier_key":"(.*?)"', site.gate.wait_log('verifier_key'))[1]
    explained = site.run('op', 'explain', operation(site)['id'], '--proof', 'proof.json', '--data', site.data)
    assert explained.returncode == 0, explained
    verified = site.run('audit', 'verify', '--proof', 'proof.json', '--vkey', key)
    assert verified.returncode == 0, verified


@pytest.mark.parametrize('name', ['serve-global'])
def test_event_does_not_get_the_result_of_a_clients_write(site) -> None:
    """The action has become an inbox, and keeps its name and business key."""
    inbox = {'inbox': {'scheme': 'github', 'secrets': [private_file(site.home / 'secret', SECRET.encode())]}}
    begin(site, RECORD | {'actions': {'payments': GLOBAL['actions']['payments'] | inbox}})
    body = json.dumps(FIRST).encode()
    response = post(site.gate, PATH, body, sign('github', 'event-1', body))
    assert (response.status, response.slug, site.upstream.effects()) == (409, 'business-key-taken', 0)
