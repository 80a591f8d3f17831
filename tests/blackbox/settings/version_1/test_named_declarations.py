"""A version 1 named write obeys `scope`, `moved_from`, `ignore_headers` and `--no-retry` at every entrance."""
import contextlib

import pytest

from harness.clock import stored_seconds
from harness.named_site import ACTION, TOOL, UPSTREAM, Site, tool_server
from harness.upstream import Upstream, answer, drop

HTTP = ['run', 'run-task', 'serve', 'serve-task', 'proxy']
TOOLS = ['run tool', 'run-task tool', 'proxy tool']
TASKS = ['run-task', 'plain-task', 'serve-task', 'proxy', 'run-task tool', 'proxy tool']
TAKEN = 'business-key-taken'
IGNORE = {'tokens.ignore_headers': ['X-Workspace-Id']}


@pytest.fixture
def site(tmp_path, entrance, clock):
    name, _, form = entrance.partition(' ')
    with contextlib.ExitStack() as stack:
        api = tool_server() if form == 'tool' else Upstream()
        stack.callback(api.stop)
        edits = {'tool': TOOL, 'only': {'actions': None}}.get(form, {})
        site = stack.enter_context(Site(tmp_path, api, name, edits, clock))
        site.path = '/mcp' if form == 'tool' else ''
        site.write = site.call if form == 'tool' else site.pay
        site.options = ('--only', 'POST /pay by invoice') if form == 'only' else ('--exact',) * (name == 'plain-task')
        yield site


def with_each(site, header, *values, **more):
    return [site.write(headers={header: value, **more}) for value in values]


def move(site, **more):
    return {UPSTREAM + 'url': f'http://localhost:{site.api.port}{site.path}',
            UPSTREAM + 'moved_from': site.api.url + site.path, **more}


def lose_write(site, **fields):
    if site.path:
        site.write(invoice='first')  # the gateway lists the tools
    site.api.plan(site.path or '/pay', drop())
    assert site.write(**fields) == 'sent'
    return site.operation


@pytest.mark.parametrize('entrance', HTTP + TOOLS)
def test_global_key_stops_another_account(site):
    site.start({'accounts.from': 'key', ACTION + 'unique.scope': 'global'})
    assert [site.write(), site.write(account='other')] == ['sent', TAKEN]
    assert site.operation.encode() not in site.response.head + site.response.body
    assert site.write(account='other', headers={'X-User-Id': '7'}) == TAKEN
    assert site.write() == 'replayed'
    site.operate('op', 'repeat', site.operation, '--free-key')
    assert [site.write(account='other'), site.write()] == ['sent', TAKEN]
    site.start({'version': 2})
    assert [site.write(account='other'), site.write()] == ['replayed', 'other-caller']


@pytest.mark.parametrize('entrance, result', [('serve', TAKEN), ('run', 'replayed')])
def test_global_key_stops_a_renewed_token_but_not_another_tenant(site, result):
    site.start({ACTION + 'unique.scope': 'global'})
    assert with_each(site, 'Authorization', 'Bearer old', 'Bearer new') == ['sent', result]
    site.api.plan('/pay', answer(402))
    assert with_each(site, 'Stripe-Account', 'a', Authorization='Bearer old') == ['sent']
    assert with_each(site, 'Authorization', 'Bearer new') == [result]


@pytest.mark.parametrize('preserves_host', [True, False])
@pytest.mark.parametrize('entrance', HTTP + TOOLS + ['run only'])
def test_keys_hold_after_a_move(site, preserves_host):
    site.start({UPSTREAM + 'preserve_host': preserves_host})
    assert site.write() == 'sent'
    lose_write(site, invoice='B')
    site.start(move(site))
    assert [site.write(invoice=each) for each in 'ABCC'] == ['replayed', 'outcome-unknown', 'sent', 'replayed']
    site.start({UPSTREAM + 'url': site.api.url + site.path, UPSTREAM + 'moved_from': None})
    assert site.write(invoice='C') == 'replayed'


@pytest.mark.parametrize('entrance', ['run', 'proxy'])
def test_move_keeps_virtual_hosts_apart(site):
    hosts = [site.host, f'localhost:{site.api.port}', f'127.0.0.2:{site.api.port}']
    site.start({UPSTREAM + 'preserve_host': True, UPSTREAM + 'hosts': hosts})
    site.host = hosts[1]
    assert site.pay() == 'sent'
    site.start(move(site))
    assert site.pay() == 'replayed'
    site.host = hosts[2]
    assert site.pay() == 'sent'


@pytest.mark.parametrize('header, ignored', [('X-Workspace-Id', 'x-workspace-id'), ('X-Project-Run-Id', 'X-Project-*'),
                                             ('X-Merchant-Request-Id', 'X-Other')])
