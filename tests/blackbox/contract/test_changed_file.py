"""A change from one version 2 file to another never frees keys silently."""
import json
import os

import pytest

from harness.changes import accept, reload, result_of
from harness.client import build
from harness.gate import command
from harness.mcp import outcome
from harness.run import Shell
from harness.upstream import answer, drop
from harness.waiting import eventually

FIRST = {'invoice': 'A', 'part': 1, 'due': '2030-01-01T01:00:00+01:00'}
HEADERS = {'X-Shop': 'one', 'Counterfoil-Task': 'monday'}
BY_INVOICE, BY_PART, BY_DUE = {'by': ['invoice']}, {'by': ['invoice', 'part']}, {'by': ['due']}
TIMESTAMP = {'unique': BY_DUE, 'fields': {'due': {'type': 'timestamp'}}, 'unknown_fields': 'keep'}


def file(upstream, name='payments', version=2, accounts=None, default=None, **action):
    action = {'route': 'POST /v1/shops/{shop}/pay', 'unique': BY_INVOICE, **action}
    default = {key: url.format(port=upstream.port) for key, url in (default or {}).items()}
    return {'version': version, 'undeclared': 'record', 'upstreams': {'default': {'url': upstream.url, **default}},
            'accounts': {'from': 'credential', **(accounts or {})},
            'actions': {name: {key: value for key, value in action.items() if value}}}


def pay(gate, upstream, path='/v1/shops/1/pay', headers=None, **fields):
    return result_of(upstream, lambda: gate.post(path, json=FIRST | fields, headers=HEADERS | (headers or {})).status)


# The old file, the new one, and a request that only the new one takes for another write.
NARROWED = {
    'field': ({}, {'unique': BY_PART}, {'part': 2}),
    'field that could differ': ({'may_differ': ['part']}, {'unique': BY_PART}, {'part': 2}),
    'header': ({}, {'unique': {'by': ['invoice', 'header:X-Shop']}}, {'headers': {'X-Shop': 'two'}}),
    'tenant': ({}, {'accounts': {'tenant_headers': ['X-Shop']}}, {'headers': {'X-Shop': 'two'}}),
    'task': ({}, {'unique': BY_INVOICE | {'per': 'task'}}, {'headers': {'Counterfoil-Task': 'tuesday'}}),
    'parameter': ({'unique': BY_INVOICE | {'without': ['shop']}}, {}, {'path': '/v1/shops/2/pay'}),
}


@pytest.mark.every_case
@pytest.mark.parametrize('old, new, second', NARROWED.values(), ids=NARROWED)
def test_part_can_be_added_but_not_removed(start_gate, upstream, old, new, second):
    gate = start_gate(config=file(upstream, **old))
    assert pay(gate, upstream) == 'sent' and pay(gate, upstream, **second) != 'sent'
    assert not reload(gate, file(upstream, **new))
    assert [pay(gate, upstream, **request) for request in (second, {}, second)] == ['sent', 'replayed', 'replayed']

    refusal = reload(gate, file(upstream, **old))
    assert 'free 1 live key: payments has lost a part' in refusal
    assert pay(gate, upstream, invoice='B') == 'sent'
    accept(refusal)
    assert not reload(gate, file(upstream, **old))
    assert [pay(gate, upstream, **request) for request in (second, {}, {'invoice': 'B'})] == ['replayed'] * 3


PER_CONTENT = {'unique': {'per': 'content'}}
REDEFINED = {
    **{f'adds {name}': (old, new) for name, (old, new, _) in NARROWED.items()},
    **{f'removes {name}': (new, old) for name, (old, new, _) in NARROWED.items()},
    'other field': ({}, {'unique': BY_DUE}),
    'other field and name': ({}, {'unique': BY_DUE, 'name': 'charges'}),
    'case': ({}, {'unique': BY_INVOICE | {'ignore_case': ['invoice']}}),
    'type': ({'unique': BY_DUE}, TIMESTAMP),
    'scope': ({}, {'unique': BY_INVOICE | {'scope': 'global'}}),
    'to content': ({}, PER_CONTENT),
    'from content': (PER_CONTENT, {}),
    'adds unique': ({'unique': None}, {}),
    'removes unique': ({}, {'unique': None}),
}


