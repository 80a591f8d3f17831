"""The payments API of outage.py. It records every payment, and deduplicates only by Idempotency-Key."""
import http.server
import json
import threading
import time
import urllib.parse

RESPONSE_SECONDS = 0.3  # between a payment and its response, so that a crash loses some responses


class Payments(http.server.ThreadingHTTPServer):
    """Its fault is one of:

    down      closes connections, also those of executed writes, so that nginx answers 502
    503, 429  answers every request with that status
    hang      holds every request, and executes it afterwards even if its client has left
    flaky     answers each hundredth write with 500, in turn after and before executing it
    """

    request_queue_size = 1024

    def __init__(self) -> None:
        super().__init__(('127.0.0.1', 0), Handler)
        self.changed = threading.Condition()
        self.fault = ''
        self.writes = 0
        self.payments: dict[str, dict[str, object]] = {}  # by idempotency key, or else by ID
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def set_fault(self, fault: str) -> None:
        with self.changed:
            self.fault = fault
            self.changed.notify_all()

    def payments_of(self, invoice: str) -> list[dict[str, object]]:
        with self.changed:
            return [payment for payment in self.payments.values() if payment['invoice_id'] == invoice]

    def execute(self, target: str, key: str | None, body: bytes) -> tuple[int, object]:
        path, _, query = target.partition('?')
        with self.changed:
            self.changed.wait_for(lambda: self.fault != 'hang')
            if self.fault in ('down', '503', '429'):
                return 429 if self.fault == '429' else 503, {'error': 'try again later'}
            if path != '/v1/payments':
                return 404, {'error': 'not found'}
            if not body:
                return 200, {'data': self.payments_of(urllib.parse.parse_qs(query)['invoice_id'][0])}
            self.writes += 1
            fails = self.fault == 'flaky' and self.writes % 100 == 50
            if fails and self.writes // 100 % 2:
                return 500, {'error': 'internal'}
            name = f'pay_{self.writes}'
            payment = self.payments.setdefault(key or name, {'id': name, **json.loads(body)})
            return (500, {'error': 'internal'}) if fails else (201, payment)


class Handler(http.server.BaseHTTPRequestHandler):
    server: Payments

    def do_POST(self) -> None:
        request = self.rfile.read(int(self.headers.get('Content-Length', 0)))
        status, document = self.server.execute(self.path, self.headers['Idempotency-Key'], request)
        if status == 201:
            time.sleep(RESPONSE_SECONDS)
        if self.server.fault == 'down':
            return
        body = json.dumps(document).encode()
        self.send_response_only(status)
        self.send_header('Content-Type', 'application/json')
        self.send_header('Content-Length', str(len(body)))
        try:
            self.end_headers()
            self.wfile.write(body)
        except ConnectionError:
            pass  # nginx has timed out, or its client has left

    do_GET = do_POST
