"""What version 1 stored under release 0.10.0, on both stores, and a client that retries it at each entrance.

record_stored_v1.py made the archives. Each has a folder for every recording. The clocks of the program and of its
database are set to the time of that recording, so nothing in it ages.
"""
import contextlib
import json
import pathlib
import subprocess
import sys
import time
import types
import uuid
from collections.abc import Iterator
from typing import Any

from harness.changes import result_of
from harness.client import Connection
from harness.clock import WALL, Clock
from harness.gate import Gate
from harness.mcp import SERVER, outcome
from harness.mcp_http import MODERN
from harness.ports import reserve
from harness.postgres import ON_POSTGRES, STORE, psql, run, sql, store_settings
from harness.remote_mcp import RemoteClient
from harness.run import Shell
from harness.upstream import Upstream, answer, behaviour

from .scenario import ORIGIN, start_upstream

Settings = dict[str, Any]

ARCHIVE = pathlib.Path(__file__).with_name(f'version-1-0.10.0-{STORE}.tar.xz')
PATH = '/shops/7/pay'
FIRST = {'invoice': 'A', 'part': 1, 'amount': 49}
ROUTE = {'route': 'POST /shops/{shop}/pay'}
REMOTE = {'upstreams': {'api': {'url': f'http://{ORIGIN}/mcp'}}, 'mcp_servers': {'shop': {'upstream': 'api'}}}
# The gateway reads the time through both functions.
DATABASE_CLOCK = '''
    CREATE OR REPLACE FUNCTION public.clock_timestamp() RETURNS timestamptz LANGUAGE sql
    RETURN pg_catalog.clock_timestamp() + interval '{seconds} seconds';
    CREATE OR REPLACE FUNCTION counterfoil.clock_ms() RETURNS bigint LANGUAGE sql
    RETURN (date_part('epoch', public.clock_timestamp()) * 1000)::bigint;
    ALTER DATABASE {name} SET search_path = public, pg_catalog'''


def tool(*by: str) -> Settings:
    return {'undeclared': 'record', 'mcp_servers': {'shop': {}},
            'actions': {'pay': {'tool': 'shop/write', 'unique': {'by': by, 'for': 'forever'}}}}


