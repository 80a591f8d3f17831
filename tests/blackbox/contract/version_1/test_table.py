"""Version 1 is frozen, including the ways in which a business key depends on the set-up.

Each set-up pays an invoice, and then restarts and retries it with a new idempotency key.
"""
import contextlib
import dataclasses
import json
import uuid

import pytest

from harness.client import Connection
from harness.ports import reserve
from harness.postgres import ON_POSTGRES
from harness.run import Shell
from harness.upstream import answer

RECORD = {'undeclared': 'record'}
PROJECT = {'accounts': {'from': 'project'}}
API_KEYS = {'accounts': {'from': 'key'}}
PAYMENTS = {'route': 'POST /payments', 'fields': {'invoice_id': {'type': 'string', 'required': True}},
            'unique': {'by': ['invoice_id']}}
# The header that changes in each column's retry. In the last column, the first response is 200 {"ok": false}.
COLUMNS = ('Authorization', 'X-Worker', 'X-Merchant-Id', None)


@dataclasses.dataclass
class SetUp:
    entrance: str
    settings: dict = dataclasses.field(default_factory=dict)
    task: str = ''
    has_proxy: bool = False


TABLE = {
    'run': (SetUp('run'), ['sent', 409, 409, 'replayed']),
    'run --task': (SetUp('run', task='option'), [409, 409, 409, 'replayed']),
    'run, record': (SetUp('run', RECORD), [409, 409, 'sent', 'sent']),
    'run, record, project': (SetUp('run', RECORD | PROJECT), ['replayed', 'replayed', 'sent', 'sent']),
    'run, task headers': (SetUp('run', task='headers'), ['replayed', 'replayed', 409, 'sent']),
    'run, record, project, task headers': (SetUp('run', RECORD | PROJECT, 'headers'),
                                           ['replayed', 'replayed', 'sent', 'sent']),
    'run --gateway, task headers': (SetUp('gateway', RECORD | API_KEYS, 'headers', has_proxy=True),
                                    ['replayed', 'replayed', 409, 'sent']),
    'run --gateway --task': (SetUp('gateway', RECORD | API_KEYS, 'option', has_proxy=True),
                             ['replayed', 'replayed', 409, 'sent']),
    'serve': (SetUp('serve'), ['sent', 409, 409, 'replayed']),
    'serve, record': (SetUp('serve', RECORD), ['sent', 409, 'sent', 'sent']),
    'serve, task headers': (SetUp('serve', task='headers'), [409, 409, 409, 'sent']),
    'serve, API keys': (SetUp('serve', API_KEYS), ['replayed', 409, 409, 'replayed']),
    'serve, API keys, proxy': (SetUp('serve', RECORD | API_KEYS, has_proxy=True), ['replayed', 409, 409, 'sent']),
}


@pytest.mark.every_case
@pytest.mark.parametrize('name', TABLE)
def test_retry_gets_its_released_result(name, deploy, upstream):
    set_up, expected = TABLE[name]
    if ON_POSTGRES and set_up.entrance == 'run' and (set_up.task or 'accounts' in set_up.settings):
        pytest.skip('on PostgreSQL this needs an API key, which makes it another set-up')
    attempt = deploy(set_up)
    upstream.forget()

    with attempt() as pay:
        for header in COLUMNS:
            if not header:
                upstream.plan('/payments', answer(200, headers=[('Content-Type', 'application/json')],
                                                  body=b'{"ok": false}'))
            assert pay(header, 'first') == 'sent'
    with attempt() as pay:
        assert [pay(header, 'second') for header in COLUMNS] == expected


@pytest.fixture
def deploy(tmp_path, start_gate, upstream):
    """deploy(set_up) returns a context manager for one start of the client, which yields pay(header, value)."""
    shell, host = Shell(tmp_path), f'127.0.0.1:{upstream.port}'

    def start(set_up):
        settings = {'upstreams': {'default': {'url': upstream.url, 'hosts': [host]}},
                    'actions': {'payments': PAYMENTS}, **set_up.settings}
        options, gate, key = ['--task', 'billing'] * (set_up.task == 'option'), None, None
        if set_up.has_proxy:
            settings['proxy'] = {'listen': f'127.0.0.1:{reserve()}'}
        if set_up.entrance == 'run':
            options += shell.configure(**settings)
        else:
            gate = start_gate(config=settings)
            key = 'accounts' in settings and gate.key('shop', 'bot')['key']
        if set_up.entrance == 'gateway':
            options += '--gateway', 'http://' + settings['proxy']['listen']
            shell.variables['COUNTERFOIL_KEY'] = key

        @contextlib.contextmanager
        def attempt():
            headers = {}
            if set_up.task == 'headers':
                headers = {'Counterfoil-Task': 'billing', 'Counterfoil-Attempt': str(uuid.uuid4())}
            if set_up.entrance == 'serve':
                yield payer(upstream, gate.port, '', headers | ({'Counterfoil-Key': key} if key else {}))
                return
            run = shell.open(*options)
            yield payer(upstream, run.port, upstream.url,
                        headers | {'Host': host, 'Proxy-Authorization': run.authorization})
            run.end()
        return attempt

    yield start
    shell.stop()


def payer(upstream, port, origin, common):
    def pay(header, value):
        headers = {'Content-Type': 'application/json', 'Authorization': 'Bearer first',
                   'Idempotency-Key': str(uuid.uuid4()), **common}
        if header:
            headers[header] = f'Bearer {value}' if header == 'Authorization' else value
        before = upstream.effects()
        with Connection(port) as connection:
            response = connection.request('POST', origin + '/payments', headers,
                                          json.dumps({'invoice_id': str(header)}).encode())
        if upstream.effects() > before:
            return 'sent'
        return 'replayed' if response.status < 300 else response.status
    return pay
