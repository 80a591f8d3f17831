"""mcp init and mcp install follow each host's own rules for its files. No host is started."""
import json
import sys
import tomllib

import pytest

from harness.gate import BINARY
from harness.mcp import SERVER, Client, operation, outcome
from harness.waiting import eventually

from .test_install import write

VS_CODE = '.config/Code/User/mcp.json'
REPORT = 'printf "%s|" "$PWD" "$A" "$B" "$PATH" "$@" >"$HOME/started"; exec "$0" -IS ' + f'{SERVER} "$HOME"'


def as_toml(**entries):
    return ''.join(f'[mcp_servers.{name}]\n' + ''.join(f'{key} = {json.dumps(value)}\n' for key, value in entry.items())
                   for name, entry in entries.items())


@pytest.mark.every_case
@pytest.mark.parametrize('file, switch, content', [
    ('my project/.mcp.json', 'my project/.claude/settings.local.json', {'disabledMcpjsonServers': ['off']}),
    ('my project/.mcp.json', '.claude/settings.json', {'disabledMcpjsonServers': ['off']}),
    ('my project/.mcp.json', '.claude.json', {'projects': {'PROJECT': {'disabledMcpjsonServers': ['off']}}}),
    ('my project/.mcp.json', '.claude.json', {'projects': {'PROJECT': {'disabledMcpServers': ['off']}}}),
    ('.claude.json', '.claude.json', {'projects': {'PROJECT': {'disabledMcpServers': ['off']},
                                                   '/other': {'disabledMcpServers': ['hub']}}}),
    ('.gemini/settings.json', '.gemini/settings.json', {'mcp': {'excluded': ['off']}}),
    ('.gemini/settings.json', 'my project/.gemini/settings.json', {'mcp': {'allowed': ['hub']}}),
    ('my project/.gemini/settings.json', '.gemini/mcp-server-enablement.json', {'off': {'enabled': False}}),
    ('.codex/config.toml', 'my project/.codex/config.toml', {'enabled': False})])
def test_a_server_that_the_user_turned_off_does_not_start(user, file, switch, content):
    entries = {'hub': user.server('hub'), 'off': user.server('off')}
    content = json.loads(json.dumps(content).replace('PROJECT', str(user.project)))
    if file.endswith('.toml'):
        write(user.home / switch, as_toml(off=content))
        write(user.home / file, as_toml(**entries))
    else:
        write(user.home / switch, json.dumps(content))
        write(user.home / file, json.dumps({'mcpServers': entries, **(content if file == switch else {})}))
    assert 'off: skipped (it is disabled)' in user.init('--protect', '*/write').stdout
    assert list(user.actions()) == ['hub/write'] and not user.methods('off')


@pytest.mark.every_case
@pytest.mark.parametrize('file, expected', [
    ('my project/.mcp.json', ['PROJECT', '$GIVEN', '$UNSET', '/extra', '~/x', 'a$GIVEN.b', '$1']),
    ('.gemini/settings.json', ['PROJECT', 'g', '', '/extra', '~/x', 'ag.b', '$1']),
    (VS_CODE, ['HOME', '$GIVEN', '$UNSET', '/usr/bin:/extra', 'HOME/x', 'a$GIVEN.b', '$1']),
    ('my project/.vscode/mcp.json', ['PROJECT', '$GIVEN', '$UNSET', '/usr/bin:/extra', 'HOME/x', 'a$GIVEN.b', '$1'])])
def test_each_host_expands_an_entry_in_its_own_way(user, file, expected):
    script = write(user.home / 'report.sh', REPORT.replace('"$0"', sys.executable))
    write(user.home / file, json.dumps({'servers' if 'ode' in file else 'mcpServers': {'hub': {
        'command': '/bin/sh', 'args': [str(script), '~/x', 'a$GIVEN.b', '$1'],
        'env': {'A': '$GIVEN', 'B': '$UNSET', 'PATH': '/extra'}}}}))
    user.init('--protect', 'hub/write', env={**user.env, 'GIVEN': 'g', 'PATH': '/usr/bin'})
    started = (user.home / 'started').read_text().replace(str(user.project), 'PROJECT').replace(str(user.home), 'HOME')
    assert started.split('|')[:-1] == expected


def test_predefined_variables_and_codex_without_any(user):
    words = ['${userHome}${pathSeparator}a', '${workspaceFolderBasename}${/}']
    entry = {'command': '/bin/sh', 'args': ['-c', REPORT, sys.executable, *words]}
    code = write(user.project / '.vscode/mcp.json', json.dumps({'servers': {'hub': {**entry, 'cwd': '~'}}}))
    codex = write(user.home / '.codex/config.toml', as_toml(hub=entry))
    for file, expected in ((code, [str(user.home), f'{user.home}/a', 'my project/']),
                           (codex, [str(user.project), *words])):
        user.file.unlink(missing_ok=True)
        user.init('--protect', 'hub/write', file)
        directory, _, _, _, *arguments, _ = (user.home / 'started').read_text().split('|')
        assert [directory, *arguments] == expected


@pytest.mark.every_case
@pytest.mark.parametrize('name, text', [
    ('crush.json', '{"mcp": {"s": {"type": "stdio", "command": "server"}}}'),
    ('settings.json', '{"amp.mcpServers": {"s": {"command": "server"}}}'),
    ('.mcp.json', '{"github": {"type": "http", "url": "http://127.0.0.1:1/mcp"}}'),
    ('.cursor/mcp.json', '{"s": {"command": "server"}}'),
    ('config.yaml', 'extensions:\n  s:\n    cmd: server\n')])
