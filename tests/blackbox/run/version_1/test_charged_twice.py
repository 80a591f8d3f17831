"""What op explain, op list and the admin API still know about a payment weeks later."""
import contextlib
import sqlite3

import pytest

from harness.gate import command, config, files_of
from harness.postgres import ON_POSTGRES, sql, store_settings
from harness.upstream import answer
from harness.waiting import eventually

from .test_named import FORM, Agent
from .test_named_tools import BY, Remote, Wrapped

DAY = 86400
QUICK_LOG = {'audit': {'checkpoint_interval': '100ms'}}


@pytest.fixture
def bare(start_gate, plain, clock):
    return start_gate(None, config(plain.url, **QUICK_LOG), env=clock.env)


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
                       'SELECT (SELECT count(*) FROM counterfoil.term) + count(*) FROM counterfoil.alias'))
    gate.stop()
    with contextlib.closing(sqlite3.connect(next(gate.data.glob('*.db')))) as db:
        return db.execute('SELECT (SELECT count(*) FROM term) + count(*) FROM alias').fetchone()[0]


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


def test_writes_named_with_only_are_found_after_20_days(bare, shell, plain, remote, clock):
    agent = Agent(shell, plain, None, '--data', bare.data, '--only', 'POST /pay by invoice',
                  '--only', 'POST /part by customer,/order/id')
    agent.pay('INV-json')
    agent.result('/pay', b'invoice=INV%2Dform', headers=FORM)
    agent.result('/pay?invoice=INV-query')
    agent.result('/part', {'customer': 'ann', 'order': {'id': 4711}})
    agent.result('/unnamed', {'invoice': 'INV-json'})
    agent.run.end()
    for name, bank in ('remote', Remote(shell, remote)), ('wrapped', Wrapped(shell)):
        bank.start('--data', bare.data, *BY).call(invoice='INV-' + name, reply={'result': {'content': []}})
        assert bank.effects() == 1
    shell.stop()
    assert plain.effects() == 5 and len(listed(bare, 'search=4711')) == 1 and not listed(bare, 'business_key=4711')
    check_found_until_the_key_ends(bare, clock,
                                   ['INV-json', 'INV-form', 'INV-query', 'ann,4711', 'INV-remote', 'INV-wrapped'])


def test_the_mark_outlasts_the_duplicate_and_the_store(bare, shell, plain, clock, tmp_path):
    agent = Agent(shell, plain, None, '--data', bare.data, '--only', 'POST /other')
    agent.pay()
    plain.plan('/pay', answer(402, works=False))
    agent.pay()
    agent.pay()
    eventually(lambda: len(listed(bare, 'executed_twice=true')) == 2)
    age(bare, clock, 0.6, 3)
    last = agent.pay()
    agent.run.end()
    eventually(lambda: len(listed(bare, 'executed_twice=true')) == plain.effects() == 3)
    earlier = sorted(listed(bare)[0]['executed_twice'])
    assert bare.operator('/api/runs').json()['runs'][0]['counts']['duplicates'] == 2
    age(bare, clock, 0.6, 1)
    assert sorted(listed(bare)[0]['executed_twice']) == earlier and 'executed 3 times' in op(bare, 'list').stdout
    age(bare, clock, 20, 0)
    eventually(lambda: len(bare.operator('/api/audit?event=executed_twice').json()['entries']) == 3)
    for query in ('obj_1', last):
        assert op(bare, 'explain', query, '--proof', tmp_path / 'proof').stdout.startswith(
            'The same request was executed 3 times.')
    vkey = bare.operator('/api/audit/status').json()['checkpoint']['vkey']
    assert 'executed_twice' in command('audit', 'verify', '--proof', tmp_path / 'proof', '--vkey', vkey).stdout
    assert leftovers(bare) == 0
    assert command('audit', 'verify', bare.data / 'audit', '--vkey', vkey, '--state', bare.data).returncode == 0


def test_a_mark_across_credentials_is_hidden_from_one_account(bare, shell, plain, clock):
    agent = Agent(shell, plain, None, '--data', bare.data, '--only', 'POST /other')
    agent.pay()
    age(bare, clock, 0.6, 1)
    agent.token = 'Bearer renewed'
    agent.pay()
    eventually(lambda: listed(bare, 'executed_twice=true'))
    age(bare, clock, 0.6, 1)
    [kept] = listed(bare)
    [entry] = eventually(lambda: bare.operator('/api/audit?event=executed_twice').json()['entries'])
    assert kept['credential_differs'] and entry['executed_twice'] == [kept['id']]
    for account, target, own, other in ((kept['account'], 'operations', kept['id'], entry['operation']),
                                        (entry['account'], 'audit', entry['operation'], kept['id'])):
        key = bare.key(account, 'eve', 'operator')['key']
        shown = bare.admin('/api/' + target, headers=[('Authorization', 'Bearer ' + key)]).body.decode()
        assert own in shown and other not in shown


def test_many_duplicates_are_all_purged(bare, shell, plain, clock):
    """More than one purge takes, and than a run counts."""
    agent = Agent(shell, plain, None, '--data', bare.data, '--only', 'POST /other')
    for _ in range(70):
        agent.pay()
    agent.run.end()
    eventually(lambda: len(listed(bare, 'executed_twice=true&limit=200')) == plain.effects() == 70)
    assert bare.operator('/api/runs').json()['runs'][0]['counts']['duplicates_partial']
    age(bare, clock, 2, 0)
    assert leftovers(bare) == 0
