"""The official MCP filesystem server and TypeScript SDK: a call times out and is made again."""
import os
import pathlib
import signal

from declared import tools
from harness.gate import BINARY
from harness.mcp import Client, is_alive, outcome
from harness.waiting import eventually
from servers import installed

HERE = pathlib.Path(__file__).resolve().parent
SERVER = HERE / 'node_modules' / '@modelcontextprotocol' / 'server-filesystem' / 'dist' / 'index.js'
REQUEST_TIMEOUT = -32001


def edit_with_retry(host, *wrapper):
    """Replaces x by xx. Returns the file's content and the result of the retry."""
    file = host.home / 'files' / 'note.txt'
    file.parent.mkdir()
    file.write_text('x')
    node = installed('node')
    server = ['/bin/sh', '-c', 'echo $$ >server.pid; exec "$@"', 'sh', node, SERVER, file.parent]
    client = Client([node, HERE / 'mcp_client.mjs', file, *wrapper, *server],
                    cwd=host.home, env={**host.env, 'DO_NOT_TRACK': '1'})
    host.clients.append(client)
    assert client.result('read')['content'][0]['text'] == 'x'
    pid = int((host.home / 'server.pid').read_text())
    os.kill(pid, signal.SIGSTOP)
    try:
        client.send_line(b'')
        assert client.result('first') == REQUEST_TIMEOUT
    finally:
        os.kill(pid, signal.SIGCONT)
    eventually(lambda: file.read_text() == 'xx')
    client.send_line(b'')
    retry = client.result('retry')
    assert client.close() == 0
    eventually(lambda: not is_alive(pid))
    return file.read_text(), retry


def test_bare_server_edits_twice(host):
    assert edit_with_retry(host)[0] == 'xxx'


def test_wrapped_server_edits_once(host):
    file = host.configure(version=2, mcp_servers={'files': {}}, actions=tools('files', 'edit_file'))
    content, retry = edit_with_retry(host, BINARY, 'mcp', *file, '--name', 'files', '--wrap', '--')
    assert (content, outcome(retry)) == ('xx', 'replayed')
    assert '+xx' in retry['structuredContent']['content'] and not retry.get('isError')

    get = host.console()
    [listed] = get('/api/operations')['operations']
    assert listed['path'].endswith('/edit_file') and listed['state'] == 'completed'
    eventually(lambda: [attempt['outcome'] for attempt in get(f'/api/operations/{listed["id"]}')['attempts']]
               == ['created', 'replayed'])
