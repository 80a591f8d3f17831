"""Clients that pay invoices through the service. They send no idempotency key, and retry until they succeed."""
import contextlib
import http.client
import itertools
import json
import threading
import time
from collections.abc import Iterator

from harness.waiting import eventually

from machine import SECONDS

WORKERS = 2
ROUNDS_MAX = 10_000
PAUSE_SECONDS = 0.1


def request(port: int, path: str, body: str | None = None, key: str = '') -> tuple[int, bytes]:
    with contextlib.closing(http.client.HTTPConnection('127.0.0.1', port, timeout=SECONDS)) as connection:
        headers = {'Authorization': f'Bearer {key}', 'Content-Type': 'application/json'} if key else {}
        connection.request('POST' if body else 'GET', path, body, headers)
        response = connection.getresponse()
        return response.status, response.read()


class Clients:
    def __init__(self, key: str) -> None:
        self.key = key
        self.paid: dict[str, bytes] = {}  # each invoice's first response
        self.faults: list[str] = []
        self.takes_new = True
        self.open: set[str] = set()
        self.lock = threading.Lock()
        self.is_stopping = threading.Event()
        self.threads = [threading.Thread(target=self.work, args=[number]) for number in range(WORKERS)]
        for thread in self.threads:
            thread.start()

    def pay(self, invoice: str) -> tuple[int, bytes]:
        return request(8080, '/v1/payments', json.dumps({'invoice_id': invoice, 'amount': 100}), self.key)

    def attempt(self, invoice: str) -> bool:
        try:
            status, body = self.pay(invoice)
        except ConnectionError:
            return False
        if status == 201 and self.paid.setdefault(invoice, body) == body:
            return True
        if status != 503:
            self.faults.append(f'{invoice}: {status} {body!r}')
        return False

    def work(self, number: int) -> None:
        """Each round works on a new invoice, retries the first one, and checks health as a balancer does."""
        names = (f'inv-{number}-{serial}' for serial in itertools.count())
        invoice = ''
        for _ in range(ROUNDS_MAX):
            with self.lock:
                if not invoice and self.takes_new:
                    self.open.add(invoice := next(names))
            if invoice and self.attempt(invoice):
                self.open.remove(invoice)
                invoice = ''
            if f'inv-{number}-0' in self.paid:
                self.attempt(f'inv-{number}-0')
            with contextlib.suppress(ConnectionError):
                request(8081, '/readyz')
            if self.is_stopping.wait(PAUSE_SECONDS):
                return

    def await_payments(self) -> None:
        count = len(self.paid)
        eventually(lambda: len(self.paid) >= count + 2 * WORKERS, SECONDS, lambda: f'payments: {self.faults[:3]}')

    def let_retry(self) -> None:
        """Takes the time that an operator needs between two commands."""
        time.sleep(10 * PAUSE_SECONDS)

    @contextlib.contextmanager
    def only_retrying(self) -> Iterator[None]:
        with self.lock:
            self.takes_new = False
        eventually(lambda: not self.open, SECONDS, 'the open invoices')
        yield
        self.takes_new = True

    def stop(self) -> None:
        self.is_stopping.set()
        for thread in self.threads:
            thread.join()
