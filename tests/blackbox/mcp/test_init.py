"""mcp init on hosts' files in a temporary home directory."""
import json
import re
import subprocess
import sys

import pytest
import yaml

from harness.gate import BINARY
from harness.mcp import SERVER, Client, is_alive, outcome
from harness.waiting import eventually
from harness.walk import shell

from .test_install import OVERRIDES, write

TOKEN = 'correct-horse-battery'
DEFAULT = {'per': 'content', 'hold': '1m'}
PAY = {'name': 'pay', 'inputSchema': {
    'type': 'object', 'required': ['invoice', 'payee'],
    '$defs': {'Payee': {'properties': {'id': {}}, 'required': ['id']}},
    'properties': {'invoice': {}, 'memo': {}, 'payee': {'$ref': '#/$defs/Payee'}}}}


def test_two_commands_protect_the_matching_tools(user):
    host_file = user.add(hub=user.server('hub', 'create_issue', 'create_branch', 'merge'), notes=user.server('notes'))
    ran = user.init('--protect', 'hub/create_*', '--approve', 'hub/merge')
    assert user.methods('hub') == ['initialize', 'notifications/initialized', 'tools/list', 'tools/list']
    file = user.written()
    assert (file['undeclared'], file['tokens'], list(file['mcp_servers'])) == (
        'record', {'max_wait': '5s'}, ['hub', 'notes'])
    assert {tool: (action['unique'], action.get('approval')) for tool, action in user.actions().items()} == {
        'hub/create_issue': (DEFAULT, None), 'hub/create_branch': (DEFAULT, None),
        'hub/merge': (DEFAULT, {'when': 'always'})}
    assert ran.stdout.count('--hold 0s') == 1
    assert 'a reworded one runs' in ran.stdout and 'notes: 4 tools that may write are only recorded' in ran.stdout
    user.run(*ran.stdout.splitlines()[-1].split()[1:], '--yes')

    entry = json.loads(host_file.read_text())['mcpServers']['hub']
    host = Client([entry['command'], *entry['args']], env=user.env)
    try:
        assert [outcome(host.call('create_issue', title='a')) for _ in range(2)] == ['created', 'possible-repeat']
        assert outcome(host.call('merge', {'io.counterfoil/wait': 0.1}, number=1)) == 'awaiting_approval'
    finally:
        host.close()
    assert user.methods('hub').count('tools/call') == 1


def test_nothing_starts_without_consent_and_no_secret_is_shown(user):
    entry = user.server('hub')
    user.add(hub={**entry, 'args': [*entry['args'], '--token', TOKEN], 'env': {'API_KEY': TOKEN}})
    for answer, status in ('', 1), ('n\n', 1), ('y\n', 0):
        assert not user.file.exists() and not user.methods('hub')
        ran = user.run('mcp', 'init', '--protect', 'hub/write', input=answer, status=status)
        assert str(SERVER) in ran.stdout and 'API_KEY=' in ran.stdout and TOKEN not in ran.stdout + ran.stderr
    text = user.file.read_text()
    assert TOKEN not in text and 'tokens' not in user.written()
    assert 'already exists' in user.init('--protect', 'hub/typed', status=2).stderr
    assert user.file.read_text() == text


def test_an_entry_starts_as_its_host_would_start_it(user):
    script = 'printf "%s|" "$PWD" "$A" "$PORT" "$@" >started; exec "$0" -IS "$SERVER" .'
    arguments = ['${GIVEN}', '${env:GIVEN}', '${UNSET:-x y}', '${GIVEN:-z}', 'Bearer ${A}', '$GIVEN', '']
    (user.project / 'sub').mkdir()
    host_file = user.add('.cursor/mcp.json', hub={
        'command': '${SH:-/bin/sh}', 'args': ['-c', script, sys.executable, *arguments], 'cwd': 'sub',
        'env': {'A': '${workspaceFolder}/a', 'PORT': 80, 'SERVER': str(SERVER)}})
    user.install(host_file)
    user.init('--protect', 'hub/write', '--output', user.file, host_file, cwd=user.home,
              env={**user.env, 'GIVEN': 'g'})
    assert (user.project / 'sub/started').read_text().split('|') == [
        f'{user.project}/sub', f'{user.project}/a', '80', 'g', 'g', 'x y', 'g', 'Bearer ${A}', '$GIVEN', '', '']
    kept = {each.name for each in (user.home / '.local/state/counterfoil').iterdir()}
    assert kept == {'hosts', 'installed', 'trusted'}  # no wrapper ran


