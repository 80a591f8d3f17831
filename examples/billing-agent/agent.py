#!/usr/bin/env python3
"""A scripted billing agent: it pays each due invoice, sends a receipt through MCP and marks the invoice paid.

It knows nothing of Counterfoil. It sends no idempotency keys, gets a new access token at each start, and tries each
step three times without reading the error.
"""
import argparse
import http.client
import itertools
import json
import secrets
import signal
import sys
import time
import urllib.request
from collections.abc import Callable
from typing import Any

TRIES, PAUSE_SECONDS = 3, 1
MCP_VERSION = '2025-06-18'


class Agent:
    def __init__(self, options: argparse.Namespace) -> None:
        self.options = options
        self.headers = {'Content-Type': 'application/json'}
        self.call_ids = itertools.count(1)

    def run(self) -> None:
        self.step(self.sign_in)
        self.step(self.connect)
        for number, invoice in enumerate(self.step(self.list_due), 1):
            payment = self.step(self.pay, invoice)
            if self.options.repeat and number == 2:
                payment = self.step(self.pay, invoice)
            self.step(self.send_receipt, invoice, payment)
            if self.options.crash and number == 2:
                sys.exit('crashed')
            self.step(self.mark_paid, invoice, payment)
            print(f'{invoice["id"]} is paid by {payment["id"]}', flush=True)

    def step(self, action: Callable[..., Any], *arguments: Any) -> Any:
        for attempt in range(TRIES):
            time.sleep(PAUSE_SECONDS if attempt else 0)
            signal.alarm(self.options.timeout)
            try:
                return action(*arguments)
            except (OSError, http.client.HTTPException, RuntimeError) as error:
                print(f'{action.__name__} failed: {error}', flush=True)
            finally:
                signal.alarm(0)
        sys.exit('gave up')

    def sign_in(self) -> None:
        grant = {'grant_type': 'client_credentials', 'client_id': 'billing-agent', 'client_secret': 'example'}
        self.headers['Authorization'] = 'Bearer ' + self.api('/oauth/token', grant)['access_token']

    def connect(self) -> None:
        self.call('initialize', protocolVersion=MCP_VERSION, capabilities={},
                  clientInfo={'name': 'billing-agent', 'version': '1'})
        self.mcp(method='notifications/initialized')
        self.call('tools/list')

    def list_due(self) -> Any:
        return self.api('/v1/invoices?status=due')['data']

    def pay(self, invoice: Any) -> Any:
        return self.api('/v1/payments', {'invoice_id': invoice['id'], 'amount': invoice['amount'],
                                         'memo': self.word('Monthly invoice')})

    def send_receipt(self, invoice: Any, payment: Any) -> None:
        self.call('tools/call', name='send_receipt',
                  arguments={'invoice_id': invoice['id'], 'text': self.word(f'Paid by {payment["id"]}')})

    def mark_paid(self, invoice: Any, payment: Any) -> None:
        self.api(f'/v1/invoices/{invoice["id"]}/paid', {'payment_id': payment['id']})

    def word(self, text: str) -> str:
        return f'{text} (draft {secrets.token_hex(4)})' if self.options.reword else text

    def api(self, path: str, body: Any = None) -> Any:
        return request(self.options.api + path, self.headers, body)

    def call(self, method: str, **params: Any) -> None:
        reply = self.mcp(id=next(self.call_ids), method=method, params=params)
        if 'error' in reply or reply['result'].get('isError'):
            raise RuntimeError(json.dumps(reply))

    def mcp(self, **message: Any) -> Any:
        headers = {**self.headers, 'Accept': 'application/json, text/event-stream', 'MCP-Protocol-Version': MCP_VERSION}
        return request(self.options.mcp, headers, {'jsonrpc': '2.0', **message})


def request(url: str, headers: dict[str, str], body: Any) -> Any:
    """Sends a POST or, without a body, a GET. Returns the response's JSON, or that of its last event."""
    data = None if body is None else json.dumps(body).encode()
    with urllib.request.urlopen(urllib.request.Request(url, data, headers)) as response:
        text = response.read().decode()
        if response.headers.get_content_type() == 'text/event-stream':
            text = [line for line in text.splitlines() if line.startswith('data:')][-1].removeprefix('data:')
    return json.loads(text or 'null')


def time_out(*_: object) -> None:
    raise TimeoutError('timed out')


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('--api', default='http://127.0.0.1:9100', metavar='URL')
    parser.add_argument('--mcp', default='http://127.0.0.1:9101/mcp', metavar='URL')
    parser.add_argument('--timeout', type=int, default=2, metavar='SECONDS', help='for each attempt (default: 2)')
    parser.add_argument('--repeat', action='store_true', help='pay the second invoice again after a success')
    parser.add_argument('--reword', action='store_true', help='word each attempt differently, as a model does')
    parser.add_argument('--crash', action='store_true', help='exit just before marking the second invoice paid')
    signal.signal(signal.SIGALRM, time_out)
    Agent(parser.parse_args()).run()


if __name__ == '__main__':
    main()
