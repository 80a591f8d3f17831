"""Lists show business keys, and name and filter refused retries."""
import pty
import re
import subprocess
import termios

import pytest

from contract.test_local_tools import configure, shell, verdict, wrap, writes  # noqa: F401
from harness.billing import Billing, settings
from harness.gate import BINARY
from harness.people import person
from harness.rules import op, op_json, resolve
from harness.waiting import WAIT_SECONDS, eventually


@pytest.fixture
def job(start_gate, upstream):
    return Billing(start_gate(None, settings(upstream)), upstream)


def rows(gate, *options):
    """The cells of op list, by operation and column."""
    head, *lines = op(gate, 'list', *options).stdout.splitlines()
    starts = [title.start() for title in re.finditer(r'\S+', head)]
    columns = list(zip(head.split(), starts, [*starts[1:], None]))
    return {line.split()[0]: {name: line[start:end].strip() for name, start, end in columns} for line in lines}


def test_every_state_and_kind_shows_its_business_key(job):
    # It replaces a generated key, but not the client's own.
    ids = job.write_every_kind()
    keyed = job.send('/payments', 'own-key', invoice='INV-\x1b[2J').operation
    listed = rows(job.gate)
    for key, id in ids.items():
        assert key in listed[id]['KEY'] and listed[id]['BUSINESS_KEY'], listed[id]
    assert listed[keyed]['KEY'] == 'own-key' and listed[keyed]['BUSINESS_KEY'].startswith('INV-')
    assert not re.search('generated-|hunter2|\x1b', op(job.gate, 'list').stdout)
    reminder = ids['bob@shop.example']
    assert list(rows(job.gate, '--business-key', listed[reminder]['BUSINESS_KEY'])) == [reminder]
    assert job.shown(reminder)['token'].startswith('generated-')

    approvals = job.gate.operator('/api/approvals').json()['approvals']
    asked = {each['operation']['id']: each['operation'] for each in approvals}
    assert asked[ids['OUT-2']]['summary']['business_key'] == ['OUT-2']
    assert (asked[ids['close-may']]['unique_per'], asked[ids['close-may']]['task']) == (['task'], 'close-may')


def test_refused_retries_are_named_and_filtered(job, upstream):
    # Replayed, held and waiting retries are no refusals.
    gate, ids = job.gate, job.write_every_kind()
    paid, lost = job.pay('INV-1').operation, job.pay('INV-2', status=502).operation
    ticket = job.send('/tickets', 'T-1', title='a').operation
    resolve(gate, lost, 'happened')
    sent = upstream.effects()
    retries = [job.pay('INV-201'), job.pay('INV-502'), job.send('/payouts', invoice='OUT-1', amount=900),
               job.pay('INV-1', 490), job.pay('INV-1', 4900), Billing(gate, upstream, 'globex').pay('INV-1'),
               job.pay('INV-1'), job.pay('INV-2'), job.send('/payouts', invoice='OUT-2', amount=9000),
               job.send('/tickets', 'T-1', title='b')]
    assert [retry.status for retry in retries] == [201, 503, 503, 422, 422, 403, 201, 410, 403, 422]
    assert upstream.effects() == sent
    expected = {ticket: '1 refused (key-reused)', lost: '1 refused (response-not-retained)',
                paid: '3 refused (other-caller; request-differs: amount)', ids['OUT-2']: '1 refused (approval-denied)'}
    for id, text in expected.items():
        job.shown(id, int(text[0]))
    assert {id: row['REPEATS'] for id, row in rows(gate, '--refused').items()} == expected
    assert 'other-caller; request-differs: amount' in op(gate, 'show', paid).stdout

    first = op_json(gate, 'list', '--refused', '--limit', '3')
    assert [first['operations'][2][name] for name in ('forwarded', 'stopped', 'replays')] == [1, 4, 1]
    assert list(rows(gate, '--refused', '--cursor', first['next'])) == [ids['OUT-2']]
    assert list(rows(gate, '--refused', '--business-key', 'INV-1')) == [paid]
    assert gate.operator('/api/operations/count?state=unknown&refused=true').json() == {'count': 0}
    assert gate.operator('/api/operations?refused=no').status == 400


def test_other_accounts_and_clients_learn_nothing(job, upstream):
    # Neither side of another caller's refusal sees the other.
    paid = job.pay('INV-1').operation
    assert Billing(job.gate, upstream, 'globex').pay('INV-1').status == 403
    job.shown(paid, 1)
    assert person(job.gate, 'eve', account='globex').ask('/api/operations?refused=true').json()['operations'] == []
    own = job.gate.get(f'/_counterfoil/operations/{paid}', headers=job.headers)
    assert own.status == 200 and not re.search(b'refus|unique_per|can_free_key', own.body)


def test_only_a_reserved_key_is_offered_for_freeing(job):
    # The offer agrees with what op repeat --free-key then does.
    freed = set()
    for key, id in job.write_every_kind().items():
        if key == 'content':  # its key ends a moment after the response
            continue
        is_offered = 'can_free_key' in job.shown(id)
        assert (op(job.gate, 'repeat', id, '--free-key').returncode == 0) == is_offered
        assert 'can_free_key' not in job.shown(id)
        freed |= {key} if is_offered else set()
    assert freed == {'INV-201', 'OUT-2', '/orders/7/refunds', 'close-may', 'bob@shop.example', 'order-7'}


def test_key_and_refusal_fit_a_narrow_terminal(job):
    # It has 80 columns.
    paid = job.pay('INV-2027-000123').operation
    job.pay('INV-2027-000123', 490)
    job.shown(paid, 1)
    screen, terminal = pty.openpty()
    termios.tcsetwinsize(terminal, (24, 80))
    subprocess.run([BINARY, 'op', 'list', '--data', job.gate.data], stdout=terminal, check=True, timeout=WAIT_SECONDS)
    with open(screen) as lines, open(terminal):
        assert re.search(r'INV-2027-000123 +completed +request-differs', next(lines) + next(lines))


def test_refused_tool_call(shell):  # noqa: F811
    # A tool call is listed like an HTTP write.
    client = wrap(shell, configure(shell))
    assert [verdict(client.call(ref='R-1', amount=amount)) for amount in (49, 490)] == ['created', 'request-differs']
    listed = eventually(lambda: shell.run('op', 'list', '--refused').stdout)
    assert re.search(r'send +R-1 .*1 refused \(request-differs: amount\)', listed) and writes(shell) == 1