def test_servers_without_tools_are_named_and_listed(user, clock):
    hanging = {'command': '/bin/sh', 'args': ['-c', 'echo $$ >pid; while :; do echo; sleep 0.05; done']}
    failing = {'command': '/bin/sh', 'args': ['-c', r'printf "bad $KEY\n\033[2Jno database\n" >&2'],
               'env': {'KEY': TOKEN}}
    user.add(hangs=hanging, fails=failing, asks={'command': 'x', 'args': ['${input:key}']},
             unset={'command': 'x', 'env': {'A': '${NOT_SET_HERE}'}}, off={**user.server('off'), 'disabled': True},
             far={'type': 'http', 'url': 'http://127.0.0.1:9/mcp'}, hub=user.server('hub'))
    with subprocess.Popen([BINARY.resolve(), 'mcp', 'init', '--yes', '--protect', '*/write'], cwd=user.project,
                          text=True, env={**user.env, **clock.env},
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as init:
        pid = int(eventually(lambda: (user.project / 'pid').exists() and (user.project / 'pid').read_text()))
        eventually(lambda: user.methods('hub').count('tools/list') == 2)
        eventually(lambda: clock.advance(5) or init.poll() is not None, 120)  # a static program's clock is real
        output = init.stdout.read()
    assert init.returncode == 0 and not is_alive(pid) and not user.methods('off'), output
    assert list(user.written()['mcp_servers']) == ['hangs', 'fails', 'asks', 'unset', False, 'far', 'hub']
    assert list(user.actions()) == ['hub/write']
    for expected in ('hangs: the server did not list its tools in time', 'fails: the server exited',
                     r'\x1b[2Jno database', 'asks: skipped (only its host can expand ${input:key}',
                     '${NOT_SET_HERE} has no value', 'far: not protected, because it is remote',
                     'hangs: not protected'):
        assert expected in output
    assert TOKEN not in output


@pytest.mark.every_case
@pytest.mark.parametrize('rules, status, error', [
    (['hub/archiveTask'], 1, 'the nearest is hub/archive_task'),
    (['hbu/pay'], 1, 'the nearest is hub/pay'),
    (['hub/archiv_*'], 1, 'the nearest is hub/archive_task'),
    (['gone/pay'], 1, 'those of gone could not be listed'),
    (['hub/pay by invioce'], 1, 'no field `invioce`; choose from: invoice, memo, payee'),
    (['hub/pay by /payee/name'], 1, 'no field `/payee/name`; choose from: id'),
    (['hub/p* by invoice', 'hub/*y for 1h'], 1, 'give hub/pay different keys'),
    (['pay'], 2, 'SERVER/TOOL'),
    (['hub/pay by invoice hold 1m'], 2, '`hold` needs `per content`'),
    (['hub/pay for 1m hold 2m'], 2, 'is longer than')])
def test_a_wrong_rule_writes_no_file(user, rules, status, error):
    user.add(hub=user.server('hub', PAY, 'archive_task'), gone={'command': '/no/such/server'})
    assert error in user.init(*(word for rule in rules for word in ('--protect', rule)), status=status).stderr
    assert not user.file.exists() and bool(user.methods('hub')) == (status == 1)


def test_rules_take_keys_and_a_name_outranks_a_pattern(user):
    user.add(hub=user.server('hub', PAY, {**PAY, 'name': 'pay_later'}))
    ran = user.init('--protect', 'hub/pay* by invoice,/payee/id', '--approve', 'hub/pay',
                    '--protect', 'hub/pay_later by memo for 1h', '--protect', 'hub/write for 10m hold 0s',
                    '--protect', 'hub/typed for 30s', '--protect', 'hub/look')
    assert {tool: action['unique'] for tool, action in user.actions().items()} == {
        'hub/pay': {'by': ['invoice', '/payee/id'], 'for': '30d'}, 'hub/pay_later': {'by': ['memo'], 'for': '1h'},
        'hub/write': {'per': 'content', 'for': '10m', 'hold': '0s'},
        'hub/typed': {'per': 'content', 'for': '30s', 'hold': '30s'}, 'hub/look': DEFAULT}
    assert [tool for tool, action in user.actions().items() if 'approval' in action] == ['hub/pay']
    assert re.findall(r'warning: (.*?)[;,]', ran.stderr) == [
        'the schema of hub/pay_later does not require the field `memo`', 'hub/look says that it only reads']


def test_entries_with_one_name_share_rules(user):
    user.add(hub=user.server('one', 'create_a'), same=user.server('same'))
    user.add('.cursor/mcp.json', hub=user.server('two', 'create_b'), same=user.server('same'))
    ran = user.init('--protect', 'hub/create_*')
    assert list(user.actions()) == ['hub/create_a', 'hub/create_b'] and ran.stdout.count('another command') == 1
    assert user.methods('same').count('initialize') == 1


def test_a_terminal_is_asked_which_tools(user):
    user.add(hub=user.server('hub'))
    ran = user.answer(['1 9', '2-3', '3, 4'], '--yes')
    assert 'from 1 to 4' in ran.stderr and 'hub/look' not in ran.stdout
    assert {tool: 'approval' in action for tool, action in user.actions().items()} == {
        'hub/typed': False, 'hub/search_mail': True, 'hub/job': True}


@pytest.mark.every_case
@pytest.mark.parametrize('installs', ['y', 'n'])
def test_alone_in_a_terminal_it_offers_to_install(user, installs):
    """After a tool's error, the repeated call is refused once."""
    host_file = user.add(hub=user.server('hub'))
    before = host_file.read_text()
    ran = user.answer(['y', '1 2', '2', installs])
    assert [action['unique']['hold'] for action in user.actions().values()] == ['0s', '1m']
    assert "After a tool's error, a retry is refused once or during its hold, and then sent.\n" in ran.stdout
    if installs == 'n':
        assert host_file.read_text() == before
        user.run(*ran.stdout.splitlines()[-1].split()[1:], '--yes')
    entry = json.loads(host_file.read_text())['mcpServers']['hub']
    host = Client([entry['command'], *entry['args']], env=user.env)
    try:
        error = {'result': {'isError': True, 'content': [{'type': 'text', 'text': 'not_in_channel'}]}}
        assert [outcome(host.call(reply=error)) for _ in range(3)] == ['unknown', 'possible-repeat', 'unknown']
    finally:
        host.close()
    assert user.methods('hub').count('tools/call') == 2


def test_hold_applies_only_to_plain_protect_rules(user):
    user.add(hub=user.server('hub', PAY, 'a_plain', 'a_approved', 'own', 'short', 'merge'))
    rules = ('--protect', 'hub/a_*', '--approve', 'hub/a_approved', '--approve', 'hub/merge', '--protect',
             'hub/own hold 5s', '--protect', 'hub/pay by invoice', '--protect', 'hub/short for 30s')
    for hold, short in ('0s', '0s'), ('2m', '30s'):
        user.file.unlink(missing_ok=True)
        assert '--hold' not in user.init('--hold', hold, *rules).stdout
        assert {tool: action['unique'].get('hold') for tool, action in user.actions().items()} == {
            'hub/pay': None, 'hub/a_plain': hold, 'hub/a_approved': '1m', 'hub/own': '5s', 'hub/short': short,
            'hub/merge': '1m'}
    assert 'such as 0s' in user.init('--hold', 'never', *rules, status=2).stderr


def test_the_comment_on_a_hold_says_that_a_retry_is_refused_once(user):
    user.add(hub=user.server('hub'))
    user.init('--protect', 'hub/write')
    assert 'a retry after this wait is refused once, then sent' in user.file.read_text()


def test_a_tool_without_a_hold_takes_three_lines(user):
    user.add(hub=user.server('hub'))
    user.init('--hold', '0s', '--protect', 'hub/write', '--protect', 'hub/typed hold 0s')
    assert len(user.file.read_text().partition('\nactions:\n')[2].splitlines()) == 2 * 3


def test_an_idempotent_tool_is_not_suggested_and_its_rule_gets_a_warning(user):
    user.add(hub=user.server('hub', {'name': 'set_title', 'annotations': {'idempotentHint': True}}))
    offer = user.init(status=1).stdout
    assert '--protect hub/set_title' not in offer and 'counterfoil mcp init --hold 0s --yes' in offer
    assert 'warning: hub/set_title says that it is idempotent' in user.init('--approve', 'hub/set_*').stderr


def test_names_stay_text_in_the_pasted_command_and_the_file(user):
    names = ["a'; touch x; '", '$(touch x)', '${HOME}', 'b\u2028  evil: {}', '\x9b2J', 'pay by name', 'c[1]', 'é: #',
             'pay', 'Write.', '-d', 'e\\f', '{id}', 'g/h']
    tools = [{'name': name, 'description': '\x1b]0;x\x07\u202e`touch x`'} for name in names]
    user.add(**{'My Server/1': user.server('hub', *tools, 'any*', '\x1b[2J\n')})
    ran = user.init(status=1)
    assert not user.file.exists() and 'no action can name the tool "any*"' in ran.stderr
    (user.project / 'counterfoil').symlink_to(BINARY.resolve())
    pasted = ran.stdout[ran.stdout.index('  counterfoil mcp init'):]
    output = shell(f'export HOME=\'{user.home}\'; unset {" ".join(OVERRIDES)}\n{pasted}', user.project)
    assert not re.search('[\x00-\x09\x0b-\x1f\x9b\u2028\u202e]', ran.stdout + output)
    assert not (user.project / 'x').exists()
    [server] = user.written()['mcp_servers']
    assert list(user.actions())[3:] == [f'{server}/{name}'.replace('${', '$${') for name in names]
    user.run('mcp', 'install', '--yes', '--config', user.file)
    assert f'"--name", "{server}"' in (user.project / '.mcp.json').read_text()


def printed_lines(ran):
    return re.search(r'under `actions` in .*\n\n((?:  .*\n)+)', ran.stdout)[1]


def printed_actions(ran):
    return yaml.safe_load(printed_lines(ran))


def test_an_entry_with_another_file_gets_the_actions_to_add(user):
    entry = user.server('hub', 'merge')
    user.add(hub=entry)
    user.init('--protect', 'hub/write')
    user.add(mail={'command': 'counterfoil', 'args': [
        'mcp', '--config', str(user.file), '--name=hub', '--wrap', '--', entry['command'], *entry['args']]})
    ran = user.init('--approve', 'hub/merge', '--output', 'other.yaml')
    assert f'already uses {user.file}' in ran.stdout and 'max_wait: 5s' in ran.stdout
    assert 'mcp install --config' not in ran.stdout
    assert printed_actions(ran) == yaml.safe_load((user.project / 'other.yaml').read_text())['actions']


def test_a_second_project_keeps_the_rules_of_the_users_servers(user):
    shared = write(user.home / '.claude.json', json.dumps({'mcpServers': {'ops': user.server('ops')}}))
    user.init('--approve', 'ops/write', '--output', user.home / 'first.yaml')
    user.run('mcp', 'install', '--yes', '--config', user.home / 'first.yaml')
    before, own = shared.read_text(), user.add(hub=user.server('hub'))
    user.run(*user.init('--protect', 'hub/write').stdout.splitlines()[-1].split()[1:])
    assert shared.read_text() == before and str(user.file) in own.read_text()


def test_a_second_run_prints_what_to_add_to_the_installed_file(user):
    user.add(hub=user.server('hub', 'merge'))
    user.init('--protect', 'hub/write')
    user.run('mcp', 'install', '--yes', '--config', user.file)
    text = user.file.read_text()
    assert '# In place of its action hub.write:' in user.init('--protect', 'hub/write for 1h', status=1).stdout
    ran = user.init('--protect', 'hub/merge', status=1)
    assert 'was not changed' in ran.stderr and user.file.read_text() == text
    user.file.write_text(text + printed_lines(ran))
    user.run('config', 'check', user.file)
    assert list(user.actions()) == ['hub/write', 'hub/merge']


def test_a_variable_that_the_host_asks_for_can_be_given(user):
    user.add('.vscode/mcp.json', hub={**user.server('hub'), 'env': {'HUB_TOKEN': '${input:token}'}})
    assert 'with a value in HUB_TOKEN' in user.init('--protect', 'hub/write', status=1).stdout
    user.init('--protect', 'hub/write', env={**user.env, 'HUB_TOKEN': 'any'})
    assert list(user.actions()) == ['hub/write']
