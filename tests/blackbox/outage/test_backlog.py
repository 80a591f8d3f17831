"""What an operator does with the writes that an outage left unknown."""
import json
import os
import pathlib
import pty
import re
import shlex
import subprocess
import termios

import pytest

from contract.table.bank import LOST
from contract.table.entrances import ENTRANCES
from contract.table.job import Job
from harness.clock import RealClock, stored_seconds
from harness.gate import BINARY, command, config
from harness.upstream import Hold, drop
from harness.waiting import eventually
from run.conftest import one_system_root  # noqa: F401

GUIDE = pathlib.Path(__file__).parents[3] / 'docs/guide/recovery.md'
ACTION = 'payments.create'
FIELDS = {'invoice': {'type': 'string', 'required': True}, 'amount': {'type': 'integer'}, 'order': {'type': 'string'}}
PROBE = {'get': '/find?invoice={invoice}', 'found': {'status': 200, 'at': '/data/0', 'as': 201},
         'absent': {'status': 200, 'empty': '/data'}, 'settle': '0s', 'every': '1h'}


@pytest.fixture
def start(request, tmp_path):
    def start_job(entrance='data', clock=None, **rules):
        action = {'route': 'POST /pay', 'unique': {'by': ['invoice']}, **rules}
        gateway = ENTRANCES[entrance](tmp_path, clock or RealClock(), {'pay': {}}, tokens={'max_wait': '5s'})
        gateway.actions = {ACTION: {name: value for name, value in action.items() if value}}
        if entrance != 'wrapped':
            gateway.settings['upstream'] = {'pause': False}
        request.addfinalizer(gateway.stop)
        gateway.start()
        return Job(gateway, 'pay', '')
    return start_job


def payment(invoice):
    return {'id': f'pay_{invoice}', 'invoice': invoice, 'amount': 49}


def lose(job, *invoices, **options):
    for invoice in invoices:
        job.bank.will(502 if 'http' in job.entrance.features else LOST)
        assert job.request(1, invoice=invoice, **options).is_error
        if 'local' in job.entrance.features:  # the server has exited
            job.entrance.clients.popitem()[1].process.wait(60)


def declare(job, **rules):
    gateway = job.entrance
    gateway.actions[ACTION].update(rules)
    if hasattr(gateway, 'gate'):
        gateway.restart()
    else:
        gateway.shell.configure(**gateway.file())


def resolve(job, *options):
    return command('op', 'resolve', *options, '--data', job.entrance.data, env=job.entrance.shell.env)


def probe(job, *options):
    results = json.loads(resolve(job, '--probe', '--all', '--json', *options).stdout)['results']
    return {each['operation']['summary']['business_key'][0]: f'{each["verdict"]}: {each["reason"]}' for each in results}


def listed(job, state='unknown'):
    return json.loads(job.operate('op', 'list', '--state', state, '--json'))['operations']


def assert_jobs_finish(job):
    assert job.request(0, invoice='PAID').body == payment('PAID')
    job.is_sent(invoice='UNPAID')


@pytest.mark.parametrize('entrance', ENTRANCES)
def test_added_probe_clears_the_backlog(start, entrance):
    # The dry run predicts each verdict. The search has the client's credential.
    job = start(entrance)
    lose(job, 'PAID', 'UNPAID', 'UNCLEAR')
    job.is_sent(invoice='LATER')  # starts a wrapped server again
    assert 'has no probe' in probe(job)['PAID']
    job.bank.found.update(PAID=[payment('PAID')], UNPAID=[])
    declare(job, probe=PROBE)
    before, planned = listed(job), probe(job, '--dry-run')
    assert {key: text.partition(':')[0] for key, text in planned.items()} == {
        'PAID': 'found', 'UNPAID': 'absent', 'UNCLEAR': 'inconclusive'}, planned
    assert listed(job) == before
    assert probe(job) == planned and len(listed(job)) == 1 and job.writes() == 4
    assert job.bank.searches['PAID'] == ['Bearer first-opaque-token'] * 2
    assert_jobs_finish(job)


def test_probe_after_the_run_and_its_gateway_ended(start):
    # The data directory remembers the file.
    job = start('run')
    lose(job, 'PAID', 'UNPAID')
    job.entrance.end_clients()
    job.operate('stop')
    job.bank.found.update(PAID=[payment('PAID')], UNPAID=[])
    declare(job, probe=PROBE)
    refused = resolve(job, '--probe', '--all')  # the edited file has not been named
    assert refused.returncode == 2
    assert job.entrance.shell.run(*shlex.split(refused.stderr.rpartition(': counterfoil ')[2])).returncode == 0
    job.operate('stop')
    ran = resolve(job, '--probe', '--all')
    assert ran.returncode == 0, ran.stdout
    assert_jobs_finish(job)