@pytest.mark.parametrize('is_first', [False, True], ids=['ends last', 'ends first'])
@pytest.mark.parametrize('old, new', REDEFINED.values(), ids=REDEFINED)
def test_request_that_overlaps_an_edit_is_no_reuse_of_its_key(start_gate, upstream, old, new, is_first):
    """One request's body is still arriving at the reload. An identical one has the new file."""
    gate = start_gate(config=file(upstream, **old))
    path, body, before = '/v1/shops/1/pay', json.dumps(FIRST).encode(), upstream.effects()
    headers = HEADERS | {'Content-Type': 'application/json', 'Idempotency-Key': 'first'}
    with gate.connect() as slow:
        head = build('POST', path, headers | {'Expect': '100-continue'}, body, host=f'{slow.host}:{slow.port}')
        slow.send(head.removesuffix(body))
        assert slow.read_interim() == 100
        assert not reload(gate, file(upstream, **new))

        def end():
            slow.send(body)
            return slow.read_response()

        def repeat():
            return gate.post(path, headers=headers, body=body)

        first, second = (end(), repeat()) if is_first else (repeat(), end())
    assert first.status == 201 or (is_first and first.slug == 'store-unavailable'), first
    assert second.status == 201 and (first.status != 201 or second.body == first.body), second
    other = json.dumps(FIRST | {'invoice': 'B', 'due': '2031-01-01T00:00:00Z'}).encode()
    assert gate.post(path, headers=headers, body=other).slug == 'key-reused'
    assert upstream.effects() == before + 1


def test_retyped_part_does_not_show_another_key(start_gate, upstream):
    """A timestamp is digested in another spelling than a string, although the request has the same value."""
    gate = start_gate(config=file(upstream, fields={'due': {'type': 'string'}}, unknown_fields='keep'))
    assert pay(gate, upstream) == 'sent'
    assert not reload(gate, file(upstream, **TIMESTAMP | {'unique': {'by': ['invoice', 'due']}}, may_differ=['part']))
    assert [pay(gate, upstream), pay(gate, upstream, part=2)] == ['replayed', 422]


EQUIVALENT = {
    'name and pattern': ({}, {'name': 'charges', 'route': 'POST /v1/{kind}/1/pay'}),
    'order': ({'unique': BY_PART}, {'unique': {'by': ['part', 'invoice']}}),
    'case': ({}, {'unique': BY_INVOICE | {'ignore_case': ['invoice']}}),
    'type': ({'unique': BY_DUE}, TIMESTAMP),
    'default': tuple({'unique': {'by': ['invoice', 'region']}, 'unknown_fields': 'keep',
                      'fields': {'region': {'type': 'string', 'default': region}}} for region in ('eu', 'us')),
    'address': ({}, {'default': {'url': 'http://localhost:{port}', 'moved_from': 'http://127.0.0.1:{port}'}}),
}


@pytest.mark.every_case
@pytest.mark.parametrize('files', EQUIVALENT.values(), ids=EQUIVALENT)
def test_keys_hold_back_and_forth(start_gate, upstream, files):
    gate = start_gate(config=file(upstream, **files[0]))
    for step in 1, 2, 3:
        write = {'invoice': f'A{step}', 'due': f'2030-01-0{step}T01:00:00+01:00'}
        assert pay(gate, upstream, **write) == 'sent'
        assert not reload(gate, file(upstream, **files[step % 2]))
        assert [pay(gate, upstream, **write), pay(gate, upstream, **write, amount=5)] == ['replayed', 422]


