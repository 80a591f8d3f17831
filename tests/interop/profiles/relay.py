"""The upstream of all trials of one profile. It gives each request to its account's API, and injects faults."""
import base64
import contextlib
import gzip
import json
import re
import threading
import traceback
import uuid

from harness.upstream import Upstream

from .apis.base import Reply

CREDENTIAL_HEADERS = ('Authorization', 'Private-Token', 'X-API-Key')
LOST_REQUEST, LOST_RESPONSE = 'lost-request', 'lost-response'
COMPRESS_FROM_BYTES = 1024


class Relay(Upstream):
    def __init__(self):
        super().__init__()
        self.accounts, self.default = {}, self.dispatch

    def open_account(self, api):
        """Every credential that contains the account's name is valid for it."""
        account = Account(api)
        self.accounts[account.name] = account
        return account

    def dispatch(self, exchange):
        credential = credential_of(exchange.request)
        reply = self.accounts[re.search(r'account[0-9a-f]{12}', credential)[0]].handle(exchange.request)
        if reply:
            send(exchange, reply)
        else:
            exchange.close()


class Account:
    def __init__(self, api):
        self.api, self.name, self.lock = api, f'account{uuid.uuid4().hex[:12]}', threading.Lock()
        self.fault, self.is_lasting = None, False
        self.log, self.crashes = [], []
        self.faulted = None  # the last request that met a fault

    @contextlib.contextmanager
    def failing(self, fault, is_lasting=False):
        """The next write meets `fault`, or all writes in the block do. It is a loss, or a function for the Reply."""
        self.fault, self.is_lasting = fault, is_lasting
        yield
        assert is_lasting or not self.fault, 'no request met the fault'
        self.fault = None

    def handle(self, request):
        """The Reply, or None to close the connection."""
        with self.lock:
            fault = self.fault if self.api.is_write(request) else None
            if fault:
                self.faulted, self.fault = request, fault if self.is_lasting else None
            try:
                reply = fault(request) if callable(fault) else fault != LOST_REQUEST and self.api.respond(request)
            except Exception:
                self.crashes.append(traceback.format_exc())
                reply = Reply(500)
            self.log.append(f'{request.method} {request.target} {request.get("Via", "")}: {reply and reply.status}'
                            f' {fault if isinstance(fault, str) else ""}')
            return None if fault in (LOST_REQUEST, LOST_RESPONSE) else reply


def credential_of(request):
    value = next(filter(None, map(request.get, CREDENTIAL_HEADERS)))
    return base64.b64decode(value.removeprefix('Basic ')).decode() if value.startswith('Basic ') else value


def send(exchange, reply):
    body = reply.body if isinstance(reply.body, bytes) else json.dumps(reply.body).encode()
    headers = {'Content-Type': 'application/json', **reply.headers} if body else dict(reply.headers)
    if len(body) >= COMPRESS_FROM_BYTES and 'gzip' in exchange.request.get('Accept-Encoding', ''):
        body, headers['Content-Encoding'] = gzip.compress(body, 1), 'gzip'
    exchange.answer(reply.status, headers.items(), body)
