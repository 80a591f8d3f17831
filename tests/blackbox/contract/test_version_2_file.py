"""What a version 2 file may contain, and which commands it applies to."""
import json
import re
import sys

import pytest
import yaml

from harness.gate import ROOT
from harness.mcp import SERVER
from harness.run import Shell
from harness.waiting import eventually

BY = 'unique: {by: [invoice_id]}'
# Top-level settings, the upstream's, the action's, and what `config check` says.
ERRORS = [
    ('version: 3', '', '', 'version is not 2'),
    ('repeat_window: 1m', '', '', 'docs/guide/upgrade.md'),
    ('without_token: generate', '', '', 'without_token does not exist in version 2'),
    ('undeclared: protect', '', '', '`protect`, which is not an allowed value'),
    ('accounts: {from: project}', '', '', '`project`, which is not an allowed value'),
    ('mcp_servers: {mail: {guard: [send]}}', '', '', 'guard does not exist'),
    ('', 'edits: [PATCH /a]', '', 'edits does not exist'),
    ('', '', 'repeatable: true', 'repeatable does not exist'),
    ('', 'credential: shop, accounts: all', '', 'undeclared must be set'),
    ('mcp_servers: {mail: {command: [mail], env: {KEY: {secret: mail}}, accounts: all}}', '', '',
     'undeclared must be set'),
    ('', '', 'approval: {when: always}', 'undeclared must be set'),
    ('', '', 'probe: {get: "/find/{ref}", found: {status: 200}}', 'add unique: {by: [ref]} to the action'),
    ('', '', 'probe: {get: "/find/{/a/ref}", found: {status: 200}}', 'add unique: {by: [/a/ref]} to the action'),
    ('', '', BY + ', probe: {get: "/find/{ref}", found: {status: 200}}', 'use a field of unique.by'),
    ('', '', 'unique: {for: 1d}', 'unique has no by'),
    ('', '', 'unique: {by: [/items/*/id]}', "batch's own ID"),
    ('', '', 'unique: {by: ["header:Authorization"]}', 'is a credential'),
    ('accounts: {credential_headers: [X-Key]}', '', 'unique: {by: ["header:x-key"]}', 'is a credential'),
    ('', '', 'unique: {by: ["header:Idempotency-Key"], scope: global}', 'two accounts can choose'),
    ('', '', 'unique: {by: ["header:Idempotency-Key"]}, token: {from: body, pointer: /key}', 'from the body'),
    ('', '', 'unique: {by: ["header:Idempotency-Key"]}, '
             'probe: {get: "/find/{header:Idempotency-Key}", found: {status: 200}}', 'may replace'),
    ('', '', 'downstream_key: {from: client}', 'neither header nor field'),
    ('', '', 'downstream_key: {field: key, from: client}', 'cannot be combined with downstream_key.field'),
    ('', '', 'unique: {by: ["header:X-A", "header:x-a"]}', 'duplicate'),
    ('', '', 'unique: {by: ["header:"]}', 'unique.by refers to `header:`'),
    ('', '', 'unique: {per: task, scope: global}', 'cannot be combined'),
    ('', '', 'unique: {by: [a], without: [b]}', 'not a route parameter'),
    ('', '', 'unique: {by: [shop], without: [shop]}', 'also in unique.by'),
    ('', '', 'may_differ: [memo]', 'requires unique'),
    ('', '', BY + ', may_differ: [/invoice_id]', 'part of unique.by'),
    ('', '', BY + ', may_differ: ["header:X-A"]', 'tokens.ignore_headers'),
    ('accounts: {from: credential}', 'same_user: true', 'unique: {by: [a], scope: account}', 'a new account'),
]
ACCEPTED = [
    ('', '', 'unique: {by: ["order[id]", /a/b, shop, "header:X-Order"], ignore_case: ["header:X-Order"]}', ''),
    ('', '', 'unique: {per: task, without: [shop]}, may_differ: [/lines/*/note], succeeded_when: [{status: 201}]', ''),
    ('', '', BY + ', probe: {get: "/find?i={invoice_id}", found: {status: 200}}', ''),
    ('accounts: {credential_headers: [X-Key]}, proxy: {tunnel: [models.test]}', '', '', ''),
    ('accounts: {from: credential}', '', BY, ''),
    ('accounts: {from: credential}', '', 'unique: {by: [a], scope: account}', 'a new account'),
    ('accounts: {from: credential}', 'same_user: true', '', 'a new account'),
    ('accounts: {from: credential}', 'same_user: true', 'unique: {per: task}', ''),
    ('', '', 'unique: {by: [/items/0/id]}', "batch's own ID"),
    ('', '', 'unique: {per: task}, probe: {get: "/find/{shop}", found: {status: 200}}', 'only a marker'),
    ('', '', 'unique: {per: task}, probe: {get: "/find/{operation}", found: {status: 200}}', ''),
]


@pytest.fixture
def shell(tmp_path):
    shell = Shell(tmp_path)
    yield shell
    shell.stop()


def settings(top='', upstream='', action='', url='http://127.0.0.1:9'):
    top, upstream, action = (yaml.safe_load('{' + text + '}') for text in (top, upstream, action))
    return {'version': 2, 'upstreams': {'default': {'url': url, **upstream}},
            'actions': {'pay': {'route': 'POST /{shop}/pay', **action}}, **top}


def check(shell, *parts):
    (shell.home / 'checked.yaml').write_text(json.dumps(settings(*parts)))
    return shell.run('config', 'check', 'checked.yaml')


