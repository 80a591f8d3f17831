#!/usr/bin/env python3
"""A mock billing API on port 9100 and a mock MCP server on port 9101. Neither detects duplicates.

Each start, and each POST /reset, creates three new invoices. The second one meets the chosen fault, once. Every effect
is printed.
"""
import argparse
import contextlib
import http.server
import json
import re
import secrets
import sys
import threading
import time
import urllib.parse
from typing import Any

API_PORT, MCP_PORT = 9100, 9101
SLOW_SECONDS = 4  # longer than the agent's timeout
FAULTS = ('slow-payment', 'slow-receipt', 'lost-response', 'payment-503', 'marking-503')
TOOL = {'name': 'send_receipt', 'description': 'Email the receipt for an invoice.', 'inputSchema': {
    'type': 'object', 'required': ['invoice_id', 'text'],
    'properties': {'invoice_id': {'type': 'string'}, 'text': {'type': 'string'}}}}

Response = tuple[int, Any]


class Billing:
    def __init__(self, fault: str) -> None:
        self.fault = fault
        self.reset()

    def reset(self) -> None:
        batch = secrets.token_hex(3)
        self.invoices = {f'inv_{batch}_{number}': number * 1000 for number in (1, 2, 3)}
        self.faults = {(self.fault, f'inv_{batch}_2')}
        self.tokens: set[str] = set()
        self.payments: list[Any] = []
        self.receipts: list[Any] = []
        self.paid_by: dict[str, str] = {}

    def handle(self, method: str, target: str, token: str, body: Any) -> Response:
        url = urllib.parse.urlsplit(target)
        route = f'{method} {url.path}'
        if route == 'POST /reset':
            self.reset()
            return 200, None
        if route == 'POST /oauth/token':
            self.tokens.add(token := secrets.token_hex(16))
            return 200, {'access_token': token, 'token_type': 'Bearer', 'expires_in': 3600}
        if token not in self.tokens:
            return 401, {'error': 'sign in first'}
        if route == 'GET /v1/invoices':
            return 200, {'data': [{'id': invoice, 'amount': amount} for invoice, amount in self.invoices.items()
                                  if invoice not in self.paid_by]}
        if route == 'GET /v1/payments':
            wanted = urllib.parse.parse_qs(url.query).get('invoice_id', list(self.invoices))
            return 200, {'data': [payment for payment in self.payments if payment['invoice_id'] in wanted]}
        if route == 'POST /v1/payments':
            return self.pay(body['invoice_id'], body)
        if match := re.fullmatch(r'POST /v1/invoices/(\w+)/paid', route):
            return self.mark_paid(match[1], body['payment_id'])
        return self.mcp(body) if route == 'POST /mcp' else (404, {'error': 'not found'})

    def pay(self, invoice: str, fields: Any) -> Response:
        if self.meets('payment-503', invoice):
            return 503, {'error': 'unavailable'}
        payment = {**fields, 'id': f'pay_{len(self.payments) + 1}'}
        record('payment', self.payments, payment)
        if self.meets('slow-payment', invoice):
            self.stall()
        if self.meets('lost-response', invoice):
            raise ConnectionAbortedError
        return 201, payment

    def mark_paid(self, invoice: str, payment: str) -> Response:
        if self.meets('marking-503', invoice):
            return 503, {'error': 'unavailable'}
        self.paid_by[invoice] = payment
        print(f'{invoice}: marked paid', flush=True)
        return 200, {'id': invoice, 'status': 'paid'}

    def mcp(self, message: Any) -> Response:
        if 'id' not in message:
            return 202, None
        reply = {'jsonrpc': '2.0', 'id': message['id']}
        if message['method'] == 'initialize':
            reply['result'] = {'protocolVersion': '2025-06-18', 'capabilities': {'tools': {}},
                               'serverInfo': {'name': 'mail', 'version': '1'}}
        elif message['method'] == 'tools/list':
            reply['result'] = {'tools': [TOOL]}
        elif message['method'] == 'tools/call' and message['params']['name'] == TOOL['name']:
            reply['result'] = self.send_receipt(message['params']['arguments'])
        else:
            reply['error'] = {'code': -32601, 'message': 'Unknown method or tool'}
        return 200, reply

    def send_receipt(self, receipt: Any) -> Any:
        record('receipt', self.receipts, receipt)
        if self.meets('slow-receipt', receipt['invoice_id']):
            self.stall()
        return {'content': [{'type': 'text', 'text': 'Sent'}]}

    def meets(self, fault: str, invoice: str) -> bool:
        is_due = (fault, invoice) in self.faults
        self.faults.discard((fault, invoice))
        return is_due

    def stall(self) -> None:
        time.sleep(SLOW_SECONDS)


def record(kind: str, effects: list[Any], effect: Any) -> None:
    is_duplicate = any(earlier['invoice_id'] == effect['invoice_id'] for earlier in effects)
    effects.append(effect)
    print(f'{effect["invoice_id"]}: {"DUPLICATE " if is_duplicate else ""}{kind}', flush=True)


class Handler(http.server.BaseHTTPRequestHandler):
    server: 'Server'

    def do_POST(self) -> None:
        with contextlib.suppress(ConnectionError):
            status, reply = self.execute()
            body = b'' if reply is None else json.dumps(reply).encode()
            self.send_response_only(status)
            self.send_header('Content-Type', 'application/json')
            self.send_header('Content-Length', str(len(body)))
            self.end_headers()
            self.wfile.write(body)

    do_GET = do_POST

    def execute(self) -> Response:
        token = self.headers.get('Authorization', '').removeprefix('Bearer ')
        try:
            body = json.loads(self.rfile.read(int(self.headers.get('Content-Length', 0))) or '{}')
            return self.server.billing.handle(self.command, self.path, token, body)
        except (KeyError, TypeError, ValueError) as error:
            return 400, {'error': repr(error)}


class Server(http.server.ThreadingHTTPServer):
    def __init__(self, port: int, billing: Billing) -> None:
        super().__init__(('127.0.0.1', port), Handler)
        self.billing = billing
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('fault', nargs='?', choices=FAULTS)
    billing = Billing(parser.parse_args().fault or '')
    for port in (API_PORT, MCP_PORT):
        try:
            Server(port, billing)
        except OSError as error:
            sys.exit(f'cannot listen on port {port}: {error.strerror}')
    print('Due:', *billing.invoices, flush=True)
    with contextlib.suppress(KeyboardInterrupt):
        threading.Event().wait()


if __name__ == '__main__':
    main()
