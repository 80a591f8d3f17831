"""The facts that release 0.10.0 stored as English phrases still decide what happens next, and who sees what."""
import contextlib
import json
import pathlib
import shutil
import sqlite3
import subprocess
import threading
import time
import types
from typing import Any, Callable

import pytest

from contract.finishing import LOST, PROBE, Shop, file
from harness.gate import BINARY, Gate, command
from harness.postgres import ON_POSTGRES, shared_server, sql, store_settings, write_key
from harness.upstream import Upstream
from harness.waiting import eventually

ACTIONS = {
    'confirmed': {'succeeded_when': [{'status': 201}]},
    'probed': {},
    'looked-up': {'probe': None, 'lookup': {name: PROBE[name] for name in ('get', 'found', 'absent')}},
    'brief': {'unique': {'per': 'content', 'for': '1s'}, 'dispatch': 'outbox'},
    'keyed': {'probe': None, 'downstream_key': {'header': 'X-Key', 'for': '1d'}},
    'scripted': {'probe': {'command': ['sh', '-c', 'printf "\\377 token expired\\n" >&2; exit 1'], 'settle': '1ms',
                           'every': '1h'}},
    'plain': {'probe': None},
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


def column(gate: Gate, name: str) -> list[int]:
    """Of each operation, oldest first. It stops the gateway."""
    gate.stop()
    query = f'SELECT {name} FROM {{}}operation ORDER BY op'
    if ON_POSTGRES:
        return [int(code) for code in sql(store_settings(gate.data)['store'], query.format('counterfoil.')).split()]
    with contextlib.closing(sqlite3.connect(gate.data / 'counterfoil.db')) as database:
        return [code for code, in database.execute(query.format(''))]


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
    assert column(old.gate, 'reason_code') == [2, 0, 3, 4]


def test_deciders_get_their_codes(old: Shop) -> None:
    """The gateway, a response, a probe and an operator decide one each."""
    old.plan('probed', 429, 201, {'status': LOST, 'works': True})
    assert [old.send().status, old.send(amount=50).status] == [429, 201]
    found = old.send('B')
    old.open_search()
    old.wait(found, state='completed')
    old.plan('plain', LOST)
    assert old.operate('resolve', old.send(), '--did-not').returncode == 0
    upgrade(old)
    assert column(old.gate, 'decider') == [1, 0, 2, 5]


def test_timeout_is_still_named(old: Shop) -> None:
    settings = file(old.upstream, ACTIONS)
    settings['upstreams']['default']['timeout'] = '200ms'
    old.gate.reload(json.dumps(settings))
    old.gate.wait_log('"reloaded"')
    hold = types.SimpleNamespace(entered=threading.Event(), released=threading.Event())
    old.plan('plain', {'status': LOST, 'hold': hold}, LOST)
    slow = old.send()
    hold.released.set()
    lost = old.send('B')
    upgrade(old)
    assert [old.show(each).get('timed_out') for each in (slow, lost)] == [True, None]


def record_notes(shop: Shop) -> list[str]:
    """Leaves a note of each kind that version 2 writes. Returns the IDs of the operations."""
    shop.plan('plain', 201, LOST)
    paid, lost = shop.send(), shop.send('B')
    assert shop.operate('resolve', lost, '--happened').returncode == 0
    assert [shop.send(amount=50).slug, shop.send('B').slug] == ['request-differs', 'response-not-retained']
    key, shop.key = shop.key, shop.gate.key('rival', 'bot')['key']
    assert shop.send(token='rival').status == 403
    shop.key = key
    shop.plan('scripted', LOST)
    probed = shop.send()
    eventually(lambda: 'token expired' in json.dumps(shop.show(probed)))
    eventually(lambda: (shop.show(paid)['refused'], shop.show(lost)['refused']) == (2, 1))
    return [each.operation for each in (paid, lost, probed)]


def views(shop: Shop, ids: list[str]) -> dict[str, Any]:
    """What an operator and the client see of the first three attempts. Probes may add more."""
    headers = [('Counterfoil-Key', shop.key), ('Authorization', 'Bearer old')]
    shown = [shop.gate.operator(f'/api/operations/{id}').json() for id in ids]
    told = [shop.gate.get(f'/.counterfoil/operations/{id}', headers=headers).json() for id in ids]
    assert 'expired' not in json.dumps([each['attempts'] for each in told]) and 'another caller' not in json.dumps(told)
    return {'operator': [each['attempts'][:3] for each in shown[:2]] + [shown[2]['attempts'][:2]],
            'client': [each['attempts'][:2] for each in told],
            'refusals': [each.get('refusals') for each in shown],
            'refused': [each['id'] for each in shop.gate.operator('/api/operations?refused=true').json()['operations']]}


@pytest.mark.parametrize('through', ['start'] if ON_POSTGRES else ['start', 'backup'])
def test_notes_are_shown_as_before(old: Shop, through: str, tmp_path: pathlib.Path,
                                   release_0_10_0: pathlib.Path) -> None:
    ids = record_notes(old)
    before = views(old, ids)
    if through == 'backup':
        old.gate.stop()
        subprocess.run([release_0_10_0, 'backup', tmp_path / 'old.bak', '--data', old.gate.data], check=True,
                       timeout=60)
        shutil.rmtree(old.gate.data)
        assert command('restore', tmp_path / 'old.bak', '--data', old.gate.data).returncode == 0
    upgrade(old)
    assert views(old, ids) == before


@pytest.mark.skipif(ON_POSTGRES, reason='it starts on SQLite')
def test_store_migrate_converts_the_phrases(start_gate: Callable[..., Gate], upstream: Upstream, number: int,
                                            tmp_path: pathlib.Path, release_0_10_0: pathlib.Path) -> None:
    settings = file(upstream, ACTIONS, tokens={'max_wait': '400ms'}, master_key={'file': write_key(tmp_path / 'key')})
    old = Shop(start_gate(upstream, json.dumps(settings), env={'FAULT_PROGRAM': str(release_0_10_0)}), upstream, number)
    ids = record_notes(old)
    before = views(old, ids)
    old.gate.stop()
    url = shared_server().create()
    done = command('store', 'migrate', '--config', old.gate.config_file, '--data', old.gate.data, '--store', url)
    assert done.returncode == 0, done.stderr
    old.gate.write_config(json.dumps(settings | {'store': url}))
    upgrade(old)
    assert views(old, ids) == before
    assert sql(url, 'SELECT decider FROM counterfoil.operation ORDER BY op').split() == ['0', '5', '0']
