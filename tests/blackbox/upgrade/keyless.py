"""Writes without an idempotency key, shared by test_keyless.py and the script that records its fixture."""
import contextlib
import itertools
import json
import pathlib
import sys
import typing

from harness.client import Connection
from harness.gate import Gate
from harness.mcp import SERVER, Client, Host
from harness.rules import needed
from harness.run import Shell

from .scenario import UPSTREAM_PORT

FIXTURE = pathlib.Path(__file__).with_name('keyless-0.3.0.tar.xz')
ORIGIN = f'127.0.0.1:{UPSTREAM_PORT}'

STAMPED = {'fields': {'title': needed(), 'at': {'type': 'integer', 'server_assigned': True}}, 'unknown_fields': 'keep'}
APPROVED = {**STAMPED, 'approval': {'when': 'always'}}
ACTIONS = {'guarded': {'route': 'POST /guarded/{case}', **STAMPED},
           'repeatable': {'route': 'POST /repeatable/{case}', **STAMPED, 'repeatable': True},
           'approved': {'route': 'POST /approved/{case}', **APPROVED}}
SETTINGS = {'upstreams': {'default': {'url': f'http://{ORIGIN}'}}, 'actions': ACTIONS}

# The routes that each way of running the gateway is sent. `issues` is an action of the Gitea profile.
ROUTES = {'serve': ['undeclared', *ACTIONS], 'run-config': ['undeclared', *ACTIONS],
          'run': ['undeclared', 'issues'], 'run-profile': ['undeclared', 'issues']}

# In the order of recording. `overtaken` is a lost result that another write followed.
FATES = ['delivered', 'unknown', 'overtaken', 'lost']

SHAPES = {
    'json': {},
    'form': {'Content-Type': 'application/x-www-form-urlencoded'},
    'query': {},
    'unknown-header': {'X-Widget': 'blue'},
    'crumb': {'Jenkins-Crumb': 'c1'},
    'csrf-header': {'X-CSRF-Token': 'c1', 'Cookie': 'session=s1; XSRF-TOKEN=c1; theme=dark'},
    'compared-headers': {'X-Api-Key': 'k1', 'Stripe-Account': 'acct_1', 'X-Amz-Target': 'Create', 'If-Match': '"1"'},
    'anonymous': {},
}


class Write(typing.NamedTuple):
    route: str
    shape: str
    fate: str

    @property
    def name(self) -> str:
        return '-'.join(self)

    @property
    def path(self) -> str:
        return f'/api/v1/repos/o/{self.name}/issues' if self.route == 'issues' else f'/{self.route}/{self.name}'

    @property
    def credential(self) -> dict[str, str]:
        """An account for each write, so that writes do not follow each other."""
        return {} if self.shape == 'anonymous' else {'Authorization': f'Bearer upgrade-test-{self.name}'}


def writes(mode: str) -> list[Write]:
    """To keep the fixture small, most shapes have only one fate."""
    def fates(route: str, shape: str) -> list[str]:
        if route == 'approved':
            return ['awaiting']
        return FATES if shape in ('form', 'crumb') else ['unknown']

    return [Write(route, shape, fate) for route, shape in itertools.product(ROUTES[mode], SHAPES)
            for fate in fates(route, shape) if route != 'repeatable' or shape == 'form']


class Gateway:
    """`counterfoil serve` or `counterfoil run` on the data directory in `home`."""

    def __init__(self, mode: str, home: pathlib.Path, env: dict[str, str]):
        self.shell, self.stack = Shell(home), contextlib.ExitStack()
        self.stack.callback(self.shell.stop)
        self.shell.variables.update(env)
        self.shell.env.update(env)
        self.mode, self.env = mode, env

    def __enter__(self) -> 'Gateway':
        with contextlib.ExitStack() as failing:
            failing.push(self.stack)
            self.serve() if self.mode == 'serve' else self.run()
            failing.pop_all()
        return self

    def __exit__(self, *_: object) -> None:
        self.stack.close()

    def serve(self) -> None:
        self.shell.data.parent.mkdir(parents=True, exist_ok=True)
        gate = Gate(self.shell.home, config=json.dumps({**SETTINGS, 'without_token': 'generate'}),
                    data=self.shell.data, env=self.env)
        self.stack.callback(gate.stop)
        self.port, self.prefix, self.headers = gate.start().port, '', {}

    def run(self) -> None:
        options = {'run': (), 'run-profile': ('--profile', 'gitea'), 'run-config': self.shell.configure(**SETTINGS)}
        run = self.shell.open(*options[self.mode], '--host', ORIGIN)
        self.port, self.prefix = run.port, f'http://{ORIGIN}'
        self.headers = {'Host': ORIGIN, 'Proxy-Authorization': run.authorization}

    def send(self, write: Write, path: str = '', at: int = 1) -> Connection:
        """Returns the connection. Actions ignore `at`, which is server-assigned."""
        headers = {**self.headers, 'Content-Type': 'application/json', **write.credential, **SHAPES[write.shape]}
        if write.fate == 'awaiting':
            headers['Prefer'] = 'wait=0'
        body = json.dumps({'title': 'a', 'at': at})
        if write.shape == 'form':
            body = f'title=a&at={at}&authenticity_token=c1&Jenkins-Crumb=c2'
        query = '?api_key=k1&_csrf=c1&page_token=p1' if write.shape == 'query' else ''
        connection = Connection(self.port)
        connection.send_request('POST', self.prefix + (path or write.path) + query, headers, body.encode())
        return connection


# In the order of recording, each with a server of its own name. `file_ticket` and `pay` are actions.
TOOLS = ['pay', 'send_mail', 'run_command', 'file_ticket', 'create_issue']
MCP_SETTINGS = {'mcp_servers': {'file_ticket': {}, 'pay': {}},
                'actions': {'ticket': {'tool': 'file_ticket/file_ticket', **STAMPED},
                            'pay': {'tool': 'pay/pay', **APPROVED}}}
NEED_APPROVAL = ['pay', 'send_mail']


def connect(host: Host, tool: str) -> Client:
    """A call's identity covers the server's directory, command and environment, except TERM_*. So those are fixed."""
    fixed = ('env', '-i', '-C', '/', f'TERM_PYTHON={sys.executable}', f'TERM_SERVER={SERVER}', f'TERM_HOME={host.home}')
    client = host.attach('--name', tool, *host.configure(**MCP_SETTINGS), '--approve', 'send_mail', '--wrap', '--',
                         '/bin/sh', '-c', 'exec "$TERM_PYTHON" -IS "$TERM_SERVER" "$TERM_HOME"', parent=fixed)
    client.request('initialize', protocolVersion='2025-11-25')
    client.send(method='notifications/initialized')
    return client


def arguments(fate: str, at: int = 1) -> dict[str, object]:
    return {'title': fate, 'at': at, 'hold': 1, '_csrf': 'c1', 'api_key': 'k1'}
