"""The files of opencode, Zed, Antigravity, Windsurf, Cline and Roo Code, and files that were named. No host runs."""
import json
import pathlib
import sys
from collections.abc import Callable
from typing import Any

import pytest

from harness.mcp import Client, outcome

from .test_hosts import REPORT
from .test_install import SAMPLES, write
from .test_remote_entries import NODE, NPX, URL, bridges, declare
from .user import User

Entry = dict[str, Any]
pytestmark = pytest.mark.every_case
CLINE = 'User/globalStorage/saoudrizwan.claude-dev/settings/cline_mcp_settings.json'
ROO = 'User/globalStorage/rooveterinaryinc.roo-cline/settings/mcp_settings.json'
FILES = {
    'opencode': ['.config/opencode/opencode.json', '.config/opencode/opencode.jsonc', 'my project/opencode.json',
                 'my project/opencode.jsonc', 'my project/.opencode/opencode.json',
                 'my project/.opencode/opencode.jsonc'],
    'Zed': ['.config/zed/settings.json', 'my project/.zed/settings.json'],
    'Antigravity': ['.gemini/config/mcp_config.json', '.gemini/antigravity/mcp_config.json',
                    'my project/.agents/mcp_config.json'],
    'Windsurf': ['.codeium/windsurf/mcp_config.json', '.codeium/mcp_config.json', '.config/devin/mcp_config.json',
                 'my project/.devin/mcp_config.json'],
    'Cline': ['.cline/data/settings/cline_mcp_settings.json', f'.config/Code/{CLINE}', f'.vscode-server/data/{CLINE}'],
    'Roo Code': [f'.config/Cursor/{ROO}', f'.vscode-server/data/{ROO}', 'my project/.roo/mcp.json']}


def with_bridge(user: User) -> User:
    write(user.home / 'bin/npx', NPX).chmod(0o755)
    write(user.home / 'bin/node', NODE).chmod(0o755)
    (user.home / 'far').mkdir()
    user.env['PATH'] = f'{user.home}/bin:{user.env["PATH"]}'
    return user


@pytest.fixture
def user(user: User) -> User:
    return with_bridge(user)


def document(host: str, **entries: Entry) -> str:
    if host == 'opencode':
        return json.dumps({'mcp': {name: {
            'type': 'local', 'command': [entry.pop('command'), *entry.pop('args', [])],
            'environment': entry.pop('env', {}), **entry} for name, entry in json.loads(json.dumps(entries)).items()}})
    if host == 'Cline':
        return json.dumps({'mcpServers': {name: {'transport': {'type': 'stdio', **entry}}
                                          for name, entry in entries.items()}})
    return json.dumps({'context_servers' if host == 'Zed' else 'mcpServers': entries})


def start(user: User, file: pathlib.Path, name: str) -> Client:
    [entries] = json.loads(file.read_text()).values()
    entry = entries[name].get('transport', entries[name])
    words = entry['command'] if isinstance(entry['command'], list) else [entry['command'], *entry['args']]
    return Client(words, cwd=user.project, env={**user.env, **entry.get('env', entry.get('environment', {}))})


@pytest.mark.parametrize('host', FILES)
def test_each_file_is_found_protected_and_restored(user: User, host: str) -> None:
    text = document(host, hub=user.server('hub', 'pay_invoice'))
    files = [write(user.home / file, text) for file in FILES[host]]
    said = user.answer(['y', '', '', 'y']).stdout
    assert said.count(f'({host})\n') == len(files) and f'{len(files)} of {len(files)} servers protected' in said
    client = start(user, files[-1], 'hub')
    try:
        assert [outcome(client.call('pay_invoice')) for _ in range(2)] == ['created', 'possible-repeat']
    finally:
        client.close()
    assert user.methods('hub').count('tools/call') == 1
    user.run('mcp', 'uninstall', '--yes')
    assert {file.read_text() for file in files} == {text}


@pytest.mark.parametrize('sample, servers', [('opencode.jsonc', ['files', 'tall', 'shop', 'new', 'bare']),
                                             ('zed.jsonc', ['files', 'old', 'shop']),
                                             ('cline.json', ['files', 'shop', 'old', 'bare'])])
@pytest.mark.parametrize('respell', [bytes, lambda text: b'\xef\xbb\xbf' + text.replace(b'\n', b'\r\n').rstrip()],
                         ids=['plain', 'windows'])
def test_every_byte_is_restored(user: User, sample: str, servers: list[str], respell: Callable[[bytes], bytes]) -> None:
    original = respell((SAMPLES / sample).read_bytes())
    file, config = write(user.home / sample, original), declare(user, *servers)
    said = user.run('mcp', 'install', *config, file).stdout
    assert f'{len(servers)} of {len(servers)} servers protected' in said and 'hunter2' not in said
    assert file.read_bytes().count(b'--wrap') == len(servers)
    assert 'Nothing was changed' in user.run('mcp', 'install', *config, file).stdout
    user.run('mcp', 'uninstall', file)
    assert file.read_bytes() == original


