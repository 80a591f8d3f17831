"""The upstreams, the gateways and the agents' environment."""
import contextlib
import json
import os
import pathlib
import signal
import tempfile
import urllib.parse
import uuid

from fleet.network import BALANCER, PlainProxy, balancer
from harness.certs import Certificates
from harness.fleet import HOST, Proxy
from harness.gate import BINARY, Gate
from harness.people import cli
from harness.ports import reserve
from harness.postgres import shared_server, write_key
from harness.remote_mcp import RemoteServer, message, tool
from harness.upstream import Upstream

HERE = pathlib.Path(__file__).parent
MCP_HOST = f'{HOST}:8443'
SECRET = 'the-upstreams-own-credential'
ATTEMPT_SECONDS = 120


class Services:
    """An HTTP API and an MCP server. Neither deduplicates, and both echo the credential."""

    def __init__(self, tls):
        self.effects = {}  # titles by ID
        self.reach = lambda title: None  # called before each response
        self.api, self.mcp = Upstream(tls), RemoteServer(tls)
        self.mcp.pages = [[tool('create_issue'), tool('release')]]
        self.api.default, self.mcp.default, self.serve_protocol = self.serve_api, self.serve_mcp, self.mcp.default

    def execute(self, request, title, is_write=True):
        result = {'credential': request.get('Authorization')}
        if is_write:
            result['id'] = f'effect_{next(self.api.numbers)}'
            self.effects[result['id']] = title
        self.reach(title)
        return json.dumps(result)

    def serve_api(self, exchange):
        request = exchange.request
        if request.method == 'GET':
            body = self.execute(request, request.path.removeprefix('/progress/'), is_write=False)
        elif request.path == '/v1/payment_intents':
            body = self.execute(request, urllib.parse.parse_qs(request.body.decode())['description'][0])
        else:
            body = self.execute(request, request.json()['title'])
        exchange.answer(200, [('Content-Type', 'application/json')], body.encode())

    def serve_mcp(self, exchange):
        call = json.loads(exchange.request.body or '{}')
        if call.get('method') != 'tools/call':
            return self.serve_protocol(exchange)
        text = self.execute(exchange.request, call['params']['arguments']['title'])
        self.mcp.send(exchange, message(id=call['id'], result={'content': [{'type': 'text', 'text': text}]}))

    def close(self):
        self.api.stop()
        self.mcp.stop()


class Deployment:
    """`store` is postgresql (two gateways), sqlite (one) or None (no gateway). `rules` is a file's settings."""

    def __init__(self, cleanup, directory, namespaces, store, rules):
        self.cleanup, self.directory, self.namespaces, self.proxies = cleanup, directory, namespaces, []
        certs = None if store else Certificates(directory, HOST)
        self.services = cleanup.enter_context(contextlib.closing(Services(certs and certs.server())))
        self.ca = directory / 'ca.pem'
        servers = self.start_gateways(store, rules) if store else self.start_plain_proxy()
        cleanup.enter_context(balancer(namespaces, servers[0], servers[-1]))

    def start_plain_proxy(self):
        proxy = PlainProxy({f'{HOST}:443': self.services.api.port, MCP_HOST: self.services.mcp.port})
        self.cleanup.callback(proxy.stop)
        return [(proxy.port, proxy.port)]

    def start_gateways(self, store, rules):
        stored = {'credential': {'secret': 'api'}, 'accounts': 'all'}
        upstreams = {'default': {'url': self.services.api.url, 'hosts': [HOST], **stored},
                     'tracker': {'url': self.services.mcp.url + '/mcp', 'hosts': [MCP_HOST], **stored}}
        settings = {**rules, 'upstreams': upstreams, 'threads': 2}
        if store == 'postgresql':
            settings |= {'store': shared_server().create(), 'master_key': {'file': write_key(self.directory / 'key')}}
        for number in range(2 if store == 'postgresql' else 1):
            settings['proxy'] = {'listen': f'127.0.0.1:{reserve()}'}
            self.gate = Gate(self.directory / str(number), config=json.dumps(settings))
            self.cleanup.callback(self.gate.stop)
            self.proxies.append(Proxy(self.gate.start(), settings))
            self.gate.operator('/api/secrets/api', 'PUT', {'value': SECRET})
        self.ca.write_text(self.proxies[0].ca())
        return [(proxy.port, proxy.gate.admin_port) for proxy in self.proxies]

    def key(self, form, task, account='shop'):
        """With proxy variables, only the key can name the task."""
        if not self.proxies:
            return 'unused'
        bound = ('--task', task) if form == 'variables' else ()
        made = cli(self.gate, 'key', 'create', '--account', account, '--agent', 'bot', '--json', *bound)
        assert made.returncode == 0, made
        return json.loads(made.stdout)['key']

    def start(self, namespace, form, key, task, *command):
        """One attempt, with an empty home."""
        home = tempfile.mkdtemp(dir=self.directory)
        env = {'PATH': os.environ['PATH'], 'HOME': home, 'TMPDIR': home, 'GH_TOKEN': 'placeholder',
               'GH_NO_UPDATE_NOTIFIER': '1', 'GH_TELEMETRY': 'false', 'DO_NOT_TRACK': '1'}
        if form == 'run' and self.proxies:
            env |= {'COUNTERFOIL_KEY': key, 'USES_RUN': '1'}
            command = BINARY, 'run', '--gateway', f'http://{BALANCER}', '--task', task, '--', *command
        else:
            env |= {'HTTPS_PROXY': f'http://{uuid.uuid4()}:{key}@{BALANCER}', 'SSL_CERT_FILE': str(self.ca),
                    'NODE_EXTRA_CA_CERTS': str(self.ca)}
        process = namespace.start(command, env)
        self.cleanup.callback(kill, process)
        return process


def kill(process):
    if process.returncode is None:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)


def finish(process):
    """Its output and its errors."""
    stdout, stderr = process.communicate(timeout=ATTEMPT_SECONDS)
    assert SECRET not in stdout + stderr
    return stdout, stderr
