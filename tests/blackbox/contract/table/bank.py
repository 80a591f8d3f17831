"""An upstream that takes the same writes over HTTP and as MCP tool calls, and deduplicates nothing."""
import collections
import json
import urllib.parse
import uuid

from harness.remote_mcp import RemoteServer, message, methods_of, respond, tool
from harness.upstream import WAIT_MAX, Hold

LOST = 0  # in place of a status: the connection closes without a response


class Plan(Hold):
    """The response to one write. It is sent at once, unless `is_held`."""

    def __init__(self, status=201, body=None, is_held=False):
        super().__init__()
        self.status, self.body = status, {'id': f'pay_{uuid.uuid4().hex}'} if body is None else body
        if not is_held:
            self.release()


class Bank(RemoteServer):
    def __init__(self, tools):
        super().__init__()
        self.pages = [[*map(tool, tools), tool('find', readOnlyHint=True)]]
        self.default = self.serve
        self.plans = collections.deque()
        self.writes = []                                # (request, plan)
        self.found = {}                                 # by invoice: what a search returns; otherwise it fails
        self.searches = collections.defaultdict(list)   # by invoice: the credential of each

    def will(self, *arguments, **options):
        self.plans.append(plan := Plan(*arguments, **options))
        return plan

    def serve(self, exchange):
        request = exchange.request
        if request.path == '/mcp':
            return self.serve_mcp(exchange)
        if request.method == 'GET':
            status, body = self.search(request, urllib.parse.urlsplit(request.target).query.partition('=')[2])
        else:
            status, body = self.write(request)
        if status == LOST:
            return exchange.close()
        exchange.answer(status, [('Content-Type', 'application/json')], json.dumps(body).encode())

    def serve_mcp(self, exchange):
        if methods_of(exchange.request) != ['tools/call']:
            return respond(exchange)
        call = exchange.request.json()
        if call['params']['name'] == 'find':
            status, body = self.search(exchange.request, call['params']['arguments']['invoice'])
        else:
            status, body = self.write(exchange.request)
        if status == LOST:
            return exchange.close()
        if status in (401, 429):
            return exchange.answer(status, [('Content-Type', 'application/json')], json.dumps(body).encode())
        result = {'content': [{'type': 'text', 'text': json.dumps(body)}], 'structuredContent': body}
        self.send(exchange, message(id=call['id'], result=result | ({'isError': True} if status >= 400 else {})))

    def write(self, request):
        plan = self.plans.popleft() if self.plans else Plan()
        self.writes.append((request, plan))
        plan.entered.set()
        plan.released.wait(WAIT_MAX)
        return plan.status, plan.body

    def search(self, request, invoice):
        self.searches[invoice].append(request.get('Authorization'))
        return (200, {'data': self.found[invoice]}) if invoice in self.found else (503, {})
