"""mcp init and mcp install on entries with a url. A script stands for npx; the interop tests run mcp-remote."""
import json
import os
import pty
import subprocess
import sys
import tomllib

import pytest

from harness.gate import BINARY
from harness.mcp import SERVER, Client, outcome
from harness.waiting import eventually

from .test_init import TOKEN
from .test_install import SAMPLES, write

URL = 'http://127.0.0.1:9/mcp'
LINK = 'http://127.0.0.1:9/authorize?client_id=4f1c&code_challenge=' + 'Zx9' * 900
NODE = '#!/bin/sh\necho v22.0.0\n'
NPX = f'''#!{sys.executable}
import json, os, pathlib, re, sys, time
home = pathlib.Path(os.environ['HOME'])
headers = [re.sub(r'\\$\\{{(\\w+)}}', lambda name: os.environ[name[1]], value)
           for option, value in zip(sys.argv, sys.argv[1:]) if option == '--header']
print(json.dumps({{'arguments': sys.argv[1:], 'headers': headers}}), file=(home / 'bridges').open('a'), flush=True)
if (home / 'log').exists():
    print((home / 'log').read_text(), file=sys.stderr, flush=True)
    if 'Fatal' in (home / 'log').read_text():
        sys.exit(1)
    for _ in range(6000):
        if (home / 'signed in').exists():
            break
        time.sleep(0.01)
os.execv(sys.executable, [sys.executable, '-IS', {str(SERVER)!r}, str(home / 'far')])
'''


@pytest.fixture
def user(user):
    write(user.home / 'bin/npx', NPX).chmod(0o755)
    write(user.home / 'bin/node', NODE).chmod(0o755)
    (user.home / 'far').mkdir()
    user.env['PATH'] = f'{user.home}/bin:{user.env["PATH"]}'
    return user


def bridges(user):
    file = user.home / 'bridges'
    return [json.loads(line) for line in file.open()] if file.exists() else []


def declare(user, *servers, rules={'unique': {'per': 'content'}}, **more):
    write(user.file, json.dumps({
        'version': 2, 'mcp_servers': dict.fromkeys(servers, {}),
        'actions': {name: {'tool': f'{name}/write', **rules} for name in servers}, **more}))
    return '--config', user.file


def call(user, entry, **env):
    client = Client([entry['command'], *entry['args']], env={**user.env, **entry.get('env', {}), **env})
    try:
        return client.call(id=7)
    finally:
        client.close()


def test_a_remote_server_is_reached_only_if_a_rule_names_it(user):
    user.add(hub=user.server('hub'), far={'url': URL, 'headers': {'X-Key': 'k ${KEY}'}}, both={'url': URL})
    user.add('.cursor/mcp.json', both=user.server('both'))
    ran = user.init('--protect', '*/write', '--protect', 'f*/typed', status=1, env={**user.env, 'KEY': TOKEN})
    assert "'f*/typed' matches no tool" in ran.stderr and not bridges(user)
    ran = user.run('mcp', 'init', '--protect', 'far/write', status=1, env={**user.env, 'KEY': TOKEN})
    assert 'runs the package mcp-remote@0.18.3 and needs Node.js' in ran.stdout and not bridges(user)
    ran = user.init('--protect', 'far/write', env={**user.env, 'KEY': TOKEN})
    [bridge] = bridges(user)
    assert bridge['arguments'][:3] == ['-y', 'mcp-remote@0.18.3', URL] and bridge['headers'] == [f'X-Key:k {TOKEN}']
    assert TOKEN not in ran.stdout + ran.stderr + user.file.read_text() + str(bridge['arguments'])


def test_a_terminal_picks_remote_servers_and_only_those_are_converted(user):
    """The entry that was not picked has an action all the same, through a local entry of its name."""
    file = user.add(both={'url': URL}, far={'type': 'http', 'url': URL})
    user.add('.cursor/mcp.json', both=user.server('both'))
    before = file.read_text()
    user.answer(['2', 'y', '1 4', '', 'y'])
    entries = json.loads(file.read_text())['mcpServers']
    assert list(user.actions()) == ['both/write', 'far/write'] and entries['both'] == {'url': URL}
    assert outcome(call(user, entries['far'])) == 'created' and user.methods('far').count('tools/call') == 1
    assert 'far: restored' in user.run('mcp', 'uninstall', '--yes').stdout and file.read_text() == before


