"""A Streamable HTTP client, a remote server, and a gateway that wraps both kinds of server."""
import http.client
import http.server
import itertools
import json
import sys
import threading

from harness import mcp_peer
from harness.gate import Gate
from harness.mcp import PER_CONTENT, Host
from harness.versions import Version
from harness.waiting import WAIT_SECONDS

MODERN, LEGACY = '2026-07-28', '2025-11-25'
VERSIONS = [MODERN, LEGACY, '2025-06-18']
META = {mcp_peer.PREFIX + 'protocolVersion': MODERN, mcp_peer.PREFIX + 'clientCapabilities': {}}


class Exchange:
    """A request whose response is read on demand."""

    def __init__(self, port, method, path, body, headers):
        self.connection = http.client.HTTPConnection('127.0.0.1', port, timeout=WAIT_SECONDS)
        self.connection.request(method, path, body, {k: v for k, v in headers.items() if v is not None})
        self._response = None

    @property
    def response(self):
        self._response = self._response or self.connection.getresponse()
        return self._response

    @property
    def status(self):
        return self.response.status

    def next(self):
        """The next message; None at the end of an event stream."""
        if self.response.headers['Content-Type'] == 'application/json':
            return json.load(self.response)
        return next((json.loads(line[5:]) for line in self.response if line.startswith(b'data:')), None)

    def result(self):
        message = self.next()
        assert self.status == 200 and 'result' in message, message
        return message['result']

    def error(self):
        return self.status, self.next()['error']['code']

    def close(self):
        self.connection.close()


class HttpClient:
    def __init__(self, gate, server, version, key=None):
        self.gate, self.version, self.ids = gate, version, itertools.count(1)
        self.path = f'/.counterfoil/mcp/{server}'.rstrip('/')
        self.headers = {'Content-Type': 'application/json', 'Accept': 'application/json, text/event-stream',
                        'MCP-Protocol-Version': version, 'Authorization': key and f'Bearer {key}'}

    def send(self, method, body=None, headers=None):
        return Exchange(self.gate.port, method, self.path, body, {**self.headers, **(headers or {})})

    def post(self, headers=None, **message):
        return self.send('POST', json.dumps({'jsonrpc': '2.0', **message}, indent=1), headers)

    def request(self, method, headers=None, **params):
        if self.version == MODERN:
            params['_meta'] = {**META, **params.get('_meta', {})}
            headers = {'Mcp-Method': method, 'Mcp-Name': params.get('name'), **(headers or {})}
        self.last_id = next(self.ids)
        return self.post(headers, id=self.last_id, method=method, params=params)

    def initialize(self):
        return self.request('initialize', protocolVersion=self.version, capabilities={},
                            clientInfo={'name': 'test', 'version': '1'})

    def connect(self):
        if self.version != MODERN:
            exchange = self.initialize()
            assert exchange.result()['protocolVersion'] == self.version
            self.headers['Mcp-Session-Id'] = exchange.response.headers['Mcp-Session-Id']
            assert self.post(method='notifications/initialized').status == 202
        return self

    def begin(self, tool='write', meta=None, headers=None, **arguments):
        return self.request('tools/call', headers, name=tool, arguments=arguments, _meta=meta or {})

    def call(self, tool='write', meta=None, headers=None, **arguments):
        return self.begin(tool, meta, headers, **arguments).result()

    def pids(self):
        """Of the server and its supervisor."""
        return self.call('look')['structuredContent']['pids']


def event(message):
    lines = json.dumps(message, indent=1).splitlines()
    return ''.join(f'data: {line}\r\n' for line in lines) + '\r\n'


