"""`serve` starts over a day after its store was last used, by a clock that may be wrong."""
import contextlib
import json
import sqlite3
import time

import pytest

from harness.fault import Machine, needs_machine
from harness.gate import command
from harness.postgres import ON_POSTGRES
from harness.waiting import eventually

pytestmark = [needs_machine, pytest.mark.skipif(ON_POSTGRES, reason="stored times follow the database's clock")]
HOUR_MS = 3600 * 1000
DAY_MS = 24 * HOUR_MS


@pytest.fixture
def machine(tmp_path) -> Machine:
    return Machine(tmp_path, tmp_path / 'data')


@pytest.fixture
def serve(start_gate, upstream, tmp_path):
    """Restarts the gateway."""
    gates = []
    config = json.dumps({
        'version': 2, 'accounts': {'from': 'credential'}, 'log': {'level': 'debug'},
        'upstreams': {'default': {'url': upstream.url}},
        'actions': {'pay': {'route': 'POST /pay', 'unique': {'by': ['invoice']}},
                    'ping': {'route': 'POST /ping', 'unique': {'by': ['invoice'], 'for': '1m'}}}})

    def restart(env: dict):
        if gates:
            gates[-1].stop()
        gates.append(start_gate(None, config, data=tmp_path / 'data', env=env))
        return gates[-1]
    upstream.forget()
    return restart


def pay(gate, path: str = '/pay', key: str | None = None) -> str:
    response = gate.post(path, key, json={'invoice': 'INV-7'})
    return response.slug if response.status == 503 else response.outcome


def is_delayed(gate) -> bool:
    gate.stop()
    return any('purge-delayed' in line.values() for line in gate.log_lines())


def let_it_purge() -> None:
    """The gateway tries once a second, and a held purge leaves no trace to wait for."""
    time.sleep(1.5)


@pytest.mark.parametrize('starts', [1, 2])
def test_start_under_a_clock_that_is_ahead(serve, machine, upstream, starts) -> None:
    assert pay(serve(machine.env)) == 'created'
    machine.clock_ms = 40 * DAY_MS
    for _ in range(starts):
        gate = serve(machine.env)
    let_it_purge()
    machine.clock_ms = 0
    assert (pay(gate), upstream.effects(), is_delayed(gate)) == ('replayed', 1, True)
    assert not is_delayed(serve(machine.env))


@pytest.mark.parametrize('path, key', [('/pay', None), ('/emails', 'welcome')])
def test_write_under_a_clock_that_was_behind(serve, machine, upstream, path, key) -> None:
    serve(machine.env)
    machine.clock_ms = -400 * DAY_MS
    assert pay(serve(machine.env), path, key) == 'created'
    machine.clock_ms = 0
    gate = serve(machine.env)
    let_it_purge()
    assert (pay(gate, path, key), upstream.effects()) == ('clock-jumped', 1)


def test_new_keys_expire_in_the_hour_and_old_ones_after_it(serve, machine, upstream) -> None:
    assert pay(serve(machine.env)) == 'created'
    machine.clock_ms = 40 * DAY_MS
    assert pay(serve(machine.env), '/ping') == 'created'
    machine.clock_ms += HOUR_MS // 2
    gate = serve(machine.env)
    assert (pay(gate, '/ping'), pay(gate)) == ('created', 'clock-jumped')
    machine.clock_ms += HOUR_MS // 2
    gate = serve(machine.env)
    assert (pay(gate), upstream.effects(), is_delayed(gate)) == ('created', 4, False)


def test_gap_that_the_monotonic_clock_confirms_only_delays_the_purge(serve, clock) -> None:
    gate = serve(clock.env)
    first = gate.post('/pay', json={'invoice': 'INV-7'})
    gate.stop()
    clock.advance(40 * DAY_MS / 1000)
    gate = serve(clock.env)
    assert pay(gate) == 'created'

    def is_stored() -> bool:
        return command('op', 'show', first.operation, '--data', gate.data).returncode == 0
    let_it_purge()
    assert is_stored()
    clock.advance(HOUR_MS / 1000)
    eventually(lambda: not is_stored())
    assert is_delayed(gate)


def test_store_that_never_noted_the_time(serve, machine, upstream) -> None:
    """As one of 0.10.0. Its newest write shows the gap."""
    gate = serve(machine.env)
    assert pay(gate) == 'created'
    gate.stop()
    with contextlib.closing(sqlite3.connect(gate.data / 'counterfoil.db')) as store, store:
        assert store.execute('DELETE FROM alias WHERE op = 0').rowcount == 1
    machine.clock_ms = 40 * DAY_MS
    gate = serve(machine.env)
    let_it_purge()
    machine.clock_ms = 0
    assert (pay(gate), upstream.effects(), is_delayed(gate)) == ('replayed', 1, True)


def test_short_gap_delays_nothing(serve, machine) -> None:
    assert pay(serve(machine.env), '/ping') == 'created'
    machine.clock_ms = 23 * HOUR_MS
    gate = serve(machine.env)
    assert (pay(gate, '/ping'), is_delayed(gate)) == ('created', False)
