"""The keys that version 1 stored keep their scope and their answers under a version 2 file.

keys-0.6.0.tar.xz has some of the recordings of stored_v1.py, as release 0.6.0 made them on SQLite.
"""
import pathlib
import shutil

import pytest

from harness.changes import accept, confirm_move
from harness.mcp import outcome
from harness.postgres import ON_POSTGRES

from .scenario import ORIGIN
from .stored_v1 import FIRST, PATH, REMOTE, ROUTE, new_site, recorded, tool, unpack

FIXTURE = pathlib.Path(__file__).with_name('keys-0.6.0.tar.xz')


@pytest.fixture(params=['0.10.0'] if ON_POSTGRES else ['0.6.0', '0.10.0'])
def release(request):
    return request.param


@pytest.fixture
def site(tmp_path, name, release):
    if ON_POSTGRES and name == 'run-task':
        pytest.skip('on PostgreSQL, a version 1 task needed an API key')
    with recorded(tmp_path, name) if release == '0.10.0' else new_site(tmp_path, name.partition('-')[0]) as site:
        if release == '0.6.0':
            unpack(FIXTURE, name, site.data)
        yield site


def moved(*by, name='charges'):
    return {'version': 2,
            'actions': {name: {'route': 'POST /shops/{store}/pay'} | ({'unique': {'by': by}} if by else {})}}


@pytest.mark.parametrize('name, with_other_token', [
    ('serve', 'sent'), ('serve-global', 403), ('serve-record', 'sent'), ('proxy', 'replayed'), ('run', 403),
    ('run-record', 403), ('run-only', 403)])
def test_business_key_holds(site, with_other_token):
    """It also renames the action and its parameter, reorders its key, drops its fields and changes the accounts."""
    site.begin(site.file(moved('part', 'invoice')))
    assert [site.pay(), site.pay(key='k1'), site.pay(amount=490), site.pay(part=2)] == ['replayed'] * 3 + ['sent']
    site.begin(site.file(moved('part', 'invoice', 'amount') | {'accounts': {'tenant_headers': ['X-Zone']}}))
    assert [site.pay(), site.pay('second')] == ['replayed', with_other_token]
    if site.entrance != 'serve':
        site.begin(site.file(moved('part', 'invoice'), same_user=True))
        assert site.pay('second') == 'replayed'


@pytest.mark.parametrize('name', ['run-record'])
def test_route_parameter_stays_a_part_of_the_key(site):
    site.begin(site.file({'version': 2, 'actions': {'pay': ROUTE | {'unique': {'by': ['invoice', 'shop', 'part']}}}}))
    assert [site.pay(), site.pay(path='/shops/8/pay')] == ['replayed', 'sent']


@pytest.mark.parametrize('name', ['serve'])
def test_idempotency_key_that_got_a_replay_is_bound_to_that_write(site):
    site.begin(site.file(moved('part', 'invoice')))
    assert [site.pay(key='k2'), site.pay(key='k2'), site.pay(key='k2', part=2)] == ['replayed', 'replayed', 422]


@pytest.mark.parametrize('name', ['serve', 'run'])
def test_request_with_a_further_credential_is_another_caller(site):
    site.begin(site.file(moved('part', 'invoice')))
    site.headers['X-Api-Key'] = 'other'
    assert site.pay() == 403 and 'other-caller' in site.said


@pytest.mark.parametrize('name', ['wrapped', 'wrapped-only', 'remote', 'remote-only'])
def test_key_of_a_tool_holds(site):
    if site.entrance == 'wrapped':
        site.begin(tool('part', 'invoice', 'amount') | {'version': 2}, '--name', 'shop')
    else:
        site.begin(tool('part', 'invoice', 'amount') | REMOTE | {'version': 2})
        assert site.pay('second') == 403
    assert [site.pay(), site.pay(part=2)] == ['replayed', 'sent']


@pytest.mark.parametrize('name', ['run-record'])
def test_replay_for_other_fields_is_reported(site):
    site.begin(site.file(moved('part', 'invoice')))
    assert site.pay(amount=490) == 'replayed'
    assert site.last_run.end() and 'fields that its version 1 key ignores' in str(site.last_run.report)


@pytest.mark.parametrize('name', ['remote'])
def test_key_of_a_tool_holds_at_a_new_address(site):
    api = {'url': f'http://localhost:{site.upstream.port}/mcp', 'moved_from': f'http://{ORIGIN}/mcp'}
    site.begin(tool('invoice', 'part') | REMOTE | {'version': 2, 'upstreams': {'api': api}})
    assert [site.pay(), site.pay(part=2)] == ['replayed', 'sent']


