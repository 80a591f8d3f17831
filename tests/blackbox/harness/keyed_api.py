"""An API that deduplicates POSTs by an idempotency key, as Stripe, PayPal and Square document it."""
import collections
import json
import threading

from .upstream import Exchange, Seen, Upstream, behaviour

LOSE_REQUEST, LOSE_RESPONSE = 'lose the request', 'lose the response'


def key_of(seen: Seen) -> str:
    in_body = seen.json().get('idempotency_key') if seen.body.startswith(b'{') else None
    return str(seen.get('PayPal-Request-Id') or in_body or seen.get('Idempotency-Key') or '')


class KeyedApi:
    """Every credential belongs to one merchant. Only successes are remembered.

    A fault is LOSE_REQUEST, LOSE_RESPONSE or the status of an error, and strikes the next request of its key.
    """

    def __init__(self) -> None:
        self.server, self.lock = Upstream(), threading.Lock()
        self.server.default = behaviour(lambda exchange: self._handle(exchange))
        self.results: dict[tuple[str, str], tuple[bytes, int]] = {}
        self.faults: dict[str, list[str | int]] = collections.defaultdict(list)
        self.effects: list[Seen] = []
        self.is_down = False

    def fail(self, key: str, *faults: str | int) -> None:
        """The key '' stands for any request."""
        self.faults[key].extend(faults)

    def seen(self, key: str) -> list[Seen]:
        return [seen for seen in self.server.seen() if key_of(seen) == key]

    def count(self, key: str) -> int:
        return sum(key_of(seen) == key for seen in self.effects)

    def _execute(self, seen: Seen) -> tuple[int, object]:
        slot = (seen.path, key_of(seen))
        if not slot[1] or seen.method != 'POST' or slot not in self.results:
            self.effects.append(seen)
            self.results[slot] = (seen.body, len(self.effects))
        body, number = self.results[slot]
        return (200, {'id': f'obj_{number}'}) if body == seen.body else (400, {'error': 'key reused'})

    def _handle(self, exchange: Exchange) -> None:
        with self.lock:
            faults = self.faults[key_of(exchange.request)] or self.faults['']
            fault = faults.pop(0) if faults else LOSE_REQUEST if self.is_down else None
            status, body = (self._execute(exchange.request) if fault in (None, LOSE_RESPONSE)
                            else (fault, {'error': fault}))
        if fault in (LOSE_REQUEST, LOSE_RESPONSE):
            exchange.close()
        else:
            exchange.answer(status, [('Content-Type', 'application/json')], json.dumps(body).encode())