RENAMED = {'name': 'charges', 'route': 'POST /v1/shops/{store}/pay'}
SCOPED = {'token': {'header': 'X-Key', 'scope': 'action'}}
TENANT = {'accounts': {'tenant_headers': ['X-Shop']}}


@pytest.mark.every_case
@pytest.mark.parametrize('old, new', [({}, RENAMED | TENANT), (TENANT, {}), (SCOPED, SCOPED | RENAMED)])
def test_idempotency_key_survives_an_edit(start_gate, upstream, old, new):
    gate = start_gate(config=file(upstream, unique=None, **old))
    key = {'X-Key' if 'token' in old else 'Idempotency-Key': 'k1'}
    assert pay(gate, upstream, headers=key) == 'sent'
    assert not reload(gate, file(upstream, unique=None, **new))
    assert [pay(gate, upstream, headers=key), pay(gate, upstream, headers=key, part=2)] == ['replayed', 422]
    assert pay(gate, upstream, headers=key | {'X-Shop': 'two'}) == (409 if 'token' in old else 422)


def test_reused_idempotency_key_is_noticed_after_a_rename(start_gate, upstream):
    gate, keys = start_gate(config=file(upstream)), [{'Idempotency-Key': key} for key in ('k1', 'k2')]
    assert [pay(gate, upstream, headers=key) for key in keys] == ['sent', 'replayed']
    assert not reload(gate, file(upstream, **RENAMED))
    assert [pay(gate, upstream, '/v1/shops/2/pay', key) for key in keys] == [422] * 2
    assert [pay(gate, upstream, headers=key) for key in keys] == ['replayed'] * 2


def test_renamed_action_sends_its_approved_write(start_gate, upstream):
    old, new = (file(upstream, name, approval={'when': 'always'}) | {'tokens': {'max_wait': '1ms'}} for name in 'ab')
    gate = start_gate(config=old)
    assert pay(gate, upstream) == 503 and not reload(gate, new)
    [write] = gate.operator('/api/operations').json()['operations']
    assert command('approve', write['id'], '--yes', '--fingerprint', write['fingerprint'],
                   '--data', gate.data).returncode == 0
    eventually(lambda: pay(gate, upstream) == 'replayed')


def test_renamed_action_probes_and_resends_its_unknown_write(start_gate, upstream):
    rules = {'downstream_key': {'header': 'X-Key', 'for': '1d'}, 'probe': {
        'get': '/found?invoice={invoice}', 'found': {'status': 200}, 'absent': {'status': 404},
        'settle': '1ms', 'every': '100ms'}}
    old, new = (file(upstream, name, **rules) | {'tokens': {'max_wait': '1ms'}} for name in 'ab')
    path, gate = '/v1/shops/lost/pay', start_gate(config=old)
    upstream.always('/found', answer(500, works=False))
    upstream.always(path, drop(works=False))
    assert pay(gate, upstream, path) == 504 and not reload(gate, new)
    upstream.always('/found', answer(404, works=False))
    upstream.always(path, answer())
    eventually(lambda: pay(gate, upstream, path) == 'replayed')
    assert upstream.effects(path) == 1


FREEING = {
    'unique': ({'unique': None}, 'no `unique`'),
    'route': ({'route': 'POST /v2/pay'}, 'no `unique`'),
    'narrower route': ({'route': 'POST /v1/shops/2/pay'}, 'no `unique`'),
    'operation': ({'unique': BY_INVOICE | {'scope': 'account'}, 'operation': 'pay'}, 'no `unique`'),
    'credentials': ({'unique': BY_INVOICE | {'scope': 'account'}, 'accounts': {'credential_headers': ['X-Shop']}},
                    'accounts.from'),
    'scope': ({}, 'scope: account'),
    'accounts': ({'unique': BY_INVOICE | {'scope': 'account'}, 'accounts': {'from': 'key'}}, 'accounts.from'),
    'address': ({'default': {'url': 'http://localhost:{port}'}}, 'Another environment needs its own data'),
    'base path': ({'default': {'url': 'http://127.0.0.1:{port}/live'}}, 'moved_from'),
}