@pytest.mark.parametrize('by', [(), ('invoice',)])
@pytest.mark.parametrize('name', ['serve-keyed', 'run-keyed'])
def test_idempotency_key_holds_in_the_new_account(site, by):
    site.begin(site.file(moved(*by, name='payments')))
    assert [site.pay(key='k1'), site.pay(key='k1', amount=490), site.pay(invoice='B')] == ['replayed', 422, 'sent']
    if site.gate:
        status = site.gate.get('/.counterfoil/operations?token=k1', account='Bearer first', headers=site.headers)
        assert b'"completed"' in status.body
        return
    assert site.pay('second', 'k1') == 403
    site.begin(site.file(moved(*by, name='payments'), same_user=True))
    assert site.pay('second', 'k1') == 'replayed'


@pytest.mark.parametrize('name, settings, default, cause', [
    ('run', moved('invoice'), {}, 'lost a part of its key: part'),
    ('run-only', moved('invoice'), {}, 'lost a part of its key: part'),
    ('run-record', moved(), {}, 'no `unique`'),
    ('run-record', moved('invoice', 'part', name='payments'), {'url': 'http://127.0.0.1:1'}, 'moved_from'),
    ('run-task', moved('invoice'), {}, 'only a version 1 task')])
def test_file_that_would_free_a_key_needs_acceptance(site, settings, default, cause):
    options = site.configure(**site.file(settings, **default))
    refusal = site.under(options, ['true']).stderr
    assert 'free 1 live key:' in refusal and cause in refusal
    accept(refusal)
    assert [site.under(options, ['true']).returncode for _ in range(2)] == [0, 0]


def with_rules(**rules):
    settings = moved('part', 'invoice')
    settings['actions']['charges'] |= rules
    return settings


UNVERIFIABLE = {
    '`tenant_headers`': with_rules() | {'accounts': {'tenant_headers': ['X-Zone']}},
    '`credential_headers`': with_rules() | {'accounts': {'from': 'credential', 'credential_headers': ['X-Other']}},
    '`ignore_case` of invoice': with_rules(unique={'by': ['part', 'invoice'], 'ignore_case': ['invoice']}),
    '`default` of part': with_rules(fields={'part': {'type': 'integer', 'default': 2}}, unknown_fields='keep'),
}


@pytest.mark.parametrize('name', ['serve', 'run'])
@pytest.mark.parametrize('setting', UNVERIFIABLE)
def test_setting_that_version_1_did_not_store_is_confirmed_once(site, setting):
    file = site.file(UNVERIFIABLE[setting])
    refusal = site.refusal(file)
    assert setting in refusal
    confirm_move(refusal)
    for _ in range(2):
        site.begin(file)
        assert site.pay() == 'replayed'


@pytest.mark.parametrize('name', ['serve', 'run'])
def test_later_edit_needs_no_confirmation(site):
    for settings in with_rules(), UNVERIFIABLE['`default` of part']:
        site.begin(site.file(settings))
        assert site.pay() == 'replayed'


@pytest.mark.parametrize('name', ['run'])
def test_another_checkout_of_a_confirmed_file_loads(site):
    file = site.file(UNVERIFIABLE['`tenant_headers`'])
    confirm_move(site.refusal(file))
    option, path = site.configure(**file)
    copy = shutil.copy(path, site.home / 'copy.yaml')
    assert [site.under((option, each), ['true']).returncode for each in (path, copy)] == [0, 0]


@pytest.mark.parametrize('release', ['0.10.0'])
@pytest.mark.parametrize('name', [f'{each}-erased' for each in (
    'serve', 'serve-global', 'serve-record', 'proxy', 'run', 'run-record', 'run-only')])
def test_erased_business_key_holds(site):
    """Its summary no longer shows the key's parts or their order."""
    if site.entrance == 'serve':
        accounts = {'accounts': {'from': 'credential'}}
        assert 'erased write' in site.refusal(site.file(moved('part', 'store', 'invoice') | accounts))
    if site.entrance != 'run':  # only a run has recorded them
        site.begin(site.file(moved('invoice', 'store', 'part')))
    site.begin(site.file(moved('part', 'invoice')))
    assert [site.pay(), site.pay(part=2)] == [410, 'sent']