def test_crash_keeps_the_key_and_the_request(start):
    # The probe searches by a field outside the key, and the audit log names who ran it.
    job = start()
    gate = job.entrance.gate
    lose(job, 'UNPAID', order='order-1')
    job.hold(invoice='PAID', order='order-2')
    gate.kill9()
    assert not any(b'first-opaque-token' in file.read_bytes() for file in gate.data.glob('counterfoil.db*'))
    job.bank.found.update({'order-1': [], 'order-2': [payment('PAID')]})
    declare(job, fields=FIELDS, probe=PROBE | {'get': '/find?order={/order}'})
    eventually(lambda: len(listed(job)) == 2, 60)
    for table in job.operate('op', 'list'), resolve(job, '--all', '--did-not', '--dry-run').stdout:
        assert re.search(r'\dZ .* 502 +UNPAID\n', table) and re.search(r'\dZ .* {8}PAID\n', table)
    assert 'Business key PAID' in job.operate('op', 'show', listed(job)[0]['id'])
    assert 'Business key PAID' in job.operate('op', 'explain', 'PAID')
    assert '1 found; 1 absent' in resolve(job, '--probe', '--all', '--why', 'after the crash').stdout
    eventually(lambda: 'after the crash' in str(job.entrance.gate.operator('/api/audit?event=probe_requested').json()))
    assert job.request(0, invoice='PAID', order='order-2').body == payment('PAID')


@pytest.mark.parametrize('by_retry', [False, True])
def test_corrected_probe(start, by_retry):
    # The operator and the client's retry both use the present probe.
    job = start(probe=PROBE | {'get': '/find?invoice=x{invoice}'})
    lose(job, 'PAID', 'UNPAID')
    job.bank.found.update(PAID=[payment('PAID')], UNPAID=[])
    declare(job, probe=PROBE)
    assert by_retry or '1 found; 1 absent' in resolve(job, '--probe', '--all').stdout
    eventually(lambda: job.request(0, invoice='PAID').body == payment('PAID'))
    eventually(lambda: not job.begin(invoice='UNPAID')().is_error)
    assert job.writes() == 3


class Empty(dict):
    def __contains__(self, _):
        return True

    def __missing__(self, _):
        return []


@pytest.mark.every_case
@pytest.mark.parametrize(('change', 'rules', 'reason'), [
    ({'settle': '1h'}, {}, 'settle'),
    ({'get': '/find?key={downstream_key}'}, {'downstream_key': 'Idempotency-Key'}, 'did not carry'),
    ({'get': '/find?key={marker}'}, {'marker': {'at': '/reference'}}, 'did not carry'),
    ({'get': '/find?key={token}'}, {}, 'did not carry'),
    ({'get': '/find?key={/order}'}, {'fields': FIELDS}, 'lacks a value'),
    ({}, {}, 'another upstream URL')])
def test_empty_search_that_proves_nothing(start, change, rules, reason):
    # Neither the command nor a retry sends the write again.
    job = start()
    lose(job, 'PAID')
    job.bank.found = Empty()
    if not change:
        moved = {'url': job.bank.url + '/v2', 'moved_from': job.bank.url}
        job.entrance.servers = lambda _: {'upstreams': {'default': moved}}
    declare(job, probe=PROBE | change, **rules)
    ran = resolve(job, '--probe', '--all')
    assert ran.returncode == 1 and reason in ran.stdout
    job.is_refused('outcome-unknown', invoice='PAID')


def test_hit_that_another_account_may_have_made(start):
    # One payment cannot be told to belong to either of two unknown writes.
    job = start(unique={'by': ['invoice'], 'scope': 'account'})
    for account in 'one', 'two':
        lose(job, 'PAID', account=account)
    job.bank.found.update(PAID=[payment('PAID')])
    declare(job, probe=PROBE)
    for options in ['--dry-run'], []:
        assert 'another operation' in probe(job, *options)['PAID']
    ran = resolve(job, '--business-key', 'PAID', '--happened', '--reference', 'pay_1', '--why', 'seen')
    assert '2 unknown operations' in ran.stderr and len(listed(job)) == 2


@pytest.mark.parametrize('status', [429, 503])
def test_probes_stop_at_retry_after(start, status):
    # The rest of the backlog is not searched for.
    job, searches = start(), []
    lose(job, 'ONE', 'TWO')
    declare(job, probe=PROBE)
    job.bank.default = lambda exchange: searches.append(1) or exchange.answer(status, [('Retry-After', '120')], b'')
    assert 'rate limit' in probe(job)['ONE'] and len(searches) == 1


