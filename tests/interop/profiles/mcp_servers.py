"""Real MCP servers from npm in front of the mock APIs, and a scripted model that calls their tools."""
import contextlib
import dataclasses
import os
import socket
import socketserver
import threading

from conversations.agent import NO_TELEMETRY, PACKAGES, content
from harness.certs import Certificates
from harness.gate import BINARY
from harness.mcp import Client, Host
from harness.run import pipe, read_head
from servers import installed

from .apis.base import Reply, route
from .apis.github import REPOSITORY, GitHub
from .apis.resend import Resend
from .apis.slack import Slack
from .relay import Relay

WAYS = {
    'options': lambda options, file: (BINARY, 'mcp', *options, '--wrap', '--'),
    'run-inside': lambda options, file: (BINARY, 'mcp', *file, '--wrap', '--', BINARY, 'run', *options, '--'),
    'run-outside': lambda options, file: (BINARY, 'run', *options, '--', BINARY, 'mcp', *file, '--wrap', '--'),
    'bare': lambda options, file: ('env', 'NODE_USE_ENV_PROXY=1'),
}


class GitHubWithBranches(GitHub):
    """The shapes are those that the server's own schemas require."""
    head = 'a' * 40

    @staticmethod
    def reference(name, sha):
        return {'ref': name, 'node_id': name, 'url': '', 'object': {'sha': sha, 'type': 'commit', 'url': ''}}

    @route(f'GET {REPOSITORY}/git/refs/heads/main')
    def read_main(self, request):
        return Reply(200, self.reference('refs/heads/main', self.head))

    @route(f'POST {REPOSITORY}/git/refs')
    def add_branch(self, request):
        self.create('branches')
        return Reply(201, self.reference(request.json()['ref'], request.json()['sha']))


@dataclasses.dataclass(frozen=True)
class Server:
    profile: str
    script: str
    host: str
    api: type
    token_variable: str
    tool: str
    arguments: dict
    text_argument: str
    variables: dict = dataclasses.field(default_factory=dict)


SERVERS = {each.profile: each for each in (
    Server('github', '@modelcontextprotocol/server-github/dist/index.js', 'api.github.com', GitHubWithBranches,
           'GITHUB_PERSONAL_ACCESS_TOKEN', 'create_issue', {'owner': 'alice', 'repo': 'shop', 'body': 'Steps'},
           'title'),
    Server('slack', '@modelcontextprotocol/server-slack/dist/index.js', 'slack.com', Slack,
           'SLACK_BOT_TOKEN', 'slack_post_message', {'channel_id': 'C1'}, 'text', {'SLACK_TEAM_ID': 'T1'}),
    Server('resend', 'resend-mcp/dist/index.js', 'api.resend.com', Resend,
           'RESEND_API_KEY', 'send-email', {'to': ['bob@example.com'], 'text': 'Hello'}, 'subject',
           {'SENDER_EMAIL_ADDRESS': 'ann@example.com'}),
)}


class Tunnel(socketserver.BaseRequestHandler):
    """The user's proxy. It leads every host to the mock."""

    def handle(self):
        assert read_head(self.request).startswith(b'CONNECT ')
        with socket.create_connection(('127.0.0.1', self.server.relay.port)) as mock:
            self.request.sendall(b'HTTP/1.1 200 OK\r\n\r\n')
            threading.Thread(target=pipe, args=(self.request, mock), daemon=True).start()
            pipe(mock, self.request)


@dataclasses.dataclass
class Result:
    """What the model reads. Slack's server reports errors as ordinary text, and GitHub's as JSON-RPC errors."""
    text: str


class Model:
    def __init__(self, server, client, account, home, way):
        self.server, self.client, self.account, self.api, self.home = server, client, account, account.api, home
        client.request('initialize', protocolVersion='2025-11-25', capabilities={},
                       clientInfo={'name': 'script', 'version': '1'})
        client.send(method='notifications/initialized')
        self.tools = [tool['name'] for tool in client.request('tools/list')['tools']]
        self.way, self.is_bare, self.earlier = way, way == 'bare', 0

    def forget(self):
        self.earlier = len(self.api.effects)
        self.account.log.clear()

    @property
    def effects(self):
        assert not self.account.crashes
        return self.api.effects[self.earlier:]

    def call(self, tool, **arguments):
        message = self.client.receive(self.client.begin(tool, **arguments))
        text = message['error']['message'] if 'error' in message else content(message['result'])
        print(tool, '->', text[:600], *self.account.log, sep='\n  ')  # shown if the test fails
        self.account.log.clear()
        return Result(text)

    def write(self, text, **more):
        return self.call(self.server.tool, **self.server.arguments, **{self.server.text_argument: text}, **more)

    def has_succeeded(self, result):
        """Whether it names the newest thing that the API created."""
        return any(form.format(id) in result.text for id in self.effects[-1:]
                   for form in ('"{}"', '"number": {},'))


def declare(host, server):
    """The options of the command that intercepts the server's requests, and those of any other."""
    file = host.configure(version=2, undeclared='record')
    return (*file, '--profile', server.profile), file


@contextlib.contextmanager
def connect(server, way, home, configure):
    with contextlib.ExitStack() as cleanup:
        certificates, relay, host = Certificates(home / 'certificates', server.host), Relay(), Host(home)
        cleanup.callback(relay.stop)
        relay.tls = certificates.server()
        proxy = socketserver.ThreadingTCPServer(('127.0.0.1', 0), Tunnel)
        proxy.relay, proxy.daemon_threads = relay, True
        threading.Thread(target=proxy.serve_forever, args=(0.02,), daemon=True).start()
        cleanup.callback(proxy.server_close)
        cleanup.callback(proxy.shutdown)
        cleanup.callback(host.stop)
        account = relay.open_account(server.api())
        variables = {**NO_TELEMETRY, **server.variables, 'HOME': str(home), 'PATH': os.defpath,
                     'HTTPS_PROXY': f'http://127.0.0.1:{proxy.server_address[1]}',
                     'NODE_EXTRA_CA_CERTS': str(certificates.ca), server.token_variable: account.name}
        options, file = configure(host, server)
        with open(host.wrapper_log, 'ab') as log:
            host.clients.append(Client([*WAYS[way](options, file), installed('node'), PACKAGES / server.script],
                                       cwd=home, env=variables, stderr=log))
        yield Model(server, host.clients[0], account, home, way)
        host.clients[0].shut_down()
