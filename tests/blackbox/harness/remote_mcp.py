"""A Streamable HTTP server, and a client that reaches it through the proxy of a run."""
import collections
import gzip
import http.client
import itertools
import json
import urllib.parse

from harness.mcp_http import LEGACY, MODERN
from harness.upstream import Hold, Upstream, behaviour, held
from harness.waiting import WAIT_SECONDS

JSON, SSE = 'application/json', 'text/event-stream'
CAPABILITIES = {'tools': {'listChanged': True}, 'tasks': {'requests': {'tools': {'call': {}}}},
                'extensions': {'test.example/future': {}}}


def tool(name, **annotations):
    return {'name': name, 'inputSchema': {'type': 'object'}, **({'annotations': annotations} if annotations else {})}


def message(**fields):
    return {'jsonrpc': '2.0', **fields}


def event(content, id=None):
    return (f'id: {id}\n' if id else '').encode() + f'event: message\ndata: {json.dumps(content)}\n\n'.encode()


def open_stream(exchange, headers=()):
    exchange.answer(200, [('Content-Type', SSE), ('Transfer-Encoding', 'chunked'), *headers], length=False)


def send_chunks(exchange, *chunks):
    """An empty chunk ends the response."""
    exchange.send(b''.join(b'%x\r\n%s\r\n' % (len(chunk), chunk) for chunk in chunks))


def returns(**fields):
    """A behaviour: a JSON-RPC response with this `result` or `error`."""
    return behaviour(
        lambda exchange: exchange.upstream.send(exchange, message(id=exchange.request.json()['id'], **fields)), True)


class RemoteServer(Upstream):
    """Serves MCP at every path. Each call's result is unique: "result 1", "result 2" and so on."""

    def __init__(self, tls=None, listening=True):
        super().__init__(tls, listening)
        self.media_type, self.is_compressed, self.has_sessions = JSON, False, True
        self.pages = [[tool('create_issue'), tool('update_issue'), tool('get_issue')]]
        self.scripts = collections.defaultdict(collections.deque)
        self.sessions = itertools.count(1)
        self.host = urllib.parse.urlsplit(self.url).netloc
        self.default = self._dispatch

    def on(self, method, *behaviours):
        """Queues behaviours of harness.upstream for a JSON-RPC method, or for GET or DELETE."""
        self.scripts[method].extend(behaviours)

    def hold(self, method='tools/call'):
        hold = Hold()
        self.on(method, held(hold, respond))
        return hold

    def received(self, method):
        return [request for request in self.seen() if method in methods_of(request)]

    def calls(self):
        """The number of tool calls that were executed."""
        return sum(methods_of(request).count('tools/call') for request in self.seen() if request.is_effect)

    def response_to(self, request):
        method, params = request['method'], request.get('params', {})
        if method == 'initialize':
            result = {'protocolVersion': params['protocolVersion'], 'capabilities': CAPABILITIES,
                      'serverInfo': {'name': 'tracker', 'version': '1'}}
        elif method == 'server/discover':
            result = {'supportedVersions': ['2099-01-01', MODERN], 'capabilities': CAPABILITIES}
        elif method == 'tools/list':
            page = int(params.get('cursor', 0))
            result = {'tools': self.pages[page], **({'nextCursor': str(page + 1)} if self.pages[page + 1:] else {})}
        elif method == 'tools/call':
            result = {'content': [{'type': 'text', 'text': f'result {next(self.numbers)}'}]}
        else:
            result = {}
        return message(id=request['id'], result=result)

    def send(self, exchange, content, headers=()):
        body = event(content) if self.media_type == SSE else json.dumps(content).encode()
        if self.is_compressed and 'gzip' in exchange.request.get('Accept-Encoding', ''):
            body, headers = gzip.compress(body), [*headers, ('Content-Encoding', 'gzip')]
        if self.media_type == SSE:
            open_stream(exchange, headers)
            send_chunks(exchange, body[:30], body[30:], b'')
        else:
            exchange.answer(200, [('Content-Type', JSON), *headers], body)

    def _dispatch(self, exchange):
        script = self.scripts[methods_of(exchange.request)[0]]
        act = script.popleft() if script else respond
        exchange.request.is_effect = getattr(act, 'works', True)
        act(exchange)


def content_of(request):
    return json.loads(gzip.decompress(request.body) if request.get('Content-Encoding') else request.body)


def methods_of(request):
    """A JSON-RPC response has the method None."""
    content = content_of(request) if request.body else {'method': request.method}
    return [each.get('method') for each in (content if isinstance(content, list) else [content])]