def test_a_disabled_copy_does_not_keep_a_reached_entry_from_being_converted(user):
    file = user.add(far={'url': URL})
    user.add('.cursor/mcp.json', far={'url': URL, 'disabled': True})
    user.answer(['1', 'y', '1', '', 'y'])
    assert len(bridges(user)) == 1 and 'mcp-remote' in file.read_text()


@pytest.mark.every_case
@pytest.mark.parametrize('signs_in', [True, False])
def test_a_sign_in_shows_its_link_at_once_and_gets_five_minutes(user, clock, signs_in):
    user.add(far={'url': URL})
    write(user.home / 'log', f'[1] \nPlease authorize this client by visiting:\n{LINK}\n')
    said, (keyboard, terminal) = user.home / 'said', pty.openpty()
    with said.open('w') as output, subprocess.Popen(
            [BINARY.resolve(), 'mcp', 'init', '--yes', '--protect', 'far/write'], cwd=user.project,
            env={**user.env, **clock.env}, stdin=terminal, stdout=output, stderr=output) as init:
        eventually(lambda: f'\n{LINK}\n' in said.read_text())
        clock.advance(240 if signs_in else 301)
        if signs_in:
            write(user.home / 'signed in', '')
        assert init.wait(60) == (0 if signs_in else 1)
    os.close(keyboard)
    os.close(terminal)
    assert user.file.exists() == signs_in and ('did not finish within 5 minutes' in said.read_text()) != signs_in


@pytest.mark.every_case
@pytest.mark.parametrize('log, error', [
    (f'Please authorize this client by visiting:\n{LINK}\n', 'it needs a sign-in; run this command in a terminal'),
    ('[1] Fatal error: HTTP 403: client not allowed\n' + '  at x\n' * 2000, 'the server refused mcp-remote'),
    (f'[1] Fatal error: HTTP 401: {TOKEN} is wrong', 'the server refused mcp-remote'),
    ('[1] Fatal error: TypeError: fetch failed', 'could not connect'),
    (None, 'needs Node.js, but npx was not found')], ids=range(5))
def test_a_server_that_is_not_reached_changes_nothing(user, log, error):
    file = user.add(far={'url': URL, 'headers': {'Authorization': f'Bearer {TOKEN}'}})
    before = file.read_text()
    write(user.home / 'log', log or '')
    ran = user.init('--protect', 'far/write', status=1, env={**user.env, **({} if log else {'PATH': '/nowhere'})})
    assert error in ran.stderr and TOKEN not in ran.stderr + ran.stdout and len(ran.stderr.splitlines()) <= 4
    assert not user.file.exists() and file.read_text() == before


@pytest.mark.every_case
@pytest.mark.parametrize('sample, servers', [('remote.jsonc', ['shop', 'both', 'empty', 'old']),
                                             ('remote.toml', ['shop', 'inline', 'dotted'])])
@pytest.mark.parametrize('line_end', [b'\n', b'\r\n'])
def test_uninstall_restores_every_byte_of_a_converted_entry(user, sample, servers, line_end):
    original = (SAMPLES / sample).read_bytes().replace(b'\n', line_end)
    file, config = write(user.home / sample, original), declare(user, *servers)
    said = user.run('mcp', 'install', *config, file).stdout
    assert f'{len(servers)} of {len(servers)} servers protected' in said and 'hunter2' not in said
    installed = file.read_bytes()
    assert installed.count(b'hunter2') == original.count(b'hunter2') and b'counterfoil_confirm' not in installed
    assert 'Nothing was changed' in user.run('mcp', 'install', *config, file).stdout
    assert 'mcp-remote' not in user.run('mcp', 'uninstall', file).stdout and file.read_bytes() == original