@pytest.mark.parametrize('new, cause', FREEING.values(), ids=FREEING)
def test_acceptance_needs_no_gateway_and_is_audited_once(start_gate, upstream, new, cause):
    old = file(upstream, unique=BY_INVOICE | {'scope': 'account'})
    gate = start_gate(config=old)
    assert [pay(gate, upstream, invoice=invoice) for invoice in 'AB'] == ['sent'] * 2
    gate.stop()
    gate.write_config(file(upstream, **new))
    assert gate.launch().wait_exit() == 1
    assert 'free 2 live keys' in gate.tail() and cause in gate.tail()

    accept(gate.tail(), '--why', 'all were refunded')
    gate.restart().stop()
    gate.restart()
    eventually(lambda: 'all were refunded' in command('audit', 'show', '--json', '--data', gate.data).stdout)
    assert not reload(gate, old) and pay(gate, upstream) == 'replayed'
    assert cause in reload(gate, file(upstream, **new))


def test_expired_keys_prevent_nothing(start_gate, upstream):
    gate = start_gate(config=file(upstream, unique=BY_PART | {'for': '1s'}))
    assert pay(gate, upstream) == 'sent'
    eventually(lambda: not reload(gate, file(upstream)))


def test_acceptance_takes_only_a_code(tmp_path):
    assert command('config', 'accept', '../counterfoil.db', '--data', tmp_path).returncode == 2
    assert 'cannot write' in command('config', 'accept', '0' * 16, '--data', tmp_path / 'absent').stderr


def test_acceptance_quotes_the_file_in_the_next_command(tmp_path):
    path = tmp_path / 'my rules.yaml'
    path.write_text('version: 2\n')
    store = {'COUNTERFOIL_STORE': 'postgresql://user@127.0.0.1:1/unused',
             'COUNTERFOIL_MASTER_KEY': os.urandom(32).hex()}
    ran = command('config', 'accept', '0' * 16, '--config', path, '--data', tmp_path, env=store)
    assert f"counterfoil run --config '{path}' -- true" in ran.stdout, ran.stderr


@pytest.fixture
def shell(tmp_path):
    shell = Shell(tmp_path)
    yield shell
    shell.stop()


def project(shell, name, settings):
    return '--config', shell.configure(**settings)[1].rename(shell.home / name)


def pay_in(run, upstream, path='/v1/shops/1/pay', **fields):
    return result_of(upstream, lambda: run.curl('--json', json.dumps(FIRST | fields), upstream.url + path)[0])


def test_concurrent_runs_with_different_files_send_nothing_twice(shell, upstream):
    older = shell.open(*project(shell, 'older.yaml', file(upstream)))
    newer = shell.open(*project(shell, 'newer.yaml', file(upstream, unique=BY_PART)))
    assert [pay_in(run, upstream) for run in (newer, older)] == ['sent', 'replayed']
    assert [pay_in(run, upstream, invoice='B') for run in (older, newer)] == ['sent', 'replayed']
    assert pay_in(older, upstream, invoice='C') == 'sent'


def test_run_does_not_start_with_a_new_address(shell, upstream):
    run = shell.open(*shell.configure(**file(upstream)))
    assert pay_in(run, upstream) == 'sent' and run.end()
    elsewhere = {'url': 'http://localhost:{port}'}
    assert shell.under(project(shell, 'tips.yaml', file(upstream, 'tips', default=elsewhere)), ['true']).returncode == 0
    options = shell.configure(**file(upstream, default=elsewhere))
    refused = shell.under(options, ['echo', 'started'])
    assert (refused.returncode, refused.stdout) == (2, '') and 'moved_from' in refused.stderr
    accept(refused.stderr)
    assert shell.under(options, ['true']).returncode == 0