@pytest.mark.parametrize('entrance', HTTP + TOOLS + ['run only'])
def test_ignored_header_does_not_split_a_key(site, header, ignored):
    site.start({'tokens.ignore_headers': [ignored]})
    assert with_each(site, header, '1', '2', '') == ['sent', 'replayed', 'replayed']
    site.next_attempt()
    assert with_each(site, header, '3') == ['replayed']
    if not site.options:
        site.start(site.version_2())
        assert with_each(site, header, '1', '4', '') == ['replayed'] * 3


@pytest.mark.parametrize('entrance', HTTP)
def test_ignoring_a_header_applies_to_stored_writes(site):
    assert with_each(site.start(), 'X-Workspace-Id', '1') == ['sent']
    assert with_each(site.start(IGNORE), 'X-Workspace-Id', '2', '1') == ['replayed'] * 2


@pytest.mark.parametrize('key', [None, 'pay-A'])
@pytest.mark.parametrize('entrance', HTTP)
def test_rate_limited_write_is_sent_with_another_ignored_header(site, key):
    site.start(IGNORE).api.plan('/pay', answer(429))
    assert [site.pay(headers={'X-Workspace-Id': each}, key=key) for each in '123'] == ['sent', 'sent', 'replayed']


@pytest.mark.parametrize('header, edits', [
    ('Stripe-Account', {}), ('X-Amz-Target', {}), ('X-Tenant-Id', {}),
    ('X-Shop-Id', {'accounts.tenant_headers': ['X-Shop-Id']})])
@pytest.mark.parametrize('entrance', ['run', 'serve', 'run tool'])
def test_other_tenant_headers_still_separate_keys(site, header, edits):
    site.start({'tokens.ignore_headers': ['X-*', 'X-Workspace-Id', 'X-Shop-Id'], **edits})
    assert with_each(site, header, 'a', 'b', **{'X-Workspace-Id': '1'}) == ['sent'] * 2
    assert with_each(site, header, 'a', 'b', **{'X-Workspace-Id': '2'}) == ['replayed'] * 2


@pytest.mark.parametrize('values', [('1', '2'), ('', '1'), ('1', '')])
@pytest.mark.parametrize('entrance', ['run', 'run-task', 'run only', 'run tool'])
def test_run_reports_a_key_that_a_guessed_header_split(site, values):
    site.start()
    for value, is_second in zip(values, (False, True), strict=True):
        assert with_each(site, 'X-Workspace-Id', value, value) == ['sent', 'replayed']
        site.next_attempt()
        assert ('sent again with the same business key' in site.report) == is_second
    assert f'List {"the header" if site.path else "X-Workspace-Id"} in tokens.ignore_headers' in site.report
    site.start({'accounts.tenant_headers': ['X-Workspace-Id']})
    assert with_each(site, 'X-Workspace-Id', *values, '3') == ['replayed', 'replayed', 'sent']
    site.next_attempt()
    assert 'possible duplicate' not in site.report


@pytest.mark.parametrize('statuses, is_reported', [
    ((402, 201), False), ((429, 201), False), ((201, 402), False), ((201, 402, 201), True), ((201, 429, 201), True)])
@pytest.mark.parametrize('entrance', ['run'])
def test_only_a_second_effect_is_reported(site, statuses, is_reported):
    site.start().api.plan('/pay', *map(answer, statuses))
    assert set(with_each(site, 'X-Workspace-Id', *'122'[:len(statuses)])) == {'sent'}
    site.next_attempt()
    assert ('possible duplicate' in site.report) == is_reported


def forbid(site, **options):
    site.operate('op', 'resolve', lose_write(site, **options), '--did-not', '--no-retry', '--why', 'not wanted')
    site.next_attempt()
    return site.operation


@pytest.mark.parametrize('has_key, options', [(True, ['--free-key']), (False, ['--free-key']), (True, [])])
@pytest.mark.parametrize('entrance', TASKS)
def test_task_does_not_send_a_write_resolved_with_no_retry(site, has_key, options):
    seconds = stored_seconds(1)
    forbidden = forbid(site.start({'tokens.retention': f'{seconds}s'} | ({} if has_key else {ACTION + 'unique': None})))
    site.clock.advance_stored(seconds + .1)
    assert [site.write(), site.write()] == ['write-blocked'] * 2
    assert f'op repeat {forbidden} --free-key'.encode() in site.response.body
    assert site.write(headers={'Authorization': 'Bearer renewed'}) == 'write-blocked'
    if has_key:
        assert site.write(memo='in other words') == 'write-blocked'
    site.operate('op', 'repeat', forbidden, *options)
    assert site.write() == 'sent'
    site.next_attempt()
    assert site.write() == 'replayed'


@pytest.mark.parametrize('key', ['', 'pay-A'])
@pytest.mark.parametrize('entrance', ['run-task', 'plain-task', 'serve-task', 'proxy'])
def test_no_retry_leaves_the_business_key_to_other_work(site, key):
    forbid(site.start(), key=key)
    assert site.pay(key=key) in ('write-blocked', 'operation-failed')
    site.next_attempt('job-2')
    assert site.pay() == 'sent'
    site.next_attempt('job-1')
    assert site.pay() == 'replayed'
