"""Real MCP clients, frameworks and reference servers through the gateway, over stdio and HTTP. No model is involved."""
import contextlib
import json
import os
import pathlib
import re
import shlex
import signal
import subprocess

import pytest

from declared import PER_CONTENT, tools
from harness.gate import BINARY, ROOT, command
from harness.mcp import Client, outcome
from harness.waiting import eventually
from servers import START_SECONDS, installed, stop_process

HERE = pathlib.Path(__file__).resolve().parent
PACKAGES = HERE / 'node_modules' / '@modelcontextprotocol'
EDIT = {'path': 'note.txt', 'edits': [{'oldText': 'x', 'newText': 'xx'}]}


def reference_server(name, *arguments):
    return [installed('node'), str(PACKAGES / f'server-{name}' / 'dist' / 'index.js'), *map(str, arguments)]


def environment(home):
    return {'HOME': str(home), 'PATH': os.path.dirname(installed('node')) + os.pathsep + os.defpath,
            'DO_NOT_TRACK': '1', 'OPENAI_AGENTS_DISABLE_TRACING': '1', 'LANGSMITH_TRACING': 'false',
            'MCP_INSPECTOR_SECRET_STORE': 'memory'}


@pytest.fixture(autouse=True)
def allow_slow_starts(monkeypatch):
    for module in 'mcp', 'waiting':
        monkeypatch.setattr(f'harness.{module}.WAIT_SECONDS', START_SECONDS)


@pytest.fixture(scope='module', params=['sdk-v1', 'sdk-v2', 'python', 'ai-sdk', 'langchain', 'openai-agents'])
def client(request, tmp_path_factory):
    argv = ([installed('python3'), '-I', HERE / 'mcp_driver.py'] if request.param == 'python'
            else [installed('node'), HERE / 'mcp_driver.mjs', request.param])
    client = Client(argv, env=environment(tmp_path_factory.mktemp('home')))
    yield client
    client.process.stdin.close()
    stop_process(client.process)


@contextlib.contextmanager
def connected(client, entry):
    assert client.request('open', **entry) is None
    try:
        yield
    finally:
        assert client.request('close') is None


@pytest.fixture(params=['stdio', 'http'])
def serve(request, start_gateway):
    """serve(command, *writes) wraps a server; serve() offers the own tools. Returns the gateway and a host's entry."""
    def start(server=None, *writes, **config):
        if server:
            config['mcp_servers'] = {'test': {'command': server} if request.param == 'http' else {}}
            config['actions'] = tools('test', *writes)
        gateway = start_gateway(json.dumps({'version': 2, 'accounts': {'from': 'credential'}, **config}))
        if request.param == 'http':
            return gateway, {'url': f'http://127.0.0.1:{gateway.port}/.counterfoil/mcp' + ('/test' if server else '')}
        wrap = ['--name', 'test', '--wrap', '--', *server] if server else []
        return gateway, {'command': str(BINARY), 'args': ['mcp', '--data', str(gateway.data), *wrap]}
    return start


@pytest.fixture
def note(tmp_path):
    file = tmp_path / 'note.txt'
    file.write_text('x')
    return file


def states(gateway):
    return [operation['state'] for operation in gateway.operator('/api/operations').json()['operations']]


@contextlib.contextmanager
def paused(pid_file):
    """Clients may start a server twice, so this pauses every one that still runs."""
    def send(number):
        for pid in pid_file.read_text().split():
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                if os.fsencode(pid_file.parent) in pathlib.Path(f'/proc/{pid}/cmdline').read_bytes():
                    os.kill(int(pid), number)

    send(signal.SIGSTOP)
    try:
        yield
    finally:
        send(signal.SIGCONT)


def test_abandoned_edit_runs_once(client, serve, note):
    pids, script = note.with_name('pids'), note.with_name('server.sh')
    script.write_text(f'echo $$ >>{shlex.quote(str(pids))}\n'
                      f'exec {shlex.join(reference_server("filesystem", note.parent))}\n')
    gateway, entry = serve(['/bin/sh', str(script)], 'edit_file')
    with connected(client, entry):
        assert client.call('read_text_file', path=note.name) == 'x'
        with paused(pids):
            first = client.begin('edit_file', **EDIT)
            eventually(lambda: states(gateway) == ['running'])
            client.request('abort')
            assert re.search('abort|cancel', str(client.result(first)), re.IGNORECASE)
        eventually(lambda: states(gateway) == ['completed'])

        # The first retry is a replay if the client reported its cancellation. One retry is then refused.
        retry = client.call('edit_file', **EDIT)
        if 'possible-repeat' not in retry:
            assert '+xx' in retry and note.read_text() == 'xx'
            retry = client.call('edit_file', **EDIT)
        assert 'possible-repeat' in retry and '+xx' in retry and note.read_text() == 'xx'
        assert '+xxx' in client.call('edit_file', **EDIT)
        assert 'possible-repeat' in client.call('edit_file', **EDIT)
        assert client.call('read_text_file', path=note.name) == note.read_text() == 'xxx'
    assert states(gateway) == ['completed'] * 2


