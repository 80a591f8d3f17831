"""A scripted agent. It knows which of its calls are meant to run again and which are retries."""
import json
import os
import pathlib
import signal

from declared import tools
from harness.mcp import Client, is_alive, outcome
from harness.waiting import eventually
from servers import installed

PACKAGES = pathlib.Path(__file__).resolve().parents[1] / 'node_modules'
TIMED_OUT = 'McpError: MCP error -32001: Request timed out'  # the TypeScript SDK's reason
NO_TELEMETRY = {'DO_NOT_TRACK': '1', 'OTEL_ENABLED': 'false', 'DESKTOP_COMMANDER_DISABLE_TELEMETRY': '1',
                'DC_FLAG_URL': 'http://127.0.0.1:1', 'GITLAB_DISABLE_VERSION_CHECK': 'true'}


def content(result):
    return '\n'.join(block.get('text', '') for block in result['content'])


class Agent:
    def __init__(self, host):
        self.host = host
        self.directory = host.home / 'project'
        self.directory.mkdir()
        self.repeats, self.held, self.retries = [], [], []
        self.client, self.config = None, ()

    def declare(self, writes):
        return self.host.configure(version=2, mcp_servers={'server': {}}, actions=tools('server', *writes))

    def install(self, script, *arguments, writes=(), options=(), **env):
        """Lists a server from npm in a host's file, wraps it with mcp install, and connects. Protects `writes`."""
        file = self.host.home / 'mcp.json'
        node = installed('node')
        server = ['-c', 'echo $$ >"$HOME/server.pid"; exec "$@"', 'sh', node, PACKAGES / script, *arguments]
        file.write_text(json.dumps({'mcpServers': {'server': {'command': 'sh', 'args': server}}}, default=str))
        self.config = self.declare(writes)
        assert self.host.run('mcp', 'install', file, *self.config).returncode == 0
        entry = json.loads(file.read_text())['mcpServers']['server']
        self.argv = [entry['command'], entry['args'][0], *options, *entry['args'][1:]]
        self.env = {**self.host.env, **NO_TELEMETRY, 'PATH': f'{os.path.dirname(node)}:{os.defpath}', **env}
        self.restart()
        self.get = self.host.console()

    def restart(self):
        """A new chat: the host starts the server again."""
        self.disconnect()
        with open(self.host.wrapper_log, 'ab') as log:
            self.client = Client(self.argv, cwd=self.directory, env=self.env, stderr=log)
        self.host.clients.append(self.client)
        self.client.request('initialize', protocolVersion='2025-11-25', capabilities={},
                            clientInfo={'name': 'script', 'version': '1'})
        self.client.send(method='notifications/initialized')
        self.tools = [tool['name'] for tool in self.client.request('tools/list')['tools']]
        self.pid = int((self.host.home / 'server.pid').read_text())

    def disconnect(self):
        if self.client:
            self.client.close()
            eventually(lambda: not is_alive(self.pid))
            self.client = None

    def call(self, tool, **arguments):
        """A new call, which must run and succeed."""
        result = self.client.call(tool, **arguments)
        assert not result.get('isError'), content(result)
        assert 'io.counterfoil/operation' not in result.get('_meta', {}) or outcome(result) == 'created'
        return content(result)

    def repeat(self, tool, **arguments):
        """An identical call that is meant to run. If it is refused, one confirmation must run it."""
        self.repeats.append(tool)
        result = self.client.call(tool, **arguments)
        if outcome(result) == 'possible-repeat':
            assert result['isError']
            self.held.append(tool)
            result = self.confirm(result, tool, arguments)
        assert outcome(result) == 'created' and not result.get('isError'), content(result)
        return content(result)

    def confirm(self, _held, tool, arguments):
        return self.client.call(tool, **arguments)

    def running(self):
        return self.get('/api/operations?state=running')['operations']

    def lose(self, tool, by, **arguments):
        """The server runs the call after the host has timed out, or has exited."""
        os.kill(self.pid, signal.SIGSTOP)
        try:
            id = self.client.begin(tool, **arguments)
            eventually(self.running)
            if by == 'timeout':
                self.client.send(method='notifications/cancelled', params={'requestId': id, 'reason': TIMED_OUT})
                self.wait_until_read()
            else:
                self.client.shut_down()
                other = self.host.attach(*self.config)
                other.request('initialize', protocolVersion='2025-11-25')  # the exit has been seen
        finally:
            os.kill(self.pid, signal.SIGCONT)
        eventually(lambda: not self.running())
        if by != 'timeout':
            self.restart()

    def wait_until_read(self):
        """The gateway itself rejects a future revision, after it has read all that came before."""
        meta = {'io.modelcontextprotocol/protocolVersion': '2099-01-01'}
        assert 'error' in self.client.receive(self.client.send(id='read', method='ping', params={'_meta': meta}))

    def retry(self, tool, **arguments):
        """Returns the outcome. The caller counts the effects."""
        self.retries.append(tool)
        return outcome(self.client.call(tool, **arguments))

    def lose_and_retry(self, tool, by='timeout', **arguments):
        self.lose(tool, by, **arguments)
        assert self.retry(tool, **arguments) == 'replayed'