@pytest.mark.parametrize(('rules', 'name', 'write'), [
    ({}, 'invoice', {'body': 'invoice=PAID', 'headers': {'Content-Type': 'application/x-www-form-urlencoded'}}),
    ({}, 'invoice', {'body': {'amount': 49}, 'suffix': '?invoice=PAID'}),
    ({'route': 'POST /pay/{invoice}'}, 'invoice', {'body': '', 'suffix': '/PAID'}),
    ({'unique': {'by': ['header:X-Invoice']}}, 'header:X-Invoice', {'headers': {'X-Invoice': 'PAID'}}),
    ({'unique': None}, 'token', {'key': 'PAID'})])
def test_late_probe_by_a_value_outside_json(start, rules, name, write):
    # Wherever the request had its key, the probe finds it.
    job = start(**rules)
    lose(job, 'PAID', **write)
    job.bank.found.update(PAID=[payment('PAID')])
    declare(job, probe=PROBE | {'get': f'/find?invoice={{{name}}}'})
    assert '1 found' in resolve(job, '--probe', listed(job)[0]['id']).stdout
    assert job.request(0, invoice='PAID', **write).body == payment('PAID')


def test_list_in_a_narrow_terminal(start):
    # The key, status and time fit into 80 columns.
    job = start()
    lose(job, 'INV-2027-000123')
    screen, terminal = pty.openpty()
    termios.tcsetwinsize(terminal, (24, 80))
    subprocess.run([BINARY, 'op', 'list', '--data', job.entrance.data], stdout=terminal, check=True, timeout=60)
    with open(screen) as lines, open(terminal):
        assert re.search(r'\d:\d\d .* INV-2027-000123 +unknown +502', next(lines) + next(lines))


def test_probe_does_not_resend(start, clock):
    # The reconciler would, under the upstream's key.
    job = start(downstream_key='Idempotency-Key', probe=PROBE | {'settle': '1h'}, clock=clock)
    for _ in range(20):
        job.bank.will(502)
    assert job.begin(invoice='UNCLEAR', headers={'Prefer': 'wait=0'})().is_error
    with clock.paused():
        assert probe(job)['UNCLEAR'].startswith('inconclusive') and job.writes() == 1


@pytest.mark.parametrize('entrance', ['data', 'remote'])
def test_response_by_business_key(start, entrance, tmp_path):
    # Another invoice's or amount's response is refused, also by ID and after the request is gone.
    def supply(body, *selection):
        result = body if entrance == 'data' else {'content': [], 'structuredContent': body}
        (tmp_path / 'response').write_text(json.dumps(result))
        return resolve(job, *selection, '--happened', '--response', tmp_path / 'response', '--why', 'export')

    job = start(entrance)
    lose(job, 'PAID', 'OTHER')
    other = listed(job)[0]['id']
    assert 'contradicts the request in `invoice`' in supply(payment('OTHER'), '--business-key', 'PAID').stderr
    assert 'amount`' in supply({'data': {'pay': payment('OTHER') | {'amount': 50}}}, other).stderr
    assert '0 unknown' in supply(payment('NONE'), '--business-key', 'NONE').stderr
    assert supply(payment('PAID'), '--business-key', 'PAID').returncode == 0
    assert job.request(0, invoice='PAID').body == payment('PAID')
    job.operate('op', 'resolve', other, '--happened', '--why', 'seen')
    assert [supply(payment(invoice), other).returncode for invoice in ('PAID', 'OTHER')] == [1, 0]


def test_supplied_error_is_no_success(start, tmp_path):
    # As when a script saves whatever the API says about each invoice.
    job = start(succeeded_when=[{'status': 201, 'at': '/id'}])
    lose(job, 'PAID')
    for body, status in ({'error': 'not found'}, 1), (payment('PAID'), 0):
        (tmp_path / 'response').write_text(json.dumps(body))
        ran = resolve(job, '--business-key', 'PAID', '--happened', '--response', tmp_path / 'response', '--why', 'x')
        assert ran.returncode == status and ('succeeded_when' in ran.stderr) == bool(status)


