"""Release 0.9.0's commands for MCP hosts still work, as do the entries of later releases. No host is started."""
import contextlib
import json
import pathlib
import pty
import re
import shlex
import shutil
import subprocess
import sys
import tomllib
from collections.abc import Iterator

import pytest

from harness.gate import BINARY
from harness.mcp import SERVER, Client, operation, outcome
from harness.postgres import ON_POSTGRES
from harness.waiting import eventually
from harness.walk import section
from mcp.test_install import write
from mcp.test_remote_entries import NPX, URL
from mcp.user import User

from .test_released_readme import released_file

pytestmark = pytest.mark.skipif(ON_POSTGRES, reason='the file of mcp init uses SQLite')

# The entries named far are what 0.9.0 printed for a remote server. A script stands for npx.
BRIDGE = json.dumps(['-y', 'mcp-remote@0.15.1', URL, '--allow-http', '--header', 'Authorization:${MCP_HEADER_1}'])
FILES = {
    'my project/.mcp.json': '''{"mcpServers": {
  "claude": {"command": "$python", "args": ["-IS", "$server", "$home/claude"]},
  "far": {"command": "npx", "args": $bridge, "env": {"MCP_HEADER_1": "Bearer a"}},
  "direct": {"type": "http", "url": "$url"}
}}
''',
    'my project/.vscode/mcp.json': '''{
\t// for this project
\t"servers": {
\t\t"code": {
\t\t\t"command": "$python",
\t\t\t"args": ["-IS", "$server", "$home/code"], // its records
\t\t\t"env": {"REPOSITORY": "${workspaceFolder}", "API_TOKEN": "a"},
\t\t},
\t},
}
''',
    '.codex/config.toml': '''# for every project
[mcp_servers.codex]
command = '$python'  # not the system's
args = [
  "-IS", "$server",
  "$home/codex",
]

[mcp_servers.codex.env]
API_URL = "$url"
'''}
SERVERS = 'claude', 'far', 'code', 'codex'
LOST = {'reply': {'result': {'isError': True, 'content': []}}}
NO_WAIT = {'io.counterfoil/wait': 0}


class Developer(User):
    def __init__(self, home: pathlib.Path) -> None:
        super().__init__(home)
        self.program = home / '.local/bin/counterfoil'
        self.program.parent.mkdir(parents=True)
        write(home / 'bin/npx', NPX).chmod(0o755)
        self.env['PATH'] = f'{home}/bin:{self.env["PATH"]}'
        values = {'python': sys.executable, 'server': SERVER, 'home': home, 'bridge': BRIDGE, 'url': URL}
        for name, text in FILES.items():
            write(home / name, re.sub(r'\$(\w+)', lambda found: str(values[found[1]]), text))
        for name in SERVERS:
            self.server(name, 'create_issue', 'merge')

    def install(self, program: pathlib.Path) -> None:
        self.program.unlink(missing_ok=True)
        shutil.copy(program, self.program)

    def counterfoil(self, *arguments: object) -> str:
        ran = subprocess.run([self.program, *map(str, arguments)], input='', capture_output=True, text=True,
                             timeout=60, cwd=self.project, env=self.env)
        assert ran.returncode == 0, ran.stdout + ran.stderr
        return ran.stdout

    def files(self) -> dict[str, bytes]:
        return {name: (self.home / name).read_bytes() for name in FILES}

    def entries(self) -> dict[str, dict]:
        claude, code, codex = (text.decode() for text in self.files().values())
        code = re.sub(r',(\s*})', r'\1', re.sub(r'\s// .*', '', code)).replace('${workspaceFolder}', str(self.project))
        return json.loads(claude)['mcpServers'] | json.loads(code)['servers'] | tomllib.loads(codex)['mcp_servers']

    def connect(self, name: str) -> contextlib.closing:
        entry = self.entries()[name]
        assert entry['command'] == str(self.program)
        return contextlib.closing(Client([entry['command'], *entry['args']], cwd=self.project,
                                         env=self.env | entry.get('env', {})))

    def calls(self) -> dict[str, list[dict]]:
        """For each server: a write with a business key, one without, an unknown one and one that needs approval."""
        results = {}
        for name in SERVERS:
            with self.connect(name) as client:
                results[name] = [client.call('typed', id=7), client.call('write'), client.call('create_issue', **LOST),
                                 client.call('merge', NO_WAIT)]
        return results

    def effects(self) -> set[int]:
        return {self.methods(name).count('tools/call') for name in SERVERS}

    def gateway(self) -> int:
        [lock] = self.home.glob('.local/state/counterfoil/projects/*/lock')
        return int(lock.read_text())


@pytest.fixture
def developer(tmp_path: pathlib.Path) -> Iterator[Developer]:
    developer = Developer(tmp_path)
    yield developer
    for token in tmp_path.rglob('admin-token'):
        developer.run('stop', '--data', token.parent)


def assert_recognised(developer: Developer, first: dict[str, list[dict]]) -> None:
    for name, results in developer.calls().items():
        assert list(map(outcome, results)) == ['replayed', 'replayed', 'unknown', 'awaiting_approval'], name
        assert [operation(each)['id'] for each in results] == [operation(each)['id'] for each in first[name]]
        note, *replayed = results[1]['content']
        assert [results[0]['content'], replayed] == [each['content'] for each in first[name][:2]]
        assert 'by an earlier call' in note['text']
    assert developer.effects() == {3}