class Site(Shell):
    """One data directory, and a client at one entrance: serve, proxy, run, wrapped or remote."""

    def __init__(self, home: pathlib.Path, upstream: Upstream, entrance: str) -> None:
        super().__init__(home)
        self.upstream, self.entrance = upstream, entrance
        self.gate: Gate | None = None
        self.headers: dict[str, str] = {}
        self.said = ''  # the last response

    def file(self, settings: Settings, **default: object) -> Settings:
        settings = {'upstreams': {'default': {'url': f'http://{ORIGIN}', 'hosts': [ORIGIN], **default}}, **settings}
        return {name: value for name, value in settings.items() if value}

    def new_gate(self, file: Settings) -> Gate:
        return Gate(self.home / 'serve', config=file, data=self.data, env=self.env)

    def begin(self, file: Settings, *options: str) -> None:
        self.end()
        self.headers = {'Content-Type': 'application/json', 'X-Merchant-Id': 'm1', 'X-Zone': 'eu'}
        if self.entrance == 'wrapped':
            self.wrap_server(*self.configure(**file), *options)
            return
        if self.entrance in ('serve', 'proxy'):
            proxy = f'127.0.0.1:{reserve()}'
            self.serve(file | ({'proxy': {'listen': proxy}} if self.entrance == 'proxy' else {}))
        if self.entrance != 'serve':
            run = self.open(*(('--gateway', f'http://{proxy}') if self.gate else self.configure(**file)), *options)
            self.last_run, self.port, self.origin = run, run.port, f'http://{ORIGIN}'
            self.headers |= {'Host': ORIGIN, 'Proxy-Authorization': run.authorization}
            self.client = RemoteClient(run, types.SimpleNamespace(host=ORIGIN, tls=None), MODERN)

    def refusal(self, file: Settings) -> str:
        """Why the file does not load; or an empty string."""
        self.end()
        if self.entrance not in ('serve', 'proxy'):
            ran = self.under(self.configure(**file), ['true'])
            return str(ran.stderr) if ran.returncode else ''
        try:
            self.begin(file)
        except AssertionError as error:
            return str(error)
        return ''

    def wrap_server(self, *options: object) -> None:
        """The server's identity is the same on every machine."""
        fixed = ('env', '-i', '-C', '/', f'TERM_PYTHON={sys.executable}', f'TERM_SERVER={SERVER}',
                 f'TERM_HOME={self.home}')
        if 'CLOCK_CONTROL' in self.env:  # a run starts the gateway with the clock, whose variables would count
            self.under(options[:2], ['true'])
        self.client = self.attach(*options, '--wrap', '--', '/bin/sh', '-c',
                                  'exec "$TERM_PYTHON" -IS "$TERM_SERVER" "$TERM_HOME"', parent=fixed)

    def serve(self, file: Settings) -> None:
        self.data.parent.mkdir(parents=True, exist_ok=True)
        self.gate = self.new_gate(file).start()
        self.port, self.origin = self.gate.port, ''
        if file.get('accounts', {}).get('from', 'key' if 'version' in file else '') == 'key':
            self.variables['COUNTERFOIL_KEY'] = self.headers['Counterfoil-Key'] = self.gate.key('shop', 'a')['key']

    def pay(self, token: str = 'first', key: str | None = None, *, method: str = 'POST', path: str = PATH,
            **fields: object) -> str | int:
        """'sent', 'replayed', or what stopped it. An HTTP write gets a new idempotency key, unless `key` is ''."""
        if self.entrance in ('wrapped', 'remote'):
            return self.call(token, key, FIRST | fields)
        headers = {'Authorization': f'Bearer {token}'}
        if key != '':
            headers['Idempotency-Key'] = key or str(uuid.uuid4())
        return self.send(method, path, headers, json.dumps(FIRST | fields).encode())

    def send(self, method: str, path: str, headers: dict[str, str], body: bytes) -> str | int:
        def send() -> int:
            with Connection(self.port) as connection:
                response = connection.request(method, self.origin + path, self.headers | headers, body)
            self.said = response.body.decode()
            return int(response.status)

        return result_of(self.upstream, send)

    def call(self, token: str, key: str | None, arguments: Settings) -> str | int:
        params = {'name': 'write', 'arguments': arguments} | ({'idempotencyKey': key} if key else {})

        def send() -> int:
            result = self.client.ask('tools/call', **params).result()
            self.said = json.dumps(result)
            return 403 if result.get('isError') else 200

        if self.entrance == 'remote':
            self.client.headers['Authorization'] = f'Bearer {token}'
            return result_of(self.upstream, send)
        before = self.effects()
        result = self.client.request('tools/call', **params)
        self.said = json.dumps(result)
        return 'sent' if self.effects() > before else outcome(result)

    def op(self, *arguments: object) -> Any:
        return self.ask('op', *arguments, '--data', self.data)

    def end(self) -> None:
        self.stop()
        self.clients.clear()
        if self.gate:
            self.gate.stop()


def return_tool_result(exchange: Any) -> None:
    result = {'jsonrpc': '2.0', 'id': exchange.request.json()['id'], 'result': {'content': []}}
    answer(200, body=json.dumps(result).encode())(exchange)


@contextlib.contextmanager
def new_site(home: pathlib.Path, entrance: str, kind: type[Site] = Site) -> Iterator[Site]:
    upstream = start_upstream()
    upstream.always('/mcp', behaviour(return_tool_result))
    site = kind(home, upstream, entrance)
    try:
        yield site
    finally:
        site.end()
        upstream.stop()


def unpack(archive: pathlib.Path, name: str, data: pathlib.Path) -> None:
    data.mkdir(0o700, parents=True)
    subprocess.run(['tar', '--no-same-owner', '--strip-components=1', '-xpf', archive, '-C', data, name], check=True)


@contextlib.contextmanager
def recorded(home: pathlib.Path, name: str, seconds_later: int = 5, archive: pathlib.Path = ARCHIVE,
             kind: type[Site] = Site) -> Iterator[Site]:
    """A site with that recording. The first word of its name is its entrance."""
    with new_site(home, name.partition('-')[0], kind) as site:
        unpack(archive, name, site.data)
        seconds = int((site.data / 'recorded-at').read_text()) + seconds_later - round(time.time())
        if ON_POSTGRES:
            url = store_settings(site.data)['store']
            run(psql(), '-Xq1', '-v', 'ON_ERROR_STOP=1', '-f', site.data / 'database.sql', url)
            sql(url, 'UPDATE counterfoil.store SET location = counterfoil.location();' +  # or writes are paused
                DATABASE_CLOCK.format(seconds=seconds, name=url.rpartition('/')[2]))
        else:
            clock = Clock(home)
            clock.fields[WALL] += seconds * 10 ** 9
            site.use(clock)
        yield site