@pytest.mark.every_case
@pytest.mark.parametrize('restarts', [False, True])
def test_run_warns_of_freed_keys_that_were_per_content(shell, upstream, restarts):
    unique = {'per': 'content', 'for': '1h'}
    run = shell.open(*shell.configure(**file(upstream, unique=unique)))
    assert pay_in(run, upstream) == 'sent' and run.end()
    if restarts:
        assert command('stop', '--data', shell.data).returncode == 0
    ran = shell.under(shell.configure(**file(upstream, unique=unique, route='POST /letters')), ['true'])
    assert ran.returncode == 0 and 'frees live business keys of payments' in ran.stderr


def test_old_address_stays_protected_after_a_move(shell, upstream):
    """The program still calls the address in moved_from."""
    for each, expected in zip(EQUIVALENT['address'], ('sent', 'replayed')):
        run = shell.open(*shell.configure(**file(upstream, **each)))
        assert pay_in(run, upstream) == expected and run.end()


def test_upstreams_share_their_old_host(shell, upstream):
    def settings(**urls):
        return {'version': 2,
                'upstreams': {name: {key: f'{url}/{name}' for key, url in urls.items()} for name in ('default', 'b')},
                'actions': {name: {'route': 'POST /pay', 'upstream': name, 'unique': BY_INVOICE}
                            for name in ('default', 'b')}}

    new = f'http://localhost:{upstream.port}'
    for urls, expected in ({'url': upstream.url}, 'sent'), ({'url': new, 'moved_from': upstream.url}, 'replayed'):
        run = shell.open(*shell.configure(**settings(**urls)))
        assert [pay_in(run, upstream, path) for path in ('/default/pay', '/b/pay')] == [expected] * 2 and run.end()
    options = shell.configure(**settings(url=new + '/v2', moved_from=upstream.url))
    assert 'bypasses its keys' in shell.under(options, ['true']).stderr


def test_wrapped_server_keeps_its_keys_and_its_name(shell):
    def options(name, unique):
        return *shell.configure(version=2, mcp_servers={name: {}},
                                actions={'pay': {'tool': f'{name}/write', 'unique': unique}}), '--name', name

    assert outcome(shell.connect(*options('shop', BY_INVOICE)).call(**FIRST)) == 'created'
    client = shell.connect(*options('shop', BY_PART))
    assert [outcome(client.call(**FIRST | {'part': part})) for part in (1, 2)] == ['replayed', 'created']
    refused = shell.run('mcp', *options('store', BY_PART), '--wrap', '--', 'true')
    assert refused.returncode == 2 and 'free 2 live keys' in refused.stderr


def test_form_is_read_with_the_types_of_an_earlier_key(start_gate, upstream):
    def post(due):
        return result_of(upstream, lambda: gate.post(
            '/v1/shops/1/pay', body=f'invoice=A&due={due}'.encode(),
            headers={'Content-Type': 'application/x-www-form-urlencoded'}).status)

    gate = start_gate(config=file(upstream, **TIMESTAMP))
    assert post('2030-01-01T01:00:00%2B01:00') == 'sent'
    assert not reload(gate, file(upstream, **TIMESTAMP | {'unique': {'by': ['due', 'invoice']}}))
    assert post('2030-01-01T00:00:00Z') == 'replayed'


def test_new_action_of_another_project_leaves_a_run_alone(tmp_path, upstream, path):
    shell = Shell(tmp_path)
    try:
        first, _ = (shell.open(*shell.declare(name, **file(upstream, name, route=f'POST {path}/{name}')))
                    for name in ('payments', 'refunds'))
        for _ in range(2):
            assert first.curl('--json', json.dumps(FIRST), f'{upstream.url}{path}/payments')[0] == 201
        assert upstream.effects(f'{path}/payments') == 1
    finally:
        shell.stop()
