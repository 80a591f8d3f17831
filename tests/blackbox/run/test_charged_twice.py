"""What op explain, op list and the admin API still know about a payment weeks later."""
import contextlib
import fcntl
import json
import os
import pty
import re
import sqlite3
import struct
import subprocess
import termios

import pytest

from harness.fleet import Proxy, proxy_config
from harness.gate import command, config, files_of
from harness.postgres import ON_POSTGRES, sql, store_settings
from harness.rules import said
from harness.waiting import WAIT_SECONDS, eventually

from .test_named import FORM, INVOICE, PAY, Agent
from .test_named_tools import Remote, Wrapped

DAY = 86400
QUICK_LOG = {'audit': {'checkpoint_interval': '100ms'}}


@pytest.fixture
def gate(start_gate, plain, clock):
    settings = proxy_config(plain, version=2, **QUICK_LOG, actions={
        'declared': {**PAY, **INVOICE, 'route': 'POST /declared'}, 'bill': {**PAY, 'route': 'POST /bill'},
        'item': {'route': 'POST /orders/{order}', 'unique': {'by': ['invoice']}}})
    started = start_gate(None, settings, env=clock.env)
    started.proxy = Proxy(started, settings)
    return started


@pytest.fixture
def serve(start_gate, plain, clock):
    """serve(*routes): a gateway on which each of them has the business key `invoice`."""
    def start(*routes, actions=(), **settings):
        keyed = {route[6:]: {**PAY, 'route': route} for route in routes}
        return start_gate(None, {**config(plain.url, version=2, actions={**keyed, **dict(actions)}), **QUICK_LOG,
                                 **settings}, env=clock.env)
    return start


def listed(gate, query=''):
    return gate.operator('/api/operations?' + query).json()['operations']


def op(gate, *arguments):
    return command('op', *arguments, '--data', gate.data)


def age(gate, clock, days, remaining):
    """Waits for the purge. PostgreSQL's clock cannot be moved, so the expiry times are."""
    if ON_POSTGRES:
        sql(store_settings(gate.data)['store'],
            f'UPDATE counterfoil.operation SET expires_ms = expires_ms - {int(days * DAY * 1000)}')
    else:
        clock.advance(days * DAY)
    eventually(lambda: len(listed(gate)) == remaining)


def leftovers(gate):
    if ON_POSTGRES:
        return int(sql(store_settings(gate.data)['store'],
                       'SELECT (SELECT count(*) FROM counterfoil.term) + count(*) FROM counterfoil.alias WHERE op > 0'))
    gate.stop()
    with contextlib.closing(sqlite3.connect(next(gate.data.glob('*.db')))) as db:
        return db.execute('SELECT (SELECT count(*) FROM term) + count(*) FROM alias WHERE op > 0').fetchone()[0]


def check_found_until_the_key_ends(gate, clock, values):
    """No response repeats a value, so only an index can find it."""
    age(gate, clock, 20, len(values))
    gate.stop()
    assert not any(b'INV-' in content for content in files_of(gate.data))
    gate.start()
    assert [value for value in values if len(listed(gate, 'search=' + value)) != 1] == []
    assert [value for value in values if len(listed(gate, 'business_key=' + value)) != 1] == []
    assert op(gate, 'explain', values[0]).stdout.startswith('1 operation, 1 completed: forwarded 1 time')
    assert op(gate, 'list', '--business-key', values[0]).stdout.count('op_') == 1
    missing = op(gate, 'explain', values[0].lower())
    assert missing.returncode == 1 and 'kept for 24h' in missing.stderr
    assert f'oldest stored operation, of {listed(gate)[-1]["created"][:13]}' in missing.stderr
    age(gate, clock, 11, 0)
    assert 'oldest' not in op(gate, 'explain', values[0]).stderr and leftovers(gate) == 0


def test_forms_and_tool_calls_are_found_after_20_days(serve, shell, plain, remote, clock):
    gate = serve('POST /pay', upstreams={'default': {'url': plain.url}, 'bank': {'url': remote.url + '/mcp'}},
                 mcp_servers={'bank': {'upstream': 'bank'}, 'local': {}}, actions={
                     'part': {'route': 'POST /part', 'unique': {'by': ['customer', '/order/id']}},
                     'remote': {'tool': 'bank/write', 'unique': PAY['unique']},
                     'wrapped': {'tool': 'local/write', 'unique': PAY['unique']}})
    agent = Agent(shell, plain, None, '--data', gate.data)
    agent.pay('INV-json')
    agent.result('/pay', b'invoice=INV%2Dform', headers=FORM)
    agent.result('/pay?invoice=INV-query')
    agent.result('/part', {'customer': 'ann', 'order': {'id': 4711}})
    agent.result('/unnamed', {'invoice': 'INV-json'})
    agent.run.end()
    for name, bank, options in ('remote', Remote(shell, remote), ()), ('wrapped', Wrapped(shell), ('--name', 'local')):
        bank.start('--data', gate.data, *options).call(invoice='INV-' + name, reply={'result': {'content': []}})
        assert bank.effects() == 1
    shell.stop()
    assert plain.effects() == 5 and len(listed(gate, 'search=4711')) == 1 and not listed(gate, 'business_key=4711')
    check_found_until_the_key_ends(gate, clock,
                                   ['INV-json', 'INV-form', 'INV-query', 'ann,4711', 'INV-remote', 'INV-wrapped'])