def test_errors_name_their_cause(shell):
    # Shows that a setting of the other version, or a key that cannot work, is one error.
    for *parts, message in ERRORS:
        checked = check(shell, *parts)
        assert checked.returncode == 2 and message in checked.stderr, (parts, checked.stderr)
        assert checked.stderr.count('checked.yaml:') == 1, checked.stderr


def test_only_risky_keys_get_a_warning(shell):
    # Shows that keys need no `fields`, and that version 1's warnings about scope are gone.
    for *parts, warning in ACCEPTED:
        checked = check(shell, *parts)
        assert checked.returncode == 0 and warning in checked.stderr, (parts, checked.stderr)
        assert bool(warning) == bool(checked.stderr), checked.stderr


def test_every_profile_loads(shell):
    # Shows that a profile's version 1 settings are dropped, since its user cannot remove them.
    for profile in (ROOT / 'profiles').glob('*.yaml'):
        checked = check(shell, 'actions: {}', f'profile: {profile.stem}')
        assert (checked.returncode, checked.stderr) == (0, '')


def test_options_that_guess_are_errors(shell):
    # Shows that each is rejected before the command starts.
    config = shell.configure(**settings(action=BY))
    for name, *options in (('run', '--only', 'POST /a'), ('run', '--exact', '--task', 't'), ('run', '--observe'),
                           ('drill', '--once', 'POST /a'), ('mcp', '--guard', 'send', '--wrap'),
                           ('mcp', '--repeat-window', '1m', '--wrap')):
        ran = shell.run(name, *config, *options, '--', 'touch', 'started')
        assert ran.returncode == 2 and re.search(options[0] + ' was removed; .*upgrade.md', ran.stderr), ran
    assert not (shell.home / 'started').exists()


def test_serve_rejects_them_for_its_own_file(shell, start_gate, upstream):
    # Shows that leaving out --config does not get such an option ignored.
    gate = start_gate(config=settings(action=BY, url=upstream.url))
    for option in '--only', '--guard':
        ran = shell.under(('--data', gate.data, option, 'POST /a'), ['true'])
        assert ran.returncode == 2 and f'{option} was removed' in ran.stderr, ran


def test_run_under_the_file_of_serve_is_not_told_that_it_has_none(shell, start_gate, upstream):
    gate = start_gate(config=settings(action=BY, url=upstream.url))
    ran = shell.under(('--data', gate.data), ['curl', '-sd', 'invoice_id=7', *[upstream.url + '/served/pay'] * 2])
    assert 'replayed from' in ran.stderr and 'Without a file' not in ran.stderr, ran.stderr


def test_proxy_option_survives_a_reload(shell, start_gate, upstream):
    # Shows that a file without `proxy`, `hosts` or `accounts` is deployed as it is.
    gate = start_gate(config=settings(action=BY, url=upstream.url), options=('--proxy', '127.0.0.1:0'))
    address = eventually(lambda: re.search(r'proxy on (\S+)', '\n'.join(gate.stdout)))[1]
    gate.signal_reload()
    gate.wait_log('"reloaded"')
    run = shell.open('--gateway', address, env={'COUNTERFOIL_KEY': gate.key('shop', 'bot')['key']})
    assert [run.curl('-d', 'invoice_id=7', upstream.url + '/proxied/pay')[0] for _ in range(2)] == [201, 201]
    assert upstream.effects('/proxied/pay') == 1


def test_summary_and_lock_use_a_field_of_the_key(shell, upstream):
    # Shows that they need no `fields` for it.
    action = BY + ', summary: "Pay {invoice_id}", lock: {"on": [invoice_id]}'
    run = shell.open(*shell.configure(**settings(action=action, url=upstream.url)))
    for _ in range(2):
        assert run.curl('-d', 'invoice_id=INV-7&amount=49', upstream.url + '/locked/pay')[0] == 201
    assert upstream.effects('/locked/pay') == 1
    assert re.search(r'Pay \W*INV-7', str(shell.ask('op', 'list')))


def test_server_in_a_run_gets_the_rules_that_its_file_declares(shell):
    # Shows that a wrapper without --config cannot escape them, even if its host clears the environment.
    config = shell.configure(version=2, mcp_servers={'mail': {}},
                             actions={'send': {'tool': 'mail/write', 'unique': {'by': ['to']}}})
    call = {'jsonrpc': '2.0', 'id': 1, 'method': 'tools/call', 'params': {'name': 'write', 'arguments': {'n': 1}}}
    ran = shell.under(config, ['env', '-i', f'HOME={shell.home}', shell.binary, 'mcp', '--name', 'mail', '--wrap', '--',
                               sys.executable, '-IS', SERVER, shell.home], stdin=json.dumps(call) + '\n')
    assert json.loads(ran.stdout)['result']['isError'] and shell.effects() == 0, ran


def test_upstreams_that_share_a_host_keep_their_actions(shell, upstream):
    # Shows that the default hosts of one upstream do not take requests away from another's action.
    pay = {'route': 'POST /pay', 'unique': {'by': ['id']}}
    run = shell.open(*shell.configure(
        version=2, actions={'twin': pay | {'upstream': 'twin'}, 'inner': pay | {'upstream': 'inner'}},
        upstreams={'default': {'url': upstream.url}, 'twin': {'url': upstream.url},
                   'inner': {'url': upstream.url + '/inner'}}))
    for path in '/pay', '/inner/pay':
        assert [run.curl('-d', 'id=7', upstream.url + path)[0] for _ in range(2)] == [201, 201]
        assert upstream.effects(path) == 1