def test_a_converted_entry_keeps_its_settings_and_has_its_secrets_in_env(user):
    kept = {'timeout': 9000, 'includeTools': ['write'], 'excludeTools': ['job']}
    headers = {'Authorization': f'Bearer {TOKEN}', 'X-Team': '${TEAM:-blue}'}
    file = user.add(far={'type': 'http', 'url': URL, 'headers': headers, **kept}, other={'url': URL})
    said = user.run('mcp', 'install', *declare(user, 'far'), file).stdout
    far, other = json.loads(file.read_text())['mcpServers'].values()
    assert far.keys() == {'type', 'command', 'args', 'env', *kept} and far.items() >= kept.items()
    assert far['type'] == 'stdio' and list(far['env'].values()) == list(headers.values())
    assert TOKEN not in str(far['args']) + said and '$' not in str(far['args']) + said
    assert other == {'url': URL} and 'other: unchanged (it is remote, and no action names it)' in said


@pytest.mark.every_case
@pytest.mark.parametrize('node, converts', [('exit 127', False), ('echo v26.0.0', True)])
def test_an_entry_is_converted_only_if_node_js_can_run_it(user, node, converts):
    write(user.home / 'bin/node', f'#!/bin/sh\n{node}\n')
    file = user.add(far={'url': URL})
    said = user.run('mcp', 'install', *declare(user, 'far'), file).stdout
    assert ('command' in file.read_text()) == converts != ('install Node.js to convert it' in said)


@pytest.mark.every_case
@pytest.mark.parametrize('key, retry', [('os.environ["COUNTERFOIL_BRIDGE_KEY"]', 'not_sent'), ('""', 'unknown'),
                                        ('"0" * 32', 'unknown')])
def test_only_the_key_of_the_hook_shows_that_a_call_never_ran(user, key, retry):
    write(user.home / 'bin/npx', f'''#!{sys.executable}
import json, os, sys
for request in map(json.loads, sys.stdin):
    print(json.dumps({{'jsonrpc': '2.0', 'id': request['id'], 'error': {{'code': -32001, 'message': 'No'}},
                      'io.counterfoil/refusal': {{'key': {key}, 'status': 429}}}}), flush=True)
''')
    file = user.add(far={'url': URL})
    user.run('mcp', 'install', *declare(user, 'far', rules={'unique': {'by': ['id']}}), file)
    entry = json.loads(file.read_text())['mcpServers']['far']
    client = Client([entry['command'], *entry['args']], env=user.env)
    try:
        client.receive(client.begin(id=7))
        assert outcome(client.call(id=7)) == retry
    finally:
        client.close()


def test_codex_sends_the_headers_from_its_variables(user):
    file = write(user.home / 'config.toml', (SAMPLES / 'remote.toml').read_text())
    user.run('mcp', 'install', *declare(user, 'shop'), file)
    entry = tomllib.loads(file.read_text())['mcp_servers']['shop']
    assert entry.keys() == {'command', 'args', 'env', 'env_vars', 'tool_timeout_sec', 'enabled_tools'}
    assert entry['env_vars'] == ['TOKEN', 'TEAM']
    call(user, entry, TOKEN=TOKEN)  # as in Codex, a header whose variable is unset is left out
    assert bridges(user)[0]['headers'] == ['X-Shop:hunter2', 'X-Region:eu', f'Authorization:Bearer {TOKEN}']


@pytest.mark.every_case
@pytest.mark.parametrize('same_user', [False, True])
def test_another_value_of_any_header_is_another_caller(user, same_user):
    """Only a credential can be renewed."""
    file = user.add(far={'url': URL, 'headers': {'X-Shop': 'test', 'Authorization': 'one'}})
    config = declare(user, 'far', rules={'unique': {'by': ['id']}}, mcp_servers={'far': {'same_user': same_user}})
    user.run('mcp', 'install', *config, file)
    entry = json.loads(file.read_text())['mcpServers']['far']
    assert [outcome(call(user, entry, **env)) for env in (
        {}, {}, {'MCP_FAR_X_SHOP': 'live'}, {'MCP_FAR_AUTHORIZATION': 'two'})] == [
        'created', 'replayed', 'other-caller', 'replayed' if same_user else 'other-caller']
    assert user.methods('far').count('tools/call') == 1