def test_writes_named_in_a_file_are_found_after_20_days(gate, plain, clock):
    """Through the proxy listener and the ordinary one, and only by their own account."""
    agent = gate.proxy.agent()
    for path in ('bill', 'declared', 'orders/7', 'unnamed'):
        agent.send('/' + path, invoice='INV-' + path[:4])
    gate.post('/bill?invoice=INV-serve', 'key-1', headers=[('Counterfoil-Key', agent.key['key'])])
    assert plain.effects() == 5
    other = [('Authorization', 'Bearer ' + gate.key('other', 'eve', 'operator')['key'])]
    assert gate.admin('/api/operations?search=INV-bill', headers=other).json() == {
        'operations': [], 'next': None, 'searched': {'retention_ms': DAY * 1000}}
    check_found_until_the_key_ends(gate, clock, ['INV-bill', 'INV-decl', 'INV-orde', 'INV-serve'])


@pytest.mark.parametrize('undeclared', ['record', 'pass'])
@pytest.mark.every_case
def test_a_runs_write_is_found_without_its_action(shell, plain, undeclared):
    settings = {'undeclared': undeclared, 'upstreams': {'default': {'url': plain.url}}}
    agent = Agent(shell, plain, None, *shell.declare(actions={'pay': {**PAY, **INVOICE}}, **settings))
    assert agent.pay('INV-1', headers={'Idempotency-Key': 'key-1'}) == 'obj_1'
    agent.run.end()
    shell.stop_gateway()
    without = shell.declare(**settings)
    accept = re.search(r'`counterfoil (config accept \w+)', shell.under(without, ('true',)).stderr)[1]
    assert shell.run(*accept.split(), '--data', shell.data).returncode == 0
    Agent(shell, plain, None, *without)
    assert [found['action'] for found in shell.ask('op', 'explain', 'INV-1')['operations']] == ['pay']


def in_terminal(width, *argv):
    reader, writer = pty.openpty()
    fcntl.ioctl(writer, termios.TIOCSWINSZ, struct.pack('4H', 24, width, 0, 0))
    subprocess.run(argv, stdout=writer, check=True, timeout=WAIT_SECONDS)
    os.close(writer)
    output = b''
    with contextlib.suppress(OSError), open(reader, 'rb', buffering=0) as stream:
        while chunk := stream.read(4096):
            output += chunk
    return output.decode().splitlines()


def test_a_payment_and_its_receipt(serve, shell, plain):
    """Each route has its own count, and only a terminal gets the narrow list."""
    gate = serve('POST /pay', mcp_servers={'mail': {}},
                 actions={'write': {'tool': 'mail/write', 'unique': PAY['unique']}})
    Agent(shell, plain, None, '--data', gate.data).pay('INV-1')
    Wrapped(shell).start('--data', gate.data, '--name', 'mail').call(invoice='INV-1')
    assert op(gate, 'explain', 'INV-1').stdout.splitlines()[:2] == [
        route + ': 1 operation, 1 completed: forwarded 1 time, replayed 0 times.' for route in ('pay', 'write')]
    for width in (1, 40, 200, 80):
        lines = in_terminal(width, shell.binary, 'op', 'list', '--data', gate.data)
        assert len(lines) == 3 and max(map(len, lines)) <= width
    assert lines[1].split()[:5:2] == [listed(gate)[0]['id'][-8:], 'write', 'completed'] and 'obj_1' in lines[2]
    assert listed(gate)[0]['id'] in op(gate, 'list').stdout


def test_a_named_receipt_does_not_hide_an_unnamed_charge(serve, shell, plain, tmp_path):
    """A proof discloses what only a response matched on request."""
    gate = serve('POST /receipt')
    agent = Agent(shell, plain, None, '--data', gate.data)
    agent.result('/receipt', {'invoice': 'INV-1'})
    once = '1 operation, 1 completed: forwarded 1 time, replayed 0 times.'
    assert op(gate, 'explain', 'INV-1').stdout.splitlines()[:2] == [once, 'This counts only receipt.']
    plain.always('/pay', said({'id': 'charge.1', 'invoice': 'INV-1'}))
    agent.pay('INV-1')
    agent.pay('INV-1')
    eventually(lambda: len(listed(gate, 'state=completed')) == 1 + plain.effects('/pay') == 3)
    for options in (), ('--responses',):
        assert op(gate, 'explain', 'INV-1', '--proof', tmp_path / 'proof', *options).stdout.splitlines()[:3] == [
            'The same request was executed twice.', 'receipt: ' + once,
            'POST /pay: 2 operations, 2 completed: forwarded 2 times, replayed 0 times.']
        assert (listed(gate)[0]['id'] in (tmp_path / 'proof').read_text()) == bool(options)
        found = json.loads(op(gate, 'explain', 'INV-1', '--json', *options).stdout)['operations']
        assert len(found) == (3 if options else 1)


@pytest.mark.slow
def test_a_business_key_that_many_responses_mention_is_still_found(serve, shell, plain):
    """More of them than op explain can list."""
    gate = serve('POST /pay')
    agent = Agent(shell, plain, None, '--data', gate.data)
    agent.pay('1')
    plain.always('/lines', said({'quantity': 1}))
    for number in range(200):
        agent.result('/lines', {'line': number})
    shown = eventually(lambda: 'Older responses' in (text := op(gate, 'explain', '1').stdout) and text)
    assert shown.startswith('pay: 1 operation') and 'something else: 199' in shown
