"""What a retry gets under each kind of key, side by side. src/core/rules/declared/retry.c has the rules."""
import contextlib
import dataclasses
import json
from collections.abc import Callable, Iterator

import pytest

from harness.client import Response
from harness.gate import Gate, head_lines
from harness.people import Person
from harness.rules import op, resolve
from harness.upstream import Hold, Upstream, answer, drop, held

KEYS = {'business': {'unique': {'by': ['invoice']}}, 'idempotency': {}}
RULES = {'plain': {}, 'approved': {'approval': {'when': 'always'}}}
MAX_RESPONSE = 4096
RETRIES = {
    'same': {},
    'changed': {'amount': 490},
    'other header': {'headers': {'X-Worker': '2'}},
    'other caller': {'account': 'Bearer second'},
    'new key': {'suffix': '-new'},
}

# The first write, the next request, and what that gets under a business key and under an idempotency key.
TABLE = [
    ('succeeded', 'same', '201 replayed', '201 replayed'),
    ('succeeded', 'changed', '422 request-differs', '422 key-reused'),
    ('succeeded', 'other header', '422 request-differs', '409 headers-changed'),
    ('succeeded', 'other caller', '403 other-caller', '403 other-caller'),
    ('succeeded', 'new key', '201 reused', 'sent'),
    ('too large', 'same', '410 response-not-retained', '410 response-not-retained'),
    ('failed', 'same', 'sent', '402 replayed'),
    ('failed', 'changed', 'sent', '422 key-reused'),
    ('failed', 'other caller', 'sent', '403 other-caller'),
    ('unsent', 'same', 'sent', 'sent'),
    ('unsent', 'changed', 'sent', '422 key-reused'),
    ('unsent', 'other caller', 'sent', 'sent'),
    ('in flight', 'same', '503 operation-running', '409 operation-running'),
    ('in flight', 'changed', '503 operation-running', '422 key-reused'),
    ('in flight', 'other caller', '403 other-caller', '403 other-caller'),
    ('server error', 'same', '503 outcome-unknown', '500 unknown'),
    ('lost', 'same', '503 outcome-unknown', '503 outcome-unknown'),
    ('lost', 'changed', '503 outcome-unknown', '422 key-reused'),
    ('lost', 'new key', '503 outcome-unknown', 'sent'),
    ('happened', 'same', '410 response-not-retained', '410 response-not-retained'),
    ('did not happen', 'same', 'sent', 'sent'),
    ('forbidden', 'same', '403 write-blocked', '409 operation-failed'),
    ('forbidden', 'changed', '403 write-blocked', '422 key-reused'),
    ('unapproved', 'same', '503 approval-pending', '409 approval-pending'),
    ('unapproved', 'changed', '422 request-differs', '422 key-reused'),
    ('denied', 'same', '403 approval-denied', '403 approval-denied'),
    ('denied', 'changed', '503 approval-pending', '422 key-reused'),
    ('cancelled', 'same', '503 approval-pending', '409 operation-cancelled'),
]

RESPONSES = {
    'succeeded': answer(201),
    'too large': answer(201, body=b'x' * 2 * MAX_RESPONSE),
    'failed': answer(402, works=False),
    'unsent': answer(429, works=False),
    'server error': answer(500),
}
RESOLUTIONS = {'happened': ['happened'], 'did not happen': ['did-not'], 'forbidden': ['did-not', '--no-retry']}
DECISIONS: dict[str, Callable[[Gate, str], object]] = {
    'unapproved': lambda gate, id: None,
    'denied': lambda gate, id: Person(gate).deny(id),
    'cancelled': lambda gate, id: op(gate, 'cancel', id, '--why', 'not wanted'),
}


@pytest.fixture(scope='module')
def config_of_file(upstream: Upstream) -> str:
    return json.dumps({
        'version': 2, 'undeclared': 'deny', 'client_mode': 'transparent', 'accounts': {'from': 'key'},
        'tokens': {'max_wait': '20ms'}, 'limits': {'max_response': f'{MAX_RESPONSE}B'},
        'upstreams': {'default': {'url': upstream.url, 'pause': False}},
        'actions': {f'{key}.{rule}': {'route': f'POST /{key}/{rule}/{{n}}', **KEYS[key], **RULES[rule]}
                    for key in KEYS for rule in RULES}})


@pytest.fixture
def api_key(gate: Gate) -> str:
    return gate.key('shop', 'bot')['key']


@dataclasses.dataclass
class Write:
    gate: Gate
    upstream: Upstream
    path: str
    token: str
    headers: dict[str, str]

    def send(self, amount: int = 49, suffix: str = '', account: str = 'Bearer first',
             headers: dict[str, str] | None = None) -> Response:
        return self.gate.post(self.path, self.token + suffix, account=account,
                              json={'invoice': self.token, 'amount': amount},
                              headers={**self.headers, **(headers or {})})

    @contextlib.contextmanager
    def leave(self, state: str) -> Iterator[None]:
        """Sends the first request, and keeps its write in this state."""
        if state == 'in flight':
            self.upstream.plan(self.path, held(hold := Hold()))
            with self.gate.connect() as connection:
                lines = head_lines(self.token, 'Bearer first', self.headers, json={})
                connection.send_request('POST', self.path, lines,
                                        json.dumps({'invoice': self.token, 'amount': 49}).encode())
                hold.wait_entered()
                yield
                hold.release()
            return
        if state in DECISIONS:
            DECISIONS[state](self.gate, self.send().operation)
        else:
            self.upstream.plan(self.path, RESPONSES.get(state, drop()))
            operation = self.send().operation
            if state in RESOLUTIONS:
                resolve(self.gate, operation, *RESOLUTIONS[state])
        yield


@pytest.mark.every_case
@pytest.mark.parametrize('state, retry, key, expected', [
    (state, retry, key, expected) for state, retry, *columns in TABLE for key, expected in zip(KEYS, columns)])
def test_retry(gate: Gate, upstream: Upstream, number: int, token: str, api_key: str,
               state: str, retry: str, key: str, expected: str) -> None:
    write = Write(gate, upstream, f'/{key}/{"approved" if state in DECISIONS else "plain"}/{number}', token,
                  {'Counterfoil-Key': api_key, 'Accept': 'application/problem+json'})
    with write.leave(state):
        before = len(upstream.seen(write.path))
        response = write.send(**RETRIES[retry])
        sent = len(upstream.seen(write.path)) - before
    if expected == 'sent':
        assert (response.status, response.outcome, sent) == (201, 'created', 1)
    else:
        assert (f'{response.status} {response.slug or response.outcome}', sent) == (expected, 0)