def test_the_readmes_two_commands_protect_a_server(developer: Developer) -> None:
    """In a terminal, with one answer for each, as in 0.9.0."""
    developer.install(BINARY)
    developer.add(github=developer.server('github', 'create_issue', 'merge_pull_request'))
    steps = section(released_file('0.9.0', 'README.md'), 'Protect a coding assistant')
    for line in re.findall('^counterfoil (.*)', steps, re.M):
        keyboard, terminal = pty.openpty()
        with open(keyboard, 'wb', buffering=0) as keys, open(terminal) as stdin:
            keys.write(b'y\n')
            subprocess.run([developer.program, *shlex.split(line)], stdin=stdin, cwd=developer.project,
                           env=developer.env, timeout=20, check=True)
    with developer.connect('github') as client:
        assert [outcome(client.call('create_issue')) for _ in range(2)] == ['created', 'possible-repeat']
        assert outcome(client.call('merge_pull_request', NO_WAIT)) == 'awaiting_approval'
    assert developer.methods('github').count('tools/call') == 1


@pytest.mark.long  # it builds the release
def test_entries_replay_after_the_upgrade(developer: Developer, release_0_10_0: pathlib.Path) -> None:
    """An old approval request is then granted, and uninstall restores each byte."""
    original = developer.files()
    developer.install(release_0_10_0)
    rules = '*/typed by id', '*/write for 1h', '*/create_* hold 1h'
    developer.counterfoil('mcp', 'init', '--yes', *(f'--protect={rule}' for rule in rules), '--approve', '*/merge')
    developer.counterfoil('mcp', 'install', '--yes', '--config', 'counterfoil.yaml')
    installed, first = developer.entries(), developer.calls()
    assert developer.effects() == {3}

    developer.counterfoil('stop', '--config', 'counterfoil.yaml')
    developer.install(BINARY)
    developer.counterfoil('mcp', 'install', '--yes', '--config', 'counterfoil.yaml')
    for name, entry in developer.entries().items():
        if name in SERVERS:
            at = entry['args'].index('--host-file')
            del entry['args'][at:at + 2]
        assert entry == installed[name]
    assert_recognised(developer, first)

    for name in SERVERS:
        id = operation(first[name][-1])['id']
        with developer.connect(name) as client:
            client.request('tools/list')
            shown = json.loads(developer.counterfoil('op', 'show', id, '--json'))
            developer.counterfoil('approve', id, '--yes', '--fingerprint', shown['fingerprint'])
            eventually(lambda: developer.methods(name).count('tools/call') == 4)
            result = client.call('merge')
            assert operation(result)['id'] == id and not result.get('isError')
    assert developer.effects() == {4}
    developer.counterfoil('mcp', 'uninstall', '--yes')
    assert developer.files() == original


@pytest.mark.long  # it builds the release
def test_init_keeps_the_writes_and_approvals_of_an_entry_without_a_file(developer: Developer,
                                                                        release_0_10_0: pathlib.Path) -> None:
    developer.install(release_0_10_0)
    developer.counterfoil('mcp', 'install', '--yes', '--approve', 'mer*', '.mcp.json')
    entries = developer.project / '.mcp.json'
    installed = entries.read_text()
    entries.write_text(installed.replace('"--installed"', '"--only", "typed by id", "--installed"'))
    with developer.connect('claude') as client:
        first = client.call('typed', id=7)
    entries.write_text(installed)

    developer.counterfoil('stop')
    developer.install(BINARY)
    developer.counterfoil('mcp', 'init', '--yes', '--protect', 'claude/typed by id', '.mcp.json')
    developer.counterfoil('mcp', 'install', '--yes', '--config', 'counterfoil.yaml', '.mcp.json')
    with developer.connect('claude') as client:
        assert operation(client.call('typed', id=7))['id'] == operation(first)['id']
        assert outcome(client.call('merge', NO_WAIT)) == 'awaiting_approval'
    assert developer.methods('claude').count('tools/call') == 1


@pytest.mark.long  # it builds the release
@pytest.mark.parametrize('installs_again', [False, True])
@pytest.mark.parametrize('release', ['0_11_0', '0_12_0'])
def test_entries_since_0_11_0_replay(developer: Developer, release: str, installs_again: bool,
                                     request: pytest.FixtureRequest) -> None:
    """That includes a remote entry that it converted. Uninstall restores each byte."""
    def call_remote() -> dict:
        with developer.connect('direct') as client:
            return dict(client.call('typed', id=8))

    original = developer.files()
    developer.install(request.getfixturevalue(f'release_{release}'))
    rules = '*/typed by id', '*/write for 1h', '*/create_* hold 1h', 'direct/typed by id'
    developer.counterfoil('mcp', 'init', '--yes', *(f'--protect={rule}' for rule in rules), '--approve', '*/merge')
    developer.counterfoil('mcp', 'install', '--yes', '--config', 'counterfoil.yaml')
    installed, first = developer.entries(), developer.calls()
    remote = call_remote()
    developer.counterfoil('stop', '--config', 'counterfoil.yaml')

    developer.install(BINARY)
    if installs_again:
        developer.counterfoil('mcp', 'install', '--yes', '--config', 'counterfoil.yaml')
    assert developer.entries() == installed
    for name, results in developer.calls().items():
        assert list(map(outcome, results)) == ['replayed', 'replayed', 'unknown', 'awaiting_approval'], name
        assert [operation(each)['id'] for each in results] == [operation(each)['id'] for each in first[name]]
    assert call_remote()['content'] == remote['content']
    # Both remote entries reach the server far.
    assert [developer.methods(name).count('tools/call') for name in SERVERS] == [3, 4, 3, 3]
    developer.counterfoil('mcp', 'uninstall', '--yes')
    assert developer.files() == original