class RemoteHandler(http.server.BaseHTTPRequestHandler):
    def log_message(self, *_):
        pass

    def reply(self, status, pieces=(), media_type='text/event-stream', session=None):
        self.send_response(status)
        self.send_header('Content-Type', media_type)
        if session:
            self.send_header('Mcp-Session-Id', session)
        self.end_headers()
        for piece in pieces:
            self.wfile.write(piece.encode())

    def do_DELETE(self):
        self.server.sessions.discard(self.headers['Mcp-Session-Id'])
        self.reply(200)

    def do_GET(self):
        events = self.server.streams.pop(self.headers['Last-Event-ID'], None)
        self.reply(200 if events else 405, events or ())

    def do_POST(self):
        remote, session = self.server, self.headers['Mcp-Session-Id']
        body = self.rfile.read(int(self.headers['Content-Length']))
        remote.requests.append((self.path, self.headers))
        if session and session not in remote.sessions:
            return self.reply(404)
        message = remote.peer.record(body)
        replies = remote.peer.replies(message)
        if 'id' not in message or 'method' not in message:
            self.reply(202)
        elif message['method'] == 'tools/call':
            self.reply(*(remote.faults.pop(0)(replies) if remote.faults else (200, map(event, replies))))
        elif remote.is_modern_only and self.headers['MCP-Protocol-Version'] != MODERN:
            self.reply(400, ['{"jsonrpc":"2.0","id":null,"error":{"code":-32022,"message":""}}'], 'application/json')
        else:
            session = f'remote-{len(remote.requests)}' if message['method'] == 'initialize' else None
            remote.sessions |= {session} - {None}
            self.reply(200, [json.dumps(next(replies), indent=1)], 'application/json', session)


class Remote(http.server.ThreadingHTTPServer):
    """Each of `faults` turns the replies to one tool call into a status and the pieces of a body."""
    request_queue_size = 64

    def __init__(self, folder):
        super().__init__(('127.0.0.1', 0), RemoteHandler)
        self.peer, self.is_modern_only = mcp_peer.Peer(folder), False
        self.sessions, self.requests, self.faults, self.streams = set(), [], [], {}
        self.tls = None
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def get_request(self):
        connection, address = super().get_request()
        return self.tls.wrap_socket(connection, server_side=True) if self.tls else connection, address


class Site(Host):
    """A gateway with the servers `child` and `remote`, which record to the same file."""

    def __init__(self, home):
        super().__init__(home)
        self.remote = Remote(home)
        self.command = [sys.executable, '-IS', mcp_peer.__file__, str(home)]
        self.gate = Gate(home / 'gate', config='{"version": 2}')
        self.data = self.gate.data

    def use(self, clock):
        super().use(clock)
        self.gate.env.update(clock.env)

    def settings(self, child=None, upstream=None, **more):
        """Unless they have a `version` or `actions`, each server's tool `write` is declared by its content."""
        if 'version' not in more and self.gate.version is not Version.AS_WRITTEN:
            actions = {f'{name}.write': {'tool': f'{name}/write', **PER_CONTENT}
                       for name in more.get('mcp_servers', ('child', 'remote'))}
            more = {'version': 2, 'undeclared': 'record', 'accounts': {'from': 'credential'}, 'actions': actions} | more
            child = {'accounts': 'all', **(child or {})}
            upstream = {'accounts': 'all', 'pause': False, **(upstream or {})}  # a test may plan many faults
        return json.dumps({
            'threads': 2,
            'upstreams': {'crm': {'url': f'http://127.0.0.1:{self.remote.server_port}/mcp', **(upstream or {})}},
            'mcp_servers': {'child': {'command': self.command, **(child or {})}, 'remote': {'upstream': 'crm'}},
            **more})

    def start(self, **settings):
        self.gate.write_config(self.settings(**settings))
        self.gate.start()
        return self

    def client(self, server='child', version=MODERN, key=None):
        return HttpClient(self.gate, server, version, key).connect()

    def set_secret(self, name, value):
        self.gate.secrets.add(value)
        assert self.gate.operator(f'/api/secrets/{name}', 'PUT', {'value': value}).status < 300

    def operations(self):
        return self.gate.operator('/api/operations').json()['operations']

    def stop(self):
        super().stop()
        was_running = self.gate.is_running
        self.gate.stop()
        self.remote.shutdown()
        self.remote.server_close()
        print(self.gate.tail())  # shown if the test fails
        assert not was_running or self.gate.process.returncode == 0
