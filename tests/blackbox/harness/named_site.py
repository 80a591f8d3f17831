"""A version 1 file with the action `pay`, and a client at one entrance of its gateway."""
import base64
import copy
import json
import urllib.parse
import uuid

from .client import Closed, Connection
from .gate import BINARY, Gate, command
from .mcp import operation
from .ports import reserve
from .postgres import ON_POSTGRES
from .remote_mcp import RemoteServer, methods_of, tool
from .run import Shell

ACTION, UPSTREAM = 'actions.pay.', 'upstreams.default.'
ENTRANCES = {
    'run': {'run', 'record'},
    'run-task': {'run', 'record', 'task'},
    'plain-task': {'run', 'task'},
    'serve': {'record'},
    'serve-task': {'task'},
    'proxy': {'proxy', 'task'},
}


def put(file, path, value):
    """Sets a dotted path, in which `*` is the field `x`, or else the only item of a list. None removes it."""
    *parents, last = path.replace('fields.*', 'fields.x').replace('.*', '*').split('.')
    for name in parents:
        file = file.setdefault(name[:-1], [{}])[0] if name.endswith('*') else file.setdefault(name, {})
    file[last] = copy.deepcopy(value)
    if value is None:
        del file[last]


class Site:
    """`edits` are dotted settings over the default file. Each start() loads the file on the same data."""

    def __init__(self, home, api, entrance, edits=(), clock=None, binary=BINARY):
        home.mkdir(exist_ok=True)
        self.shell, self.api, self.traits, self.edits = Shell(home), api, ENTRANCES[entrance], dict(edits)
        self.host, self.task, self.attempt, self.options = f'127.0.0.1:{api.port}', 'job-1', 1, ()
        self.gate, self.runs, self.api_keys, self.report = None, {}, {}, ''
        self.clock, self.binary, self.proxy_port = clock, binary, reserve()
        if clock:
            self.shell.use(clock)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.stop()

    def file(self):
        file = {'threads': 1, 'client_mode': 'native',
                'upstreams': {'default': {'url': self.api.url, 'hosts': [self.host]}},
                'actions': {'pay': {'route': 'POST /pay', 'unique': {'by': ['invoice']}},
                            'mail': {'route': 'POST /mail', 'unique': {'by': ['to']},
                                     'fields': {'to': {'type': 'string'}}}}}
        if 'record' in self.traits:
            file['undeclared'] = 'record'
        if 'proxy' in self.traits:
            file['proxy'] = {'listen': f'127.0.0.1:{self.proxy_port}'}
        if 'proxy' in self.traits or (ON_POSTGRES and {'run', 'task'} <= self.traits):
            file['accounts'] = {'from': 'key'}
        for path, value in self.edits.items():
            put(file, path, value(self) if callable(value) else value)
        action = file.get('actions', {}).get('pay', {})
        if 'fields' in action or ('unique' in action and not self.traits & {'record', 'proxy'}):
            action.setdefault('fields', {}).setdefault('invoice', {'type': 'string'})
            action.setdefault('unknown_fields', 'keep')
        return file

    def start(self, edits=()):
        self.stop()
        self.edits.update(edits)
        file = self.file()
        self.has_api_keys = file.get('accounts', {}).get('from') == 'key'
        self.shell.binary = self.binary
        self.config = self.shell.configure(**file)
        if 'run' not in self.traits:
            self.shell.data.parent.mkdir(parents=True, exist_ok=True)
            self.gate = Gate(self.shell.home, config=json.dumps(file), data=self.shell.data,
                             env={'FAULT_PROGRAM': str(self.binary), **(self.clock.env if self.clock else {})})
            self.gate.start()
        elif self.has_api_keys and not self.api_keys:
            options = [each for each in self.options if each != '--exact']  # this run has no task
            self.runs[''] = self.shell.open(*self.config, *options)  # starts the gateway that makes the keys
        return self

    def version_2(self):
        """The edits that convert the file, and keep its accounts."""
        return {'version': 2} | ({'accounts.from': 'credential'} if self.gate and not self.has_api_keys else {})

    def next_attempt(self, task=None):
        self.task, self.attempt = task or self.task, self.attempt + 1
        while self.runs:
            run = self.runs.popitem()[1]
            run.end()
            self.report = '\n'.join(run.report)

    def stop(self):
        try:
            self.next_attempt()
        finally:
            if self.gate:
                self.gate.stop()
            self.shell.stop()

    def operate(self, *arguments, stdin=''):
        ran = command(*arguments, '--data', self.shell.data, '--json', stdin=stdin,
                      env={**self.shell.env, 'FAULT_PROGRAM': str(self.binary)})
        assert ran.returncode == 0, ran.stderr
        return json.loads(ran.stdout)

    def admin_port(self):
        return urllib.parse.urlsplit(self.shell.run('console', '--data', self.shell.data).stdout.strip()).port

    def api_key(self, account):
        if account not in self.api_keys:
            self.api_keys[account] = self.operate('key', 'create', '--account', account, '--agent', 'bot')['key']
        return self.api_keys[account]

    def address(self, account='shop'):
        """The port, the start of a request's target, and the headers that the entrance needs."""
        key = self.api_key(account) if self.has_api_keys else ''
        task = self.task if 'task' in self.traits else ''
        if 'run' in self.traits:
            if key not in self.runs:
                self.runs[key] = self.shell.open(*self.config, *self.options, *(('--task', task) if task else ()),
                                                 env={'COUNTERFOIL_KEY': key} if key else {})
            return self.runs[key].port, f'http://{self.host}', {'Proxy-Authorization': self.runs[key].authorization}
        if 'proxy' in self.traits:
            login = base64.b64encode(f'{self.attempt}:{key}'.encode()).decode()
            return self.proxy_port, f'http://{self.host}', {'Proxy-Authorization': f'Basic {login}',
                                                            'Counterfoil-Task': task,
                                                            'Counterfoil-Attempt': str(self.attempt)}
        return self.gate.port, '', {'Counterfoil-Key': key, 'Counterfoil-Task': task,
                                    'Counterfoil-Attempt': task and str(self.attempt)}

    def begin(self, route='POST /pay', headers=(), key=None, account='shop', body=None, **fields):
        """Sends a request, with a new idempotency key by default, and returns its connection."""
        method, path = route.split()
        port, origin, own = self.address(account)
        lines = {'Host': self.host, 'Content-Type': 'application/json', 'Authorization': f'Bearer token-of-{account}',
                 'Idempotency-Key': str(uuid.uuid4()) if key is None else key, **own, **dict(headers)}
        body = {'invoice': 'A', **fields} if body is None else body
        connection = Connection(port)
        connection.send_request(method, origin + path, {name: value for name, value in lines.items() if value},
                                body if isinstance(body, bytes) else json.dumps(body).encode())
        return connection

    def writes(self):
        return [each for each in self.api.seen() if each.method != 'GET' and each.path not in ('/find', '/token')
                and (each.path != '/mcp' or (methods_of(each) == ['tools/call'] and b'"find"' not in each.body))]

    def pay(self, *arguments, **options):
        """'sent' if the upstream got a write; otherwise 'replayed', the gateway's problem, or the state."""
        before = len(self.writes())
        with self.begin(*arguments, **options) as connection:
            try:
                self.response = response = connection.read_response()
            except Closed:  # a proxy passes on a failure to connect, and the loss of an idempotent write
                return 'closed'
        self.operation = response.operation or getattr(self, 'operation', None)
        if len(self.writes()) > before:
            return 'sent'
        if b'urn:counterfoil:problem:' in response.body:
            return response.slug
        return 'replayed' if response.state == 'completed' else response.state or response.status

    def call(self, headers=(), account='shop', **fields):
        """Likewise for the tool `pay` of a remote MCP server."""
        before = len(self.writes())
        params = {'name': 'pay', 'arguments': {'invoice': 'A', **fields}}
        headers = {'Accept': 'application/json, text/event-stream', 'MCP-Protocol-Version': '2025-06-18',
                   **dict(headers)}
        call = {'jsonrpc': '2.0', 'id': str(uuid.uuid4()), 'method': 'tools/call', 'params': params}
        with self.begin('POST /mcp', headers, '', account, call) as connection:
            self.response = connection.read_response()
        result = json.loads(self.response.body.rpartition(b'data: ')[2])['result']
        meta = operation(result) if '_meta' in result else {}
        self.operation = meta.get('id') or getattr(self, 'operation', None)
        if len(self.writes()) > before:
            return 'sent'
        return meta.get('problem', 'error') if result.get('isError') else 'replayed'


def tool_server():
    server = RemoteServer()
    server.pages = [[tool('pay'), tool('find', readOnlyHint=True)]]
    return server


TOOL = {UPSTREAM + 'url': lambda site: site.api.url + '/mcp', 'mcp_servers.shop.upstream': 'default',
        'actions.mail': None, ACTION + 'route': None, ACTION + 'tool': 'shop/pay'}