def test_an_unknown_format_is_called_unknown(user, name, text):
    file = write(user.project / name, text)
    for ran in user.init(file, status=1), user.install(file, status=1):
        said = ran.stdout + ran.stderr
        assert 'unknown format' in said and 'by hand' in said and 'no MCP servers' not in said and 'invalid' not in said
    assert file.read_text() == text


def test_found_files_without_a_list_of_servers(user):
    """Only the plugin's file has servers, and it does not fail a command that did not name it."""
    write(user.project / '.mcp.json', '{"github": {"type": "http", "url": "http://127.0.0.1:1/mcp"}}')
    write(user.project / '.vscode/mcp.json', '{"inputs": []}')
    write(user.project / '.gemini/settings.json', '{"ui": {"theme": "dark"}}')
    said = user.install('--yes').stdout
    assert (said.count('unknown format'), said.count('no MCP servers')) == (1, 2)


@pytest.mark.every_case
@pytest.mark.parametrize('project', ['my project', 'another'])
@pytest.mark.parametrize('override', [{'args': ['b']}, {'command': 'y'}])
def test_install_leaves_entries_alone_that_codex_would_merge(user, project, override):
    text = as_toml(s={'command': 'x', 'args': ['a']}, t={'command': 'x'}) + f'[projects."{user.home}/another"]\n'
    users = write(user.home / '.codex/config.toml', text)
    projects = write(user.home / project / '.codex/config.toml', as_toml(s=override))
    said = user.install('--yes').stdout
    assert f's: unchanged (Codex merges it with the entry in {projects}; give' in said and 't: wrapped' in said
    assert projects.read_text() == as_toml(s=override)
    assert tomllib.loads(users.read_text())['mcp_servers']['s'] == {'command': 'x', 'args': ['a']}

    write(projects, as_toml(s={'command': 'x', 'args': ['a'], **override}))
    assert 'merges' not in user.install('--yes').stdout and users.read_text().count('--wrap') == 2


def test_a_codex_entry_with_only_a_timeout_is_no_server(user):
    write(user.home / '.codex/config.toml', as_toml(s={'command': 'x'}))
    write(user.project / '.codex/config.toml', as_toml(s={'tool_timeout_sec': 90}))
    assert '1 of 1 servers protected' in user.install('--yes').stdout


@pytest.mark.every_case
@pytest.mark.parametrize('place', ['args', 'env'])
def test_projects_that_start_in_one_directory_share_no_result_or_approval(user, place):
    """Cursor starts a user's server in the home directory, and names the project in its entry."""
    entry = {'command': '/bin/sh', 'args': ['-c', f'exec {sys.executable} -IS {SERVER} "$0$REPOSITORY"']}
    entry['args'].append('${workspaceFolder}' if place == 'args' else '')
    entry['env'] = {'REPOSITORY': '${workspaceFolder}' if place == 'env' else ''}
    file = write(user.home / '.cursor/mcp.json', json.dumps({'mcpServers': {'git': entry}}))
    user.init('--protect', 'git/write', '--approve', 'git/typed')
    user.run('mcp', 'install', '--config', user.file, file)

    def start(project):
        (user.home / project).mkdir(exist_ok=True)
        text = file.read_text().replace('${workspaceFolder}', str(user.home / project))
        entry = json.loads(text)['mcpServers']['git']
        return Client([entry['command'], *entry['args']], cwd=user.home, env={**user.env, **entry['env']})

    a, b = start('a'), start('b')
    try:
        assert [outcome(each.call()) for each in (a, b, a)] == ['created', 'created', 'possible-repeat']
        first, second = (operation(each.call('typed', {'io.counterfoil/wait': 0}))['id'] for each in (a, b))
        shown = json.loads(user.run('op', 'show', first, '--json').stdout)
        assert first != second
        user.run('approve', first, '--yes', '--fingerprint', shown['fingerprint'])
        eventually(lambda: user.methods('a').count('tools/call') == 2)
        assert user.methods('b').count('tools/call') == 1
    finally:
        a.close()
        b.close()


def test_an_entry_of_release_0_9_keeps_its_records_when_it_gains_its_project(user):
    """In a host that starts the server in that project."""
    bare = {**user.server('hub'), 'env': {'REPOSITORY': '${workspaceFolder}'}}
    file = user.add(hub=bare)
    user.init('--protect', 'hub/write for 1h')
    user.add(hub={**bare, 'command': str(BINARY.resolve()), 'args': [
        'mcp', '--name', 'hub', '--config', str(user.file), '--installed', '--wrap', '--', bare['command'],
        *bare['args']]})
    for expected in 'created', 'replayed':
        entry = json.loads(file.read_text().replace('${workspaceFolder}', str(user.project)))['mcpServers']['hub']
        client = Client([entry['command'], *entry['args']], cwd=user.project, env={**user.env, **entry['env']})
        assert outcome(client.call()) == expected and ('--project' in entry['args']) == (expected == 'replayed')
        client.close()
        user.run('mcp', 'install', file)
    user.run('mcp', 'uninstall', file)
    assert json.loads(file.read_text())['mcpServers']['hub'] == bare and user.methods('hub').count('tools/call') == 1