@pytest.mark.parametrize('env', [{}, {'env': {'OWN': 'x'}}])
def test_uninstall_keeps_later_edits_and_makes_no_variable_a_header(user, env):
    file = user.add(far={'type': 'sse', 'url': URL, 'headers': {'X-Key': 'old', 'X-Shop': 'a'}, **env})
    user.run('mcp', 'install', *declare(user, 'far'), file)
    edited = json.loads(file.read_text())
    edited['mcpServers']['far']['env'] |= {'MCP_FAR_X_KEY': 'new', 'BROWSER': 'firefox'}
    write(file, json.dumps(edited, sort_keys=True, indent=2))
    user.run('mcp', 'uninstall', file)
    assert json.loads(file.read_text())['mcpServers']['far'] == {
        'type': 'sse', 'url': URL, 'headers': {'X-Key': 'new', 'X-Shop': 'a'},
        **({'env': {'OWN': 'x', 'BROWSER': 'firefox'}} if env else {})}


def test_marks_that_no_longer_fit_leave_the_file_alone(user):
    file = user.add(far={'url': URL})
    user.run('mcp', 'install', *declare(user, 'far'), file)
    edited = write(file, file.read_text().replace('command=url', r'command=u\"rl')).read_text()
    assert 'restore that entry by hand' in user.run('mcp', 'uninstall', file, status=1).stderr
    assert file.read_text() == edited


@pytest.mark.every_case
@pytest.mark.parametrize('entry, reason', [
    ({'oauth': {'clientId': TOKEN}}, 'OAuth client settings'),
    ({'auth': {'CLIENT_SECRET': TOKEN}}, 'OAuth client settings'),
    ({'headersHelper': 'print-headers'}, 'header helper'),
    ({'type': 'ws'}, 'neither http nor sse'),
    ({'url': f'http://127.0.0.1:9/{TOKEN}/mcp'}, 'may hold a secret'),
    ({'url': f'http://ann:{TOKEN}@127.0.0.1:9/mcp'}, 'may hold a secret'),
    ({'url': f'{URL}?key=${{KEY:-{TOKEN}}}'}, 'may hold a secret'),
    ({'headers': {'X-Key': TOKEN, 'X_Key': 'b'}}, 'by hand'),
    ({'headers': [f'X-Key: {TOKEN}']}, 'by hand')])
def test_an_entry_that_cannot_be_converted_is_skipped_with_the_reason(user, entry, reason):
    file = user.add(far={'url': URL, **entry})
    before = file.read_text()
    for ran in user.init('--protect', 'far/write', status=1), user.run('mcp', 'install', *declare(user, 'far'), file):
        assert reason in ran.stdout and TOKEN not in ran.stdout + ran.stderr
    assert file.read_text() == before and not bridges(user) and '0 of 1 servers protected' in ran.stdout


def test_a_file_that_git_tracks_is_converted_only_if_it_is_named(user):
    file, untracked = user.add(far={'url': URL}), user.add('.cursor/mcp.json', far={'url': URL})
    for arguments in ['init', '-q'], ['add', '.mcp.json']:
        subprocess.run(['git', *arguments], cwd=user.project, env=user.env, check=True)
    assert 'warning: git tracks its file' in user.answer(['1', 'y', '1', '', 'y']).stdout
    assert 'git tracks its file' in user.run('mcp', 'install', '--yes', '--config', user.file).stdout
    assert 'mcp-remote' not in file.read_text() and 'mcp-remote' in untracked.read_text()
    user.run('mcp', 'install', '--config', user.file, file)
    assert 'mcp-remote' in file.read_text()


def test_a_server_with_an_upstream_is_protected_only_under_run(user):
    file = user.add(far={'url': URL})
    config = declare(user, 'far', upstreams={'far': {'url': URL}}, mcp_servers={'far': {'upstream': 'far'}})
    said = user.run('mcp', 'install', *config, file).stdout
    assert 'protected only under counterfoil run' in said and 'declare' not in said and '0 of 1' in said
    assert 'mcp-remote' not in file.read_text() + said
