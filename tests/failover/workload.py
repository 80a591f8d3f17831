"""Clients that retry across gateways, and an upstream that does not deduplicate."""
import asyncio
import collections
import contextlib
import json
import random
import time
import zlib

from database import DEADLINE_SECONDS
from harness.client import build
from history import BUDGET, Effect, Reply, Write

CLIENTS = 240
TIMEOUT_SECONDS = 10
GENERATION = 250  # keys that share locks and a budget: an unknown operation blocks its lock for good

TEXT = {'type': 'string', 'required': True}
MONEY = {'type': 'money', 'currency': 'EUR', 'unit': 'minor', 'required': True, 'minimum': 1}
LOCK = {'on': ['lock'], 'scope': 'global', 'fencing': 'Fence'}
ACTIONS = {name: {'route': f'POST /{name}', 'fields': {'key': TEXT, **fields}, **rules} for name, fields, rules in [
    ('outbox', {}, {'dispatch': 'outbox'}),
    ('invoice', {'invoice': TEXT}, {'unique': {'by': ['invoice'], 'for': '1d', 'scope': 'global'}}),
    ('lock', {'lock': TEXT}, {'lock': LOCK}),
    ('queue', {'lock': TEXT}, {'lock': {**LOCK, 'held': 'queue'}}),
    ('payment', {'amount': MONEY}, {'opens_budget': {'id': 'response/id', 'amount': 'amount'}}),
    ('refund', {'payment': TEXT, 'amount': MONEY}, {'budget': {'of': 'payment', 'amount': 'amount'}}),
]}

# Each attempt of these has a new idempotency key or none, so only the business key stops a duplicate.
BY_KEY = {'unique': {'by': ['key']}}
BUSINESS_ACTIONS = {
    'order': {'route': 'POST /order', **BY_KEY},
    'hold_order': {'route': 'POST /hold_order', **BY_KEY},
    'lock': ACTIONS['lock'] | BY_KEY,
    'refund': ACTIONS['refund'] | BY_KEY,
    # Several writes have one invoice or receipt. The later ones are replayed for an invoice, and refused for a receipt.
    'invoice': ACTIONS['invoice'] | {'may_differ': ['key']},
    'receipt': {'route': 'POST /receipt', 'unique': {'by': ['receipt']}},
    # The upstream often fails these. A client that is told that the gateway will finish its write does not retry.
    'credit': {'route': 'POST /credit', **BY_KEY, 'finish': '1h', 'upstream': 'failing',
               'probe': {'get': '/credit/{key}', 'found': {'status': 200, 'as': 201}, 'absent': {'status': 404},
                         'settle': '3s', 'every': '500ms'}},
}
FILE = {'version': 2, 'undeclared': 'deny', 'accounts': {'from': 'credential'},
        'tokens': {'max_wait': '3s'},  # a blocked write must be answered before its client gives up
        'actions': ACTIONS | BUSINESS_ACTIONS | {name: {'route': f'POST /{name}'} for name in ('plain', 'hold')}}
MIX = {'plain': 44, 'outbox': 1, 'invoice': 3, 'lock': 2, 'queue': 1, 'refund': 2, 'order': 40, 'receipt': 3,
       'credit': 4}
# By attempt: whether the upstream executes a credit before it answers 500. Later attempts succeed.
CREDIT_FAULTS = [[], [True], [False], [False, False], [False, True]]
REFUSALS = {'lock-held', 'budget-exceeded', 'request-differs'}


async def polls(what):
    """Yields until the caller leaves the loop; fails at the deadline."""
    deadline = time.monotonic() + DEADLINE_SECONDS
    while time.monotonic() < deadline:
        yield
        await asyncio.sleep(0.1)
    raise AssertionError(f'timed out waiting for {what}')


async def until(condition, what):
    async for _ in polls(what):
        if condition():
            return


async def read_message(reader):
    first, *lines = (await reader.readuntil(b'\r\n\r\n'))[:-4].decode().lower().split('\r\n')
    headers = dict(line.split(': ', 1) for line in lines)
    return first, headers, await reader.readexactly(int(headers.get('content-length', 0)))


class Upstream:
    def __init__(self):
        self.effects = []
        self.held = {}  # by key: the event that releases the response to POST /hold
        self.responses = {}  # by key, for probes
        self.faults = {}  # by key: those that a credit has yet to meet

    async def serve(self, reader, writer):
        with contextlib.closing(writer), contextlib.suppress(OSError, EOFError, asyncio.CancelledError):
            while not reader.at_eof():
                status, response = await self.answer(*await read_message(reader))
                writer.write(b'HTTP/1.1 %d X\r\nContent-Type: application/json\r\n'
                             b'Content-Length: %d\r\n\r\n%s' % (status, len(response), response))

    async def answer(self, line, headers, body):
        method, path, _ = line.split()
        if method == 'get':
            found = self.responses.get(path.rpartition('/')[2])
            return (200, found) if found else (404, b'{}')
        request = json.loads(body)
        if path == '/credit':
            self.faults.setdefault(request['key'], list(CREDIT_FAULTS[zlib.crc32(body) % len(CREDIT_FAULTS)]))
        if not self.faults.get(request['key']):
            return 201, await self.execute(path, headers, request)
        if self.faults[request['key']].pop(0):
            await self.execute(path, headers, request)
        return 500, b'{}'

    async def execute(self, path, headers, request):
        # Canonical JSON, which is how the gateway stores what a probe finds.
        response = json.dumps({'effect': len(self.effects), 'id': request['key']}, separators=(',', ':')).encode()
        effect = Effect(request, response, int(headers.get('fence', 0)), time.monotonic())
        self.effects.append(effect)
        self.responses[request['key']] = response
        if path.startswith('/hold'):
            await self.held.setdefault(request['key'], asyncio.Event()).wait()
        elif 'lock' in request:
            await asyncio.sleep(0.05)
        effect.end = time.monotonic()
        return response


