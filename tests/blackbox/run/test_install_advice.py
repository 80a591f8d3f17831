"""What `mcp install` prints for remote entries."""
import json

from harness.run import Shell
from harness.upstream import Upstream


def install(shell: Shell, *entries: dict[str, object]) -> list[str]:
    file, text = shell.home / 'mcp.json', json.dumps({'mcpServers': dict(enumerate(entries))})
    file.write_text(text)
    ran = shell.run('mcp', 'install', *shell.declare(), file)
    assert (ran.returncode, file.read_text()) == (0, text)
    return [line.strip() for line in (ran.stdout + ran.stderr).splitlines()]


def test_run_command_keeps_a_version_2_file(shell: Shell, plain: Upstream) -> None:
    """Without it, the agent would run without the file's actions and approvals."""
    file, rules = shell.home / 'mcp.json', shell.home / 'my rules.yaml'
    file.write_text(json.dumps({'mcpServers': {'mail': {'url': plain.url + '/mcp'}}}))
    rules.write_text('version: 2\n')
    said = shell.run('mcp', 'install', '--config', rules, file).stdout
    assert f"counterfoil run --config '{rules.resolve()}' -- AGENT" in said and '--host' not in said


def test_no_secret_is_printed(shell: Shell) -> None:
    """Neither from a header, nor from any part of a URL, even if it looks like a word."""
    urls = ['https://ann:a@swordfish@a.test/mcp', 'https://a.test/swordfish/mcp', 'https://a.test?key=swordfish',
            'https://a.test/mcp?to=a@swordfish', 'https://a.test#swordfish', 'swordfish']
    headers = {'Authorization': 'Bearer swordfish', 'X-Key': '${KEY:-swordfish}'}
    lines = install(shell, {'url': 'https://a.test/v1/mcp', 'headers': headers},
                    *({'url': url, 'headers': ['X-Key: swordfish']} for url in urls))
    assert 'swordfish' not in ''.join(lines) and sum('unchanged' in line for line in lines) == 1 + len(urls)