@pytest.mark.every_case
@pytest.mark.parametrize('example', [0, 1])
def test_bulk_examples_of_the_guide(start, example, tmp_path):
    # As printed. A paid invoice that the search or the export misses is not paid again.
    job = start()
    lose(job, 'PAID', 'UNPAID', 'MISSED')
    if example == 0:
        job.bank.found.update(PAID=[payment('PAID')], UNPAID=[])
        declare(job, probe=PROBE)
    (tmp_path / 'paid').mkdir()
    (tmp_path / 'paid/PAID.json').write_text(json.dumps(payment('PAID')))
    (tmp_path / 'unpaid.txt').write_text('UNPAID\n')
    script = re.findall('```sh\n(.*?)```', GUIDE.read_text().partition('### Resolving many')[2], re.S)[example]
    subprocess.run(['sh', '-c', script], cwd=tmp_path, check=False, timeout=60, env=os.environ | {
        'PATH': f'{pathlib.Path(BINARY).parent}:{os.environ["PATH"]}', 'COUNTERFOIL_DATA': str(job.entrance.data)})
    assert [each['summary']['business_key'] for each in listed(job)] == [['MISSED']]
    assert_jobs_finish(job)


@pytest.mark.parametrize('unique', [{'by': ['invoice']}, None])
def test_abandoned_write_expires(start, clock, unique):
    # An unknown write of the same age stays, and a very late retry is sent once.
    seconds = stored_seconds(3)
    job = start(clock=clock, unique=unique, retention=f'{seconds}s')
    lose(job, 'PAID', key='first')
    job.gets(429, key='second')
    assert len(listed(job, 'queued')) == 1
    clock.advance_stored(seconds + 1)
    eventually(lambda: not listed(job, 'queued'))
    assert len(listed(job)) == 1 and not listed(job, 'cancelled')
    job.is_replayed(job.is_sent(key='second'), key='second')


def test_response_to_a_json_rpc_call_needs_its_envelope(start_gate, upstream, tmp_path):
    # Otherwise each retry would get no result, with its own ID in place of the payment's.
    def call(number):
        return gate.post('/rpc', json={'jsonrpc': '2.0', 'id': number, 'method': 'pay', 'params': {'invoice': 'A'}})

    def supply(body):
        (tmp_path / 'response').write_text(json.dumps(body))
        return command('op', 'resolve', lost.operation, '--happened', '--response', tmp_path / 'response',
                       '--why', 'export', '--data', gate.data)

    gate = start_gate(config=json.dumps(config(
        {'url': upstream.url}, version=2, accounts={'from': 'credential'},
        actions={'pay': {'route': 'POST /rpc', 'unique': {'by': ['invoice']}}})))
    upstream.plan('/rpc', drop())
    lost = call(1)
    assert 'needs its envelope' in supply({'id': 'pay_1'}).stderr
    assert supply({'jsonrpc': '2.0', 'id': 1, 'result': {'id': 'pay_1'}}).returncode == 0
    assert call(8).json() == {'jsonrpc': '2.0', 'id': 8, 'result': {'id': 'pay_1'}} and upstream.effects('/rpc') == 1


def delay_search(job, found):
    def search(request, invoice):
        hold.entered.set()
        hold.released.wait(60)
        return 200, {'data': found}

    eventually(lambda: 'inconclusive' in json.dumps(listed(job)))  # or a retry could join the first probe
    hold, job.bank.search = Hold(), search
    return hold


@pytest.mark.parametrize('rules', [{}, {'unique': None}], ids=['business key', 'idempotency key'])
@pytest.mark.parametrize('entrance', ['run', 'data', 'proxy'])
@pytest.mark.parametrize('was_made', [False, True])
def test_held_retry_is_not_sent_after_its_client_gave_up(start, entrance, rules, was_made):
    # Its job may have rolled back by then. A client that has only closed its own side still gets a result.
    job = start(entrance, fields=FIELDS, probe=PROBE, **rules)
    lose(job, 'A', key='first')
    searching = delay_search(job, [payment('A')] * was_made)
    read = job.begin(invoice='A', key='first')
    read.connection.half_close()
    searching.wait_entered()
    searching.release()
    assert (read().outcome, job.writes()) == ('replayed' if was_made else 'not_sent', 1)
    assert not job.request(not was_made, invoice='A', key='first').is_error


def test_cancelled_retry_of_a_call_is_not_sent(start):
    job = start('wrapped', fields=FIELDS, probe=PROBE)
    job.bank.will(500)
    assert job.request(1, invoice='A').is_error
    searching = delay_search(job, [])
    [client] = job.entrance.clients.values()
    client.send(id='retry', method='tools/call', params={'name': 'pay', 'arguments': {'invoice': 'A', 'amount': 49}})
    searching.wait_entered()
    client.send(method='notifications/cancelled', params={'requestId': 'retry'})
    client.request('tools/list')  # the gateway has read the cancellation
    searching.release()
    eventually(lambda: '"not_sent"' in (job.entrance.data / 'gate.log').read_text() and listed(job, 'queued'))
    assert job.writes() == 1
    job.is_sent(invoice='A')