class Clients:
    def __init__(self, seed, ports):
        self.seed, self.ports = seed, ports
        self.writes, self.idle = [], collections.defaultdict(list)
        self.generated = 0
        self.quota = 0  # clients slow down once they have generated this many keys
        self.is_stopping = False
        self.promised = set()  # keys of the writes that a gateway said it would finish

    def add(self, kind, **request):
        self.writes.append(Write(f'/{kind}', {'key': f'{kind}-{len(self.writes)}', **request}))
        return self.writes[-1]

    def generate(self, rng):
        key = f'key-{self.generated}'
        generation, offset = divmod(self.generated, GENERATION)
        self.generated += 1
        kind = rng.choices(list(MIX), MIX.values())[0] if offset else 'payment'
        name = f'{generation}-{rng.randrange(2)}'
        fields = {'invoice': {'invoice': name}, 'lock': {'lock': name}, 'queue': {'lock': name},
                  'receipt': {'receipt': name}, 'payment': {'amount': BUDGET},
                  'refund': {'payment': f'key-{max(generation - 3, 0) * GENERATION}', 'amount': rng.randint(20, 60)}}
        return self.add(kind, key=key, **fields.get(kind, {}))

    def idempotency_header(self, write):
        key, attempt = write.request['key'], len(write.replies)
        if write.path[1:] not in BUSINESS_ACTIONS:
            return {'Idempotency-Key': key}
        return {'Idempotency-Key': f'{key}-{attempt}'} if (int(key[-1]) + attempt) % 2 else {}

    async def send(self, write, port):
        headers = {**self.idempotency_header(write), 'Content-Type': 'application/json'}
        reply, writer, idle = Reply(0, start=time.monotonic()), None, self.idle[port]
        while idle and idle[-1][0].at_eof():
            idle.pop()[1].close()
        try:
            async with asyncio.timeout(TIMEOUT_SECONDS):
                reader, writer = idle.pop() if idle else await asyncio.open_connection('127.0.0.1', port)
                writer.write(build('POST', write.path, headers, json.dumps(write.request).encode()))
                line, headers, body = await read_message(reader)
        except (OSError, EOFError):
            if writer:
                writer.close()
        else:
            idle.append((reader, writer))
            reply.status = int(line.split()[1])
            reply.state, reply.operation = headers.get('operation-state'), headers.get('operation-id')
            reply.body = body if reply.status == 201 else json.loads(body).get('type', '').rpartition(':')[2].encode()
            if b'"finish_by"' in body:
                self.promised.add(write.request['key'])
        reply.end = time.monotonic()
        write.replies.append(reply)
        return reply

    async def client(self, home):
        while not self.is_stopping:
            rng = random.Random(f'{self.seed}/{self.generated}')
            write = self.generate(rng)
            if rng.random() < 0.05:
                await asyncio.gather(*(self.send(write, port) for port in self.ports))
            else:
                await self.send(write, home)
            for attempt in range(8):
                if self.is_stopping or write.request['key'] in self.promised:
                    break
                if not (write.replies[-1].is_transient or rng.random() < 0.1):
                    break
                await asyncio.sleep(0.2 * attempt)
                await self.send(write, rng.choice(self.ports))
            if self.generated >= self.quota:
                await asyncio.sleep(2 - time.monotonic() % 2)

    async def run(self):
        await asyncio.gather(*(self.client(self.ports[i % len(self.ports)]) for i in range(CLIENTS)))

    def have_exercised_every_rule(self):
        seen = {write.path[1:] if reply.status in (201, 202) else reply.body.decode()
                for write in self.writes for reply in write.replies}
        return seen >= {*MIX, *REFUSALS} and self.promised

    async def retry(self, writes):
        """Retries each write until it gets a definite reply."""
        async def work(port):
            for write in remaining:
                async for _ in polls(write):
                    if not (await self.send(write, port)).is_transient:
                        break
        remaining = iter(writes)
        await asyncio.gather(*(work(self.ports[i % len(self.ports)]) for i in range(CLIENTS)))

    async def settle(self):
        """Retries every key. Only a write whose lock an unknown operation holds may stay queued."""
        await self.retry(self.writes)
        pending = [write for write in self.writes if write.replies[-1].state in ('queued', 'unknown')]
        async for _ in polls(pending):
            await self.retry(pending)
            pending[:] = [write for write in pending if write.replies[-1].state in ('queued', 'unknown')]
            blocked = {write.request.get('lock') for write in pending if write.replies[-1].state == 'unknown'} - {None}
            if all(write.replies[-1].state == 'unknown' or write.request.get('lock') in blocked for write in pending):
                return await self.retry(pending)
