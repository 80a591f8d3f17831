"""The programs of examples/workers are killed before, during and after their writes.

COUNTERFOIL_WORKER_JOBS sets the number of jobs in a queue. With -rP, pytest prints the counts.
"""
import collections
import contextlib
import json
import os
import signal
import subprocess
import threading

import pytest

from harness.gate import ROOT
from harness.ports import reserve
from harness.upstream import Upstream
from servers import START_SECONDS, installed
from workers.programs import output, start

JOBS = int(os.environ.get('COUNTERFOIL_WORKER_JOBS', '200'))
CONCURRENCY = 20
POINTS = 'before', 'payment', 'after', 'receipt'
HOLD_SECONDS = 20  # below the gateway's upstream timeout

with_and_without = pytest.mark.parametrize('protected', [True, False], ids=['gateway', 'directly'])


class Billing(Upstream):
    """An API that does not deduplicate. The invoice POINT-N kills the worker when its job first reaches that point.

    A write that kills the worker stays in flight until the job's next attempt has started.
    """

    def __init__(self, kill, concurrency=1):
        super().__init__()
        self.default, self.kill, self.concurrency = self.serve, kill, concurrency
        self.changed = threading.Condition()
        self.payments, self.receipts, self.kills, self.overlaps = {}, [], set(), 0
        self.attempts = collections.Counter()

    def serve(self, exchange):
        is_write, overlaps = exchange.request.method == 'POST', False
        with self.changed:
            point, invoice, body = self.execute(exchange.request)
            self.changed.notify_all()
            self.changed.wait_for(lambda: self.attempts.total() >= self.concurrency, HOLD_SECONDS)
            if invoice.startswith(point) and invoice not in self.kills:
                self.kills.add(invoice)
                self.kill()
                attempt = self.attempts[invoice]
                overlaps = is_write and self.changed.wait_for(lambda: self.attempts[invoice] > attempt, HOLD_SECONDS)
                self.overlaps += overlaps
        exchange.wait(0.3 if overlaps else 0.02)
        exchange.answer(201 if is_write else 200, [('Content-Type', 'application/json')], json.dumps(body).encode())

    def execute(self, request):
        """Returns the job's point, its invoice and the response body."""
        match request.method, request.path.split('/')[2:]:
            case 'GET', ['tickets']:
                invoice = request.target.partition('title=')[2]
                self.attempts[invoice] += 1
                return 'before', invoice, {'data': []}
            case 'POST', ['payments']:
                payment = f'pay_{next(self.numbers)}'
                self.payments[payment] = request.json()['invoice_id']
                return 'payment', self.payments[payment], {'id': payment}
            case 'POST', ['tickets']:
                self.receipts.append(request.json()['title'])
                return 'receipt', self.payments[self.receipts[-1]], {'id': f'tkt_{next(self.numbers)}'}
            case 'GET', ['payments', payment]:
                return 'after', self.payments[payment], {'id': payment}

    def check(self, invoices, results, protected):
        print(f'{len(results)} jobs, {self.attempts.total()} attempts, {len(self.kills)} kills, {self.overlaps} '
              f'writes held until the retry: {len(self.payments)} payments, {len(self.receipts)} receipts')
        paid = [result['id'] for result in results]
        assert [self.payments[payment] for payment in paid] == invoices
        assert self.kills == {invoice for invoice in invoices if invoice.startswith(POINTS)}
        if protected:
            assert sorted(paid) == sorted(self.payments) == sorted(self.receipts)
            assert not any(seen.get('Counterfoil-Task') or seen.get('Counterfoil-Attempt') for seen in self.seen())
        else:
            assert len(self.payments) > len(invoices) and len(self.receipts) > len(invoices)


@pytest.fixture
def bullmq(shell):
    port = reserve()
    server = start(shell, installed('redis-server'), '--bind', '127.0.0.1', '--port', port, '--save', '',
                   stdout=subprocess.PIPE)
    assert any('Ready to accept' in line for line in server.stdout), 'Redis did not start'
    shell.variables['REDIS_PORT'] = str(port)


@pytest.fixture
def temporal(shell):
    port, program = reserve(), ROOT / 'build-interop/temporal/bin/temporal'
    server = start(shell, program, 'server', 'start-dev', '--headless', '--ip', '127.0.0.1', '--port', port,
                   stdout=subprocess.PIPE)
    assert server.stdout.readline(), 'Temporal did not start'
    shell.variables['TEMPORAL_ADDRESS'] = f'127.0.0.1:{port}'


@with_and_without
@pytest.mark.parametrize('system', ['temporal', 'bullmq'])
def test_queue(request, shell, start_example, system, protected):
    # Shows that every job finishes with its own payment and receipt, and that without a gateway some pay twice.
    check_queue(request, shell, system, protected and (lambda api: start_example('workers/counterfoil', api)))


def check_queue(request, shell, system, start_gateway):
    request.getfixturevalue(system)
    program = installed('node'), f'{system}.mjs'
    invoices = [f'INV-{number % 3}' for number in range(JOBS)]
    kills = max(3, JOBS // 16)
    for number in range(kills):
        invoices[number * JOBS // kills] = f'{POINTS[number % len(POINTS)]}-{number}'

    def replace_worker():
        nonlocal worker
        worker.kill()
        worker.wait()
        worker = start(shell, *program, 'work')

    api = Billing(replace_worker, CONCURRENCY)
    request.addfinalizer(api.stop)
    target = start_gateway(api) if start_gateway else api
    shell.variables['API_URL'] = f'http://127.0.0.1:{target.port}'
    if start_gateway:
        shell.variables['API_KEY'] = target.key('shop', 'worker')['key']
    worker = start(shell, *program, 'work')
    results = output(shell, *program, 'submit', *invoices).splitlines()[-1]
    api.check(invoices, json.loads(results), protected=bool(start_gateway))


@with_and_without
def test_langgraph(request, shell, protected):
    # Shows that a resumed node pays once under `run` and twice without it, and that each step has its own payment.
    def options_for(api):
        file = shell.home / 'counterfoil.yaml'
        file.write_text(file.read_text().replace('http://127.0.0.1:9000', api.url))
        return '--config', file.name

    check_langgraph(request, shell, protected and options_for)


def check_langgraph(request, shell, options_for):
    invoices = ['INV-1', 'before-1', 'payment-1', 'INV-1', 'after-1', 'INV-1']

    def kill():
        with contextlib.suppress(ProcessLookupError):
            os.killpg(graph.pid, signal.SIGKILL)

    api = Billing(kill)
    request.addfinalizer(api.stop)
    shell.variables['API_URL'] = api.url
    command = installed('node'), 'langgraph.mjs', 'thread-1', *invoices
    if options_for:
        command = shell.argv(options_for(api), command)
    for _ in range(3):
        graph = start(shell, *command, start_new_session=True)
        assert graph.wait(START_SECONDS) == -signal.SIGKILL
    api.check(invoices, json.loads(output(shell, *command)), protected=bool(options_for))
