"""The examples of docs/guide/reconciliation.md. Effects are counted at the upstream."""
import email.utils
import itertools
import json
import time
from collections.abc import Callable
from typing import Any

from harness.gate import ROOT, command
from harness.upstream import answer, behaviour, drop
from harness.waiting import eventually
from harness.walk import blocks

[(_, FILE)] = blocks((ROOT / 'docs/guide/reconciliation.md').read_text(), 'config')


def document(status: int, **fields: Any) -> Callable[..., Any]:
    return answer(status, [('Content-Type', 'application/json')], json.dumps(fields).encode())


class Mailer:
    """A gateway with the page's file, and one client."""

    def __init__(self, start_gate: Any, upstream: Any, env: dict[str, str] | None = None) -> None:
        upstream.forget()
        self.gate = start_gate(config=FILE.replace('https://api.example.test', upstream.url), env=env)
        self.api_key = self.gate.key('shop', 'bot')['key']

    def send(self, task: str, attempt: str = '1') -> Any:
        headers = {'Counterfoil-Key': self.api_key, 'Counterfoil-Task': task, 'Counterfoil-Attempt': attempt}
        return self.gate.post('/v1/mails', json={'to': 'billing@example.com'}, headers=headers)


def test_lost_mail_is_found_by_its_marker_and_not_another_tasks(start_gate: Any, upstream: Any) -> None:
    def mails() -> list[dict[str, Any]]:
        return [{'id': f'm{n}', **seen.json()} for n, seen in enumerate(upstream.seen()) if seen.method == 'POST']

    def serve(exchange: Any) -> Any:
        if exchange.request.method == 'POST':
            return drop()(exchange)
        return document(200, data=[mail for mail in mails() if mail['reference'] in exchange.request.target])(exchange)

    mailer = Mailer(start_gate, upstream)
    upstream.always('/v1/mails', behaviour(serve))
    for task, attempt in itertools.product('AB', '12'):
        response = mailer.send(task, attempt)
        assert (response.status, response.json()['id']) == (201, mails()[-1]['id'])
    assert len(mails()) == 2


def test_missing_mail_is_sent_without_a_retry(start_gate: Any, upstream: Any, clock: Any, monkeypatch: Any) -> None:
    mailer = Mailer(start_gate, upstream, clock.env)
    upstream.plan('/v1/mails', answer(503, works=False))
    upstream.always('/v1/mails', behaviour(lambda exchange: (
        document(200, data=[]) if exchange.request.method == 'GET' else document(201, id='m1'))(exchange)))
    response = mailer.send('A')
    assert response.status == 503 and 'You can go on' in response.json()['message']
    monkeypatch.setattr(upstream, 'date', lambda: email.utils.formatdate(time.time() + 121, usegmt=True))
    clock.advance_stored(121)
    eventually(lambda: mailer.gate.operator(f'/api/operations/{response.operation}').json()['state'] == 'completed')
    assert [seen.is_effect for seen in upstream.seen() if seen.method == 'POST'] == [False, True]


def test_retrying_job_gets_through_an_outage(start_gate: Any, sandbox: Any) -> None:
    # The API makes the payment but returns 503, and fails the first probes too.
    gate = start_gate(config=FILE.replace('https://api.example.test', sandbox.url)
                      .replace('settle: 5m', 'settle: 5m\n      every: 100ms'))
    headers = {'Counterfoil-Key': gate.key('shop', 'bot')['key']}

    def pay(invoice: str) -> int:
        return gate.post('/v1/payments', json={'invoice_id': invoice, 'amount': 4900, 'currency': 'EUR'},
                         headers=headers).status

    sandbox.fault('status=503;work', method='*', times=4)
    assert pay('INV-8') == 503
    eventually(lambda: pay('INV-8') == pay('INV-9') == 201)
    assert sorted(payment['invoice_id'] for payment in sandbox.list('/v1/payments')) == ['INV-8', 'INV-9']
    assert '1 completed: forwarded 1 time' in command('op', 'explain', 'INV-8', '--data', gate.data).stdout
