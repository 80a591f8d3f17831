"""The facts that release 0.10.0 stored as phrases in `reason` still decide what happens next."""
import contextlib
import json
import pathlib
import sqlite3
import time
from typing import Callable

import pytest

from contract.finishing import LOST, PROBE, Shop, file
from harness.gate import BINARY, Gate
from harness.postgres import ON_POSTGRES, sql, store_settings
from harness.upstream import Upstream
from harness.waiting import eventually

ACTIONS = {
    'confirmed': {'succeeded_when': [{'status': 201}]},
    'probed': {},
    'looked-up': {'probe': None, 'lookup': {name: PROBE[name] for name in ('get', 'found', 'absent')}},
    'brief': {'unique': {'per': 'content', 'for': '1s'}, 'dispatch': 'outbox'},
    'keyed': {'probe': None, 'downstream_key': {'header': 'X-Key', 'for': '1d'}},
}
pytestmark = pytest.mark.long  # it builds that release


@pytest.fixture
def old(start_gate: Callable[..., Gate], upstream: Upstream, number: int, release_0_10_0: pathlib.Path) -> Shop:
    settings = json.dumps(file(upstream, ACTIONS, tokens={'max_wait': '400ms'}))
    return Shop(start_gate(upstream, settings, env={'FAULT_PROGRAM': str(release_0_10_0)}), upstream, number)


def upgrade(shop: Shop) -> None:
    shop.gate.stop()
    shop.gate.env = {'FAULT_PROGRAM': str(BINARY)}
    shop.gate.start()


def test_unconfirmed_write_is_never_proved_absent(old: Shop) -> None:
    old.open_search()
    old.plan('confirmed', {'status': 200, 'works': False})
    first = old.send()
    assert first.state == 'unknown'
    upgrade(old)
    searches = old.events.count('absent')
    assert [old.send().state for _ in range(2)] == ['unknown'] * 2
    assert old.events.count('absent') > searches and old.statuses == [200]


def test_retry_after_still_holds_the_resend(old: Shop) -> None:
    old.plan('keyed', {'status': 500, 'headers': [('Retry-After', '600')]})
    first = old.send()
    reason = old.show(first)['reason']
    assert "the write's Retry-After ends at" in reason
    upgrade(old)
    assert 500 < int(old.send().get('Retry-After')) <= 600
    assert (old.show(first)['reason'], old.statuses) == (reason, [500])


def test_inconclusive_probe_is_named_once(old: Shop) -> None:
    old.plan('probed', LOST)
    first = old.send()
    eventually(lambda: 'the probe is inconclusive' in old.show(first)['reason'])
    reason = old.show(first)['reason']
    upgrade(old)
    assert 'The probe is inconclusive' in old.send().json()['detail'] and old.show(first)['reason'] == reason


def test_failure_that_proves_nothing_gets_no_new_key(old: Shop) -> None:
    """That release took a 507 for a failure, unless the action had rules."""
    settings = file(old.upstream, ACTIONS) | {'undeclared': 'keyed'}
    old.gate.reload(json.dumps(settings))
    old.gate.wait_log('"reloaded"')
    old.plan('undeclared', {'status': 507, 'works': True})
    first = old.send(key='a')
    upgrade(old)
    headers = [('Counterfoil-Key', old.key), ('Authorization', 'Bearer old')]
    listed, = old.gate.get('/.counterfoil/operations?token=a', headers=headers).json()['operations']
    found = old.gate.get(f'/.counterfoil/operations/{first.operation}', headers=headers).json()
    assert [(view['state'], view['retry']['advice']) for view in (listed, found)] == [('failed', 'human')] * 2


def test_ended_writes_get_their_codes(old: Shop) -> None:
    """One is replaced, one is found absent after its key has lapsed, and one is found with another amount."""
    old.plan('probed', 429)
    assert [old.send().status, old.send(amount=50).status] == [429, 201]
    old.plan('brief', LOST)
    lapsed = old.send('B')
    time.sleep(1.5)
    old.open_search()
    old.wait(lapsed, state='cancelled')
    old.plan('looked-up')
    assert old.send().status == 422
    upgrade(old)
    old.gate.stop()
    query = 'SELECT reason_code FROM {}operation ORDER BY op'
    if ON_POSTGRES:
        codes = sql(store_settings(old.gate.data)['store'], query.format('counterfoil.')).split()
    else:
        with contextlib.closing(sqlite3.connect(old.gate.data / 'counterfoil.db')) as database:
            codes = [code for code, in database.execute(query.format(''))]
    assert [int(code) for code in codes] == [2, 0, 3, 4]
