"""What `mcp install` prints for remote entries. The interop tests run its mcp-remote entries."""
import json
import os
import subprocess

from harness.run import Shell
from harness.upstream import Upstream
from harness.waiting import WAIT_SECONDS


def install(shell: Shell, *entries: dict[str, object]) -> list[str]:
    file, text = shell.home / 'mcp.json', json.dumps({'mcpServers': dict(enumerate(entries))})
    file.write_text(text)
    ran = shell.run('mcp', 'install', file)
    assert (ran.returncode, ran.stderr, file.read_text()) == (0, '', text)
    return [line.strip() for line in ran.stdout.splitlines()]


def test_run_command_can_be_pasted(shell: Shell, plain: Upstream) -> None:
    """It names each host once, and leaves out one that is no host name."""
    lines = install(shell, {'url': plain.url + '/mcp'}, {'httpUrl': plain.url + '?a=b'},
                    {'serverUrl': 'http://[::1]:9'}, {'url': 'https://$(id)/mcp'}, {'url': '${BASE}/mcp'})
    command = f"counterfoil run --host 127.0.0.1:{plain.port} --host '[::1]:9' -- AGENT"
    assert command in lines and lines.count("For run, add this entry's --host yourself.") == 2
    (shell.home / 'counterfoil').symlink_to(shell.binary)
    ran = subprocess.run(['sh', '-c', command.replace('AGENT', f'curl -sd a {plain.url}/x')], check=True, text=True,
                         env={**shell.variables, 'PATH': f'{shell.home}:{os.environ["PATH"]}'}, cwd=shell.home,
                         capture_output=True, timeout=WAIT_SECONDS)
    assert ': 1 write\n' in ran.stderr and plain.effects() == 1


def test_no_secret_is_printed(shell: Shell) -> None:
    """Neither from a header, nor from any part of a URL, even if it looks like a word."""
    urls = ['https://ann:a@swordfish@a.test/mcp', 'https://a.test/swordfish/mcp', 'https://a.test?key=swordfish',
            'https://a.test/mcp?to=a@swordfish', 'https://a.test#swordfish', 'swordfish']
    headers = {'Authorization': 'Bearer swordfish', 'X-Key': '${KEY:-swordfish}'}
    lines = install(shell, {'url': 'https://a.test/v1/mcp', 'headers': headers},
                    *({'url': url, 'headers': ['X-Key: swordfish']} for url in urls))
    assert 'swordfish' not in ''.join(lines) and 'counterfoil run --host a.test -- AGENT' in lines
    first, *others = (json.loads(line) for line in lines if line.startswith('{'))
    assert first == {'command': 'npx', 'env': {'MCP_HEADER_1': '<Authorization>', 'MCP_HEADER_2': '<X-Key>'},
                     'args': ['-y', 'mcp-remote@0.15.1', 'https://a.test/v1/mcp', '--header',
                              'Authorization:${MCP_HEADER_1}', '--header', 'X-Key:${MCP_HEADER_2}']}
    assert [entry['args'][2] for entry in others] == ['<URL>'] * len(urls)