@pytest.mark.parametrize('release', ['0.10.0'])
@pytest.mark.parametrize('name', ['serve'])
def test_business_key_that_is_erased_after_the_move_holds(site):
    def file(*by):
        return site.file(moved(*by, name='payments') | {'accounts': {'from': 'credential'}})

    site.begin(file('invoice', 'store', 'part'))
    site.op('erase', site.op('list')['operations'][0]['id'], '--why', 'asked')
    site.begin(file('invoice', 'store', 'part'))
    assert [site.pay(), site.pay(part=2)] == [410, 'sent']


@pytest.mark.parametrize('name', ['serve', 'serve-record'])
def test_request_with_another_header_is_not_replayed(site):
    site.begin(site.file(moved('part', 'invoice')))
    site.headers['X-Zone'] = 'us'
    assert site.pay() == 422 and 'x-zone' in site.said.lower()


@pytest.mark.parametrize('name', ['serve', 'serve-record', 'run-record'])
def test_request_needs_no_part_that_the_key_has_lost(site):
    file = site.file(moved('invoice') | {'accounts': {'from': 'credential'}})
    file['actions']['charges'] |= {'fields': {'invoice': {'type': 'string'}}, 'unknown_fields': 'keep'}
    accept(site.refusal(file))
    site.begin(file)
    assert [site.send('POST', PATH, {}, b'{"invoice": "B"}') for _ in range(2)] == ['sent', 'replayed']


@pytest.mark.parametrize('name', ['serve-record'])
def test_key_without_a_tenant_header_is_no_key_of_a_tenant(site):
    file = site.file(moved('part', 'invoice') | {'accounts': {'tenant_headers': ['X-Shop']}})
    confirm_move(site.refusal(file))
    site.begin(file)
    assert site.pay() == 'replayed'
    site.headers['X-Shop'] = 'two'
    assert site.pay() == 'sent'


@pytest.mark.parametrize('name', ['remote'])
def test_key_of_a_tool_holds_under_a_new_tenant_header(site):
    """Version 1 stored no headers of a tool call, so only an identical call is certainly a retry."""
    file = tool('invoice', 'part') | REMOTE | {'version': 2, 'accounts': {'tenant_headers': ['X-Zone']}}
    confirm_move(site.refusal(file))
    site.begin(file)
    site.client.headers['X-Zone'] = 'eu'
    assert [site.pay(), site.pay(amount=490), site.pay(part=2)] == [403, 403, 'sent']


@pytest.mark.parametrize('name', ['wrapped'])
def test_key_of_a_tool_is_no_key_of_its_neighbour(site):
    file = tool('invoice', 'part') | {'version': 2}
    file['actions'] = {'other': {'tool': 'shop/typed', 'unique': {'by': ['invoice']}}} | file['actions']
    site.begin(file, '--name', 'shop')
    assert site.pay() == 'replayed'
    assert outcome(site.client.call('typed', **FIRST)) == 'created'


@pytest.mark.parametrize('name', ['run'])
def test_business_key_holds_for_the_gateways_own_tool(site):
    file = site.file(moved('part', 'invoice'))
    file['actions']['charges']['fields'] = {'invoice': {'type': 'string'}, 'part': {'type': 'integer'}}
    client = site.attach(*site.configure(**file))
    assert client.call('charges', store='7', invoice='A', part=1)['isError'] and not site.upstream.effects()
    assert outcome(client.call('charges', store='7', invoice='B', part=1)) == 'created'


@pytest.mark.parametrize('name, release', [('serve-erased', '0.10.0')])
def test_erased_business_key_holds_with_its_fields(site):
    file = with_rules(unique={'by': ['invoice', 'store', 'part']}, unknown_fields='keep',
                      fields={'invoice': {'type': 'string'}, 'part': {'type': 'integer'}})
    site.begin(site.file(file))
    assert [site.pay(), site.pay(part=2)] == [410, 'sent']


@pytest.mark.parametrize('name', ['proxy'])
def test_accounts_of_api_keys_are_not_lost_silently(site):
    site.entrance = 'serve'
    accounts = {'accounts': {'from': 'header', 'header': {'account': 'X-Account', 'trusted': ['127.0.0.1']}}}
    said = site.refusal(site.file(moved('part', 'invoice') | accounts))
    assert 'free 1 live key' in said and 'its accounts (accounts.from' in said
