"""The test clock reaches every kind of wait in the program, and no other process."""
import datetime
import time

import pytest

from harness.clock import STARTS
from harness.fault import IS_STATIC
from harness.gate import BINARY, config
from harness.metrics import sample
from harness.postgres import ON_POSTGRES
from harness.run import Shell
from harness.upstream import hang
from harness.waiting import eventually

pytestmark = pytest.mark.skipif(IS_STATIC, reason='a static program cannot preload the test clock')
HOUR = 3600
with_gateway_time = pytest.mark.skipif(ON_POSTGRES, reason="the wall time is the database's")


def seconds_ahead(gate, path, token):
    """How far an operation's creation time is from the real time."""
    created_at = gate.operation(gate.post(path, token).operation)['created']
    return datetime.datetime.fromisoformat(created_at).timestamp() - time.time()


def test_a_sleeping_event_loop_runs_a_timer_when_it_is_due(start_gate, clock, upstream, path, token):
    gate = start_gate(config=config({'url': upstream.url, 'timeout': '10m'}), env=clock.env)
    upstream.plan(path, hang())
    with gate.connect() as connection:
        connection.send_request('POST', path, [('Idempotency-Key', token)], b'{}')
        upstream.wait_seen(path)
        clock.advance(9 * 60)
        assert not connection.has_bytes_within(0.1)
        clock.advance(60)
        assert connection.read_response().status == 504


@with_gateway_time
def test_a_thread_that_waits_for_a_condition_variable_wakes(start_gate, clock, upstream, path, token):
    gate = start_gate(config=config(upstream, audit={'checkpoint_interval': '10m'}), env=clock.env)
    gate.post(path, token)
    written = sample(gate, 'audit_entries_total')
    assert sample(gate, 'audit_entries_published_total') < written
    clock.advance(10 * 60)
    eventually(lambda: sample(gate, 'audit_entries_published_total') >= written)


@with_gateway_time
def test_the_wall_clock_moves_too(start_gate, clock, upstream, path, token):
    gate = start_gate(upstream, env=clock.env)
    clock.advance(HOUR)
    assert HOUR - 60 < seconds_ahead(gate, path, token) <= HOUR


def test_a_deadline_outlasts_a_pause(start_gate, clock, upstream, path, token):
    gate = start_gate(config=config({'url': upstream.url, 'timeout': '500ms'}), env=clock.env)
    upstream.plan(path, hang())
    with gate.connect() as connection:
        with clock.paused():
            connection.send_request('POST', path, [('Idempotency-Key', token)], b'{}')
            upstream.wait_seen(path)
            assert not connection.has_bytes_within(0.7)
        assert connection.read_response().status == 504


def test_a_run_shares_the_clock_with_its_gateway_but_not_with_its_command(tmp_path, clock):
    shell = Shell(tmp_path)
    shell.use(clock)
    file = shell.declare(upstreams={'default': {'url': 'http://127.0.0.1:9'}})
    try:
        shell.open(*file)
        assert clock.fields[STARTS] == 2
        clock.advance(HOUR)
        assert int(shell.under(file, ['date', '+%s']).stdout) <= time.time()
    finally:
        shell.stop()


def test_the_program_alone_ignores_the_variables(start_gate, clock, upstream, path, token):
    start_gate(upstream, env=clock.env)
    clock.advance(HOUR)
    gate = start_gate(upstream, env={**clock.env, 'LD_PRELOAD': ''})
    assert clock.fields[STARTS] == 1 and seconds_ahead(gate, path, token) < 1
    assert b'CLOCK_CONTROL' not in BINARY.read_bytes()