def test_a_remote_entry_of_opencode_becomes_a_local_one(user: User) -> None:
    file = write(user.project / 'opencode.json', json.dumps({'mcp': {'far': {
        'type': 'remote', 'url': URL, 'headers': {'X-Key': 'k'}, 'enabled': True}}}))
    user.answer(['1', 'y', '', '', 'y'])
    entry = json.loads(file.read_text())['mcp']['far']
    assert entry.keys() == {'type', 'command', 'environment', 'enabled'} and entry['type'] == 'local'
    client = start(user, file, 'far')
    try:
        assert outcome(client.call()) == 'created'
    finally:
        client.close()
    assert [bridge['headers'] for bridge in bridges(user)] == [['X-Key:k']] * 2


@pytest.mark.parametrize('host, expected', [
    ('opencode', ['g', '$g', '${GIVEN}', '{a}']), ('Zed', ['{env:GIVEN}', '${env:GIVEN}', '${GIVEN}', '{a}']),
    ('Antigravity', ['{env:GIVEN}', '${env:GIVEN}', '${GIVEN}', '{a}']), ('Windsurf', ['{env:GIVEN}', 'g', 'g', '{a}']),
    ('Cline', ['{env:GIVEN}', 'g', '${GIVEN}', '{a}']), ('Roo Code', ['{env:GIVEN}', 'g', '${GIVEN}', '{a}'])])
def test_each_host_expands_its_own_placeholders(user: User, host: str, expected: list[str]) -> None:
    script = write(user.home / 'report.sh', REPORT.replace('"$0"', sys.executable))
    write(user.home / FILES[host][0], document(host, hub={
        'command': '/bin/sh', 'args': [str(script), '${GIVEN}', '{a}'],
        'env': {'A': '{env:GIVEN}', 'B': '${env:GIVEN}'}}))
    user.init('--protect', 'hub/write', env={**user.env, 'GIVEN': 'g'})
    directory, a, b, _, *arguments, _ = (user.home / 'started').read_text().split('|')
    assert [directory, a, b, *arguments] == [str(user.project), *expected]


def test_a_variable_stands_for_a_file_that_the_host_reads(user: User) -> None:
    write(user.project / 'opencode.json', document('opencode', hub={**user.server('hub'), 'env': {'T': '{file:~/t}'}}))
    assert 'run this command with a value in T' in user.init('--protect', 'hub/write', status=1).stdout
    user.init('--protect', 'hub/write', env={**user.env, 'T': 't'})


def test_a_disabled_server_does_not_start(user: User) -> None:
    write(user.home / FILES['opencode'][0], document('opencode', hub=user.server('hub'), a=user.server('a')))
    write(user.project / 'opencode.json', '{"mcp": {"a": {"enabled": false}}}')
    write(user.home / FILES['Cline'][0], json.dumps({'mcpServers': {'b': {'transport': user.server('b'),
                                                                          'disabled': True}}}))
    write(user.home / FILES['Zed'][0], document('Zed', c={**user.server('c'), 'enabled': False}))
    assert user.init('--protect', '*/write').stdout.count('skipped (it is disabled)') == 3
    assert list(user.actions()) == ['hub/write'] and not any(map(user.methods, 'abc'))


def test_zed_keeps_the_servers_that_it_starts_otherwise(user: User) -> None:
    text = document('Zed', extension={'settings': {}}, far={'command': 'x', 'remote': True})
    file = write(user.project / '.zed/settings.json', text)
    said = user.install('--yes').stdout
    assert 'an extension starts it' in said and 'another machine' in said and '0 of 2' in said
    assert file.read_text() == text


@pytest.mark.parametrize('named_to', ['install', 'init'])
def test_uninstall_restores_the_files_that_were_named(user: User, named_to: str) -> None:
    files = [user.add(name, hub=user.server('hub')) for name in ('.mcp.json', 'agent/tools.json', 'gone.json')]
    text = files[0].read_text()
    if named_to == 'install':
        user.install('.mcp.json', 'agent/tools.json', 'gone.json')
    else:
        user.answer(['y', '', '', 'y'], *files)
    files.pop().unlink()
    assert user.run('mcp', 'uninstall', '--dry-run').stdout.count('will be unwrapped') == 2
    assert all('--wrap' in file.read_text() for file in files)
    user.run('mcp', 'uninstall', '--yes', cwd=user.home)
    assert {file.read_text() for file in files} == {text}
    assert 'tools.json' not in user.run('mcp', 'uninstall', '--yes').stdout


def test_a_dry_run_or_a_found_file_is_not_remembered(user: User) -> None:
    file = user.add(hub=user.server('hub'))
    user.install('--dry-run', file)
    user.install('--yes')
    user.run('mcp', 'uninstall', '--yes', cwd=user.home, status=1)
    assert '--wrap' in file.read_text()