def test_own_tools_write_once(client, serve, upstream):
    action = {'route': 'POST /tickets', 'fields': {'title': {'type': 'string', 'required': True}}, **PER_CONTENT}
    _, entry = serve(upstreams={'default': {'url': upstream.url}}, mcp={'request': ['default']},
                     actions={'tickets.create': action, 'notes.create': {'route': 'POST /notes', **PER_CONTENT}})
    calls = {'/tickets': ('tickets_create', {'title': 'a'}),
             '/notes': ('counterfoil_request', {'method': 'POST', 'path': '/notes', 'body': {'title': 'a'}})}
    with connected(client, entry):
        for path, (tool, arguments) in calls.items():
            assert 'Counterfoil: created' in client.call(tool, **arguments)
            assert 'possible-repeat' in client.call(tool, **arguments)
            assert [request.json() for request in upstream.seen(path)] == [{'title': 'a'}]


@pytest.mark.parametrize('client', ['sdk-v1'], indirect=True)
def test_memory_server_does_not_restore_a_deleted_entity(client, serve, tmp_path):
    graph = tmp_path / 'graph.jsonl'
    entities = [{'name': 'Ada', 'entityType': 'person', 'observations': []}]
    _, entry = serve(['env', f'MEMORY_FILE_PATH={graph}', *reference_server('memory')], 'create_entities')
    with connected(client, entry):
        client.call('create_entities', entities=entities)
        assert 'Ada' in client.call('read_graph') and 'Ada' in graph.read_text()
        client.call('delete_entities', entityNames=['Ada'])
        assert 'possible-repeat' in client.call('create_entities', entities=entities)
        assert 'Ada' not in client.call('read_graph') + graph.read_text()


@pytest.mark.parametrize('client', ['sdk-v1'], indirect=True)
def test_everything_server_toggles_once(client, serve):
    gateway, entry = serve(reference_server('everything', 'stdio'), 'toggle-simulated-logging')
    with connected(client, entry):
        assert [client.call('echo', message='a') for _ in range(2)] == ['Echo: a'] * 2
        assert client.call('toggle-simulated-logging').startswith('Started')
        assert 'possible-repeat' in client.call('toggle-simulated-logging')
        assert client.call('toggle-simulated-logging').startswith('Stopped')
    assert states(gateway) == ['completed'] * 2


def test_inspector_replays_by_key(serve, note):
    _, entry = serve(reference_server('filesystem', note.parent), undeclared='keyed')
    hosts = note.with_name('hosts.json')
    hosts.write_text(json.dumps({'mcpServers': {'files': {'type': 'http', **entry} if 'url' in entry else entry}}))
    for expected in ('created', 'replayed'):
        printed = subprocess.check_output(
            [HERE / 'node_modules' / '.bin' / 'mcp-inspector', '--cli', '--config', hosts, '--server', 'files',
             '--connect-timeout', '120000', '--method', 'tools/call', '--tool-name', 'edit_file',
             '--tool-args-json', json.dumps(EDIT), '--tool-metadata', 'io.counterfoil/token=inspector-edit-0001'],
            env=environment(note.parent), stdin=subprocess.DEVNULL, timeout=300)
        assert (outcome(json.loads(printed)), note.read_text()) == (expected, 'xx')


@pytest.mark.parametrize('name, status, edits', [('bare', 1, 3), ('wrapped', 0, 1)])
def test_drill_example(host, name, status, edits):
    data = host.home / 'counterfoil-drill-data'
    host.data = data / 'mcp-gateway'
    scenario, replaced = re.subn(r'npx -y \S+', shlex.join(reference_server('filesystem')),
                                 (ROOT / 'examples' / 'drill' / f'mcp-{name}.yaml').read_text())
    assert replaced == 1
    (host.home / 'scenario.yaml').write_text(scenario + 'timeout: 60s\nsettle: 500ms\n')
    ran = command('drill', 'scenario.yaml', '--case', 'answer-dropped', cwd=host.home, seconds=300,
                  env={**host.env, 'COUNTERFOIL': str(BINARY)})
    assert ran.returncode == status, ran.stdout + ran.stderr
    assert (data / 'files' / 'notes.txt').read_text().count('answer-dropped') == edits


def test_restart_is_replayed(client, host, note):
    """The second client has a new wrapper and server. The tool has an output schema, which the clients check."""
    file = host.configure(version=2, mcp_servers={'files': {}},
                          actions={'edit': {'tool': 'files/edit_file', 'unique': {'by': ['path']}}})
    entry = {'command': str(BINARY), 'args': ['mcp', *map(str, file), '--name', 'files', '--wrap', '--',
                                              *reference_server('filesystem', note.parent)]}
    with connected(client, entry):
        first = client.call('edit_file', **EDIT)
    with connected(client, entry):
        assert client.call('edit_file', **EDIT) == first
        assert 'request-differs' in str(client.call('edit_file', **{**EDIT, 'edits': EDIT['edits'] * 2}))
    assert note.read_text() == 'xx'