def respond(exchange):
    """The server's normal behaviour."""
    server, request = exchange.upstream, exchange.request
    if not request.body:
        return exchange.answer(405 if request.method == 'GET' else 200)
    content = content_of(request)
    if isinstance(content, list):
        return server.send(exchange, [server.response_to(each) for each in content])
    if not {'id', 'method'} <= content.keys():
        return exchange.answer(202)
    is_new = content['method'] == 'initialize' and server.has_sessions
    server.send(exchange, server.response_to(content),
                [('Mcp-Session-Id', f'session-{next(server.sessions)}')] if is_new else [])


respond.works = True


class Pending:
    """A request that has been sent on a connection of its own."""

    def __init__(self, connection, content):
        self.connection, self.content = connection, content
        self.response = self.stream = self.last_event_id = None

    def head(self):
        if not self.response:
            self.stream = self.response = self.connection.getresponse()
            if self.response.headers['Content-Encoding'] == 'gzip':
                self.stream = gzip.open(self.response)
        return self.response

    @property
    def status(self):
        return self.head().status

    def messages(self):
        """Yields each message as it arrives."""
        if self.head().headers.get_content_type() != SSE:
            yield json.load(self.stream)
            return
        for line in self.stream:
            name, _, value = line.decode().strip().partition(':')
            if name == 'id':
                self.last_event_id = value.strip()
            elif name == 'data' and value:
                yield json.loads(value)

    def reply(self):
        """The last message, which must be the response to this request."""
        assert self.status == 200, self.stream.read()
        *_, last = self.messages()
        assert last['id'] == self.content['id']
        return last

    def result(self):
        return self.reply()['result']

    def close(self):
        if self.response:
            self.response.close()
        self.connection.close()


class RemoteClient:
    """Like the SDKs, each client counts its request ids from the start."""

    def __init__(self, run, server, revision=LEGACY, token='ann', path='/mcp'):
        self.run, self.server, self.revision, self.path = run, server, revision, path
        self.ids = itertools.count()
        self.headers = {'Content-Type': JSON, 'Accept': f'{JSON}, {SSE}', 'Accept-Encoding': 'gzip',
                        'Authorization': f'Bearer {token}'}

    def connect(self):
        if self.revision >= MODERN:
            self.greeting = self.ask('server/discover').result()
            return self
        pending = self.ask('initialize', protocolVersion=self.revision, capabilities={'tasks': {}, 'elicitation': {}},
                           clientInfo={'name': 'agent', 'version': '1'})
        self.greeting = pending.result()
        if session := pending.head().headers['Mcp-Session-Id']:
            self.headers['Mcp-Session-Id'] = session
        if self.revision > '2025-03-26':
            self.headers['MCP-Protocol-Version'] = self.revision
        assert self.send(message(method='notifications/initialized')).status == 202
        return self

    def send(self, content=None, headers=(), method='POST'):
        address, headers = ('127.0.0.1', self.run.port), {**self.headers, **dict(headers)}
        if self.server.tls:
            connection = http.client.HTTPSConnection(*address, timeout=WAIT_SECONDS, context=self.run.context())
        else:
            connection = http.client.HTTPConnection(*address, timeout=WAIT_SECONDS)
        connection.set_tunnel(self.server.host, headers={'Proxy-Authorization': self.run.authorization})
        body = json.dumps(content) if isinstance(content, (dict, list)) else content
        connection.request(method, self.path, body, headers)
        return Pending(connection, content)

    def ask(self, method, **params):
        headers = {}
        if self.revision >= MODERN:
            headers = {'MCP-Protocol-Version': self.revision, 'Mcp-Method': method,
                       **({'Mcp-Name': params['name']} if 'name' in params else {})}
            params['_meta'] = {'io.modelcontextprotocol/protocolVersion': self.revision,
                               'io.modelcontextprotocol/clientCapabilities': {}, **params.get('_meta', {})}
        return self.send(message(id=next(self.ids), method=method, params=params), headers)

    def tools(self):
        """The tools of all pages."""
        pages = [self.ask('tools/list').result()]
        for _ in self.server.pages[1:]:
            pages.append(self.ask('tools/list', cursor=pages[-1]['nextCursor']).result())
        return [each for page in pages for each in page['tools']]

    def call_message(self, name='create_issue', **params):
        return message(id=next(self.ids), method='tools/call',
                       params={'name': name, 'arguments': {'title': 'a'}, **params})

    def begin(self, name='create_issue', title='a', **params):
        return self.ask('tools/call', name=name, arguments={'title': title}, **params)

    def call(self, name='create_issue', title='a', **params):
        return self.begin(name, title, **params).result()

    def abandon(self, name='create_issue'):
        """Disconnects while the server works on a call. Returns the hold that lets the server finish."""
        hold = self.server.hold()
        pending = self.begin(name)
        hold.wait_entered()
        pending.close()
        self.ask('ping').result()  # by now, the gateway has seen the disconnect
        return hold
