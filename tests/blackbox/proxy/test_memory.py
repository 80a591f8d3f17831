"""limits.memory: overload is a 503 before the claim, and never another error."""
import contextlib
import gzip
import json
import resource
import signal

import pytest

from harness.burst import JSON, Burst, metric
from harness.client import assert_problem, build
from harness.gate import command, config, head_lines, is_sanitized
from harness.rules import operations, text
from harness.upstream import Hold, answer, behaviour, chunks, created, held
from harness.versions import file_text
from harness.waiting import eventually

pytestmark = pytest.mark.usefixtures('inspectable')

MIB = 1 << 20
LARGE_POOL = {'max_connections': 2000, 'connect_timeout': '1m', 'timeout': '5m'}
STRING = json.dumps({'text': 'x' * 500_000}).encode()


def array(count):
    return json.dumps({'items': [{'id': n, 'ok': True} for n in range(count)]}).encode()


@pytest.fixture
def hold(upstream, path):
    def wait(exchange):  # held() polls, and a thousand polling threads would starve the test
        hold.released.wait()
        created()(exchange)

    hold = Hold()
    upstream.always(path, behaviour(wait))
    yield hold
    hold.release()


def rejected_keys(burst, upstream, path):
    """Checks that each request was either executed once, or rejected as overload and not sent."""
    rejected = []
    for key, response in zip(burst.keys, burst.responses()):
        if response.status != 201:
            assert_problem(response, 503, 'overloaded', operation=False)
            assert int(response.one('Retry-After')) >= 1
            rejected.append(key)
    assert 0 < upstream.effects(path) == len(burst.keys) - len(rejected)
    return rejected


@pytest.mark.parametrize('body, headers', [
    (STRING, []), (array(2000), []), (gzip.compress(STRING), [('Content-Encoding', 'gzip')]),
], ids=['body', 'parse-tree', 'decompressed'])
def test_busy_account_is_rejected_before_the_claim(start_gate, upstream, path, hold, body, headers):
    action = {'route': f'POST {path}', 'fields': {'note': text()}, 'unknown_fields': 'keep'}
    gate = start_gate(None, config(upstream, threads=1, limits={'memory': '8MiB'}, actions={'a': action}))
    burst = Burst(gate, path, 16, body=body, headers=headers)
    burst.wait_placed(upstream, path)
    assert metric(gate, 'memory_used_bytes') <= metric(gate, 'memory_limit_bytes') == 8 * MIB
    assert gate.post(path + '-quiet', 'quiet', account='quiet').status == 201
    hold.release()
    rejected = rejected_keys(burst, upstream, path)
    assert 0 < len(rejected) <= metric(gate, 'memory_refused_total')
    assert len(operations(gate, 'busy')) == upstream.effects(path)
    gate.wait_gauge('memory_used_bytes', 0)
    assert gate.post(path, rejected[0], account='busy', body=body, headers=JSON + headers).outcome == 'created'


def test_bodies_that_fill_the_budget_do_not_reject_each_other(start_gate, upstream, path):
    # Nine bodies end in one turn of the event loop and leave no room to parse any of them.
    gate = start_gate(None, config(upstream, threads=1, limits={'memory': '8MiB'}))
    with contextlib.ExitStack() as stack:
        connections = [stack.enter_context(gate.connect()) for _ in range(9)]
        for n, connection in enumerate(connections):
            lines = head_lines(None, 'busy', JSON + gate.write_lines(f'key-{n}'))
            connection.send(build('POST', path, lines, STRING)[:-1])
            eventually(lambda: metric(gate, 'memory_used_bytes') > (n + 1) * len(STRING))
        gate.process.send_signal(signal.SIGSTOP)
        for connection in connections:
            connection.send(STRING[-1:])
        gate.process.send_signal(signal.SIGCONT)
        statuses = [connection.read_response('POST').status for connection in connections]
    assert 0 < upstream.effects(path) == statuses.count(201) == len(statuses) - statuses.count(503)


@pytest.mark.idempotency_keys
def test_parse_tree_of_an_undeclared_write_is_freed(start_gate, upstream, path, hold):
    gate = start_gate(None, config(upstream, threads=1, undeclared='keyed', limits={'memory': '8MiB'}))
    burst = Burst(gate, path, 16, body=array(2000))
    burst.wait_placed(upstream, path)
    hold.release()
    assert rejected_keys(burst, upstream, path) == []


def test_request_larger_than_the_budget_runs_alone(start_gate, upstream, path):
    gate = start_gate(None, config(upstream, limits={'memory': '2MiB'}))
    # It is not alone while the background work of a new gateway holds memory.
    eventually(lambda: gate.post(path, 'large', body=array(10_000), headers=JSON).status == 201)
    assert upstream.effects(path) == 1


@pytest.mark.slow
@pytest.mark.parametrize('unsent, probe', [(len(STRING), STRING), (1, b'{}')], ids=['headers', 'all-but-a-byte'])
@pytest.mark.idempotency_keys
def test_stalled_senders_leave_room(start_gate, upstream, path, unsent, probe):
    gate = start_gate(None, config(upstream, limits={'memory': '8MiB', 'body_timeout': '10m'}))
    with contextlib.ExitStack() as stack:
        connections = [stack.enter_context(gate.connect()) for _ in range(24)]
        for n, connection in enumerate(connections):
            connection.send(build('POST', path, head_lines('key', f'slow-{n}', JSON), STRING)[:-len(STRING)])
        gate.wait_gauge('requests_open', 24)
        for connection in connections:
            connection.send(STRING[:-unsent])
        eventually(lambda: unsent > 1 or metric(gate, 'memory_refused_total'))
        eventually(lambda: gate.post(path, 'quiet', account='quiet', body=probe, headers=JSON).status == 201)
    gate.wait_gauge('memory_used_bytes', 0)
    assert upstream.effects(path) == 1


@pytest.mark.slow
@pytest.mark.parametrize('respond', [answer(201, body=STRING), chunks(STRING, status=201)], ids=['length', 'chunked'])
def test_responses_beyond_the_budget_are_all_stored(start_gate, upstream, path, hold, respond):
    upstream.always(path, held(hold, respond))
    gate = start_gate(None, config(upstream, threads=1, limits={'memory': '2MiB'}))
    burst = Burst(gate, path, 12)
    upstream.wait_seen(path, 12)
    hold.release()
    assert all((response.outcome, response.body) == ('created', STRING) for response in burst.responses())
    gate.wait_gauge('memory_used_bytes', 0)
    assert gate.post(path, burst.keys[-1], account='busy', json={}).body == STRING
    assert upstream.effects(path) == 12


def test_total_timeout_survives_a_memory_pause(start_gate, upstream, path, hold):
    # Shows that responses that were paused for memory, and then trickle without end, still time out.
    def trickle(exchange):
        exchange.send(b'HTTP/1.1 201 Created\r\nContent-Length: %d\r\n\r\n%s' % (2 * len(STRING), STRING))
        for _ in range(1200):
            exchange.wait(0.1)
            exchange.send(b' ')

    upstream.always(path, held(hold, behaviour(trickle)))
    gate = start_gate(None, config(upstream, threads=1, limits={'memory': '2MiB'},
                                   actions={'a': {'route': f'POST {path}', 'timeout': '2s'}}))
    burst = Burst(gate, path, 3)
    upstream.wait_seen(path, 3)
    hold.release()
    for response in burst.responses():
        assert_problem(response, 504, 'outcome-unknown')
        assert 'in time' in gate.operation(response.operation, 'busy')['reason']
    assert upstream.effects(path) == 3


def test_replay_without_memory_is_overload_and_not_a_lost_response(start_gate, upstream, path, hold):
    upstream.always(path + '-large', answer(201, body=STRING))
    gate = start_gate(None, config(upstream, threads=1, limits={'memory': '2MiB'}))
    first = gate.post(path + '-large', 'large', account='busy')
    gate.wait_gauge('memory_used_bytes', 0)
    burst = Burst(gate, path, 16)
    upstream.wait_seen(path, 16)
    assert gate.post(path + '-large', 'large', account='busy').slug == 'overloaded'
    assert gate.get(f'/.counterfoil/operations/{first.operation}/response', account='busy').slug == 'overloaded'
    gate.reload(config(upstream, threads=1, limits={'memory': '8MiB'}))
    gate.wait_gauge('memory_limit_bytes', 8 * MIB)
    assert gate.post(path + '-large', 'large', account='busy').body == STRING
    hold.release()
    assert rejected_keys(burst, upstream, path) == []


def test_budget_must_hold_a_body(tmp_path, upstream, file_version):
    settings = config(upstream, limits={'memory': '4MiB', 'max_body': '3MiB'})
    (tmp_path / 'gate.yaml').write_text(file_text(settings, file_version))
    done = command('config', 'check', tmp_path / 'gate.yaml')
    assert done.returncode != 0 and 'limits.memory is too small' in done.stderr


@pytest.mark.slow
def test_thousand_small_writes_run_at_once(start_gate, upstream, path, hold):
    gate = start_gate(None, config({'url': upstream.url, **LARGE_POOL}, threads=1))
    burst = Burst(gate, path, 1000, timeout=120)
    upstream.wait_seen(path, 1000, 120)
    hold.release()
    assert rejected_keys(burst, upstream, path) == []


@pytest.mark.slow
@pytest.mark.parametrize('count, body', [(600, STRING), (30, array(36_000))], ids=['strings', 'arrays'])
def test_under_a_memory_cap(start_gate, upstream, path, hold, count, body):
    if is_sanitized():
        pytest.skip('a sanitizer needs more address space than the cap allows')

    def cap():
        resource.setrlimit(resource.RLIMIT_DATA, (256 * MIB, 256 * MIB))
        resource.setrlimit(resource.RLIMIT_STACK, (8 * MIB, 8 * MIB))
    service = {'url': upstream.url, **LARGE_POOL}
    gate = start_gate(None, config(service, threads=2), preexec=cap)
    assert metric(gate, 'memory_limit_bytes') == 128 * MIB
    before = gate.rss()
    burst = Burst(gate, path, count, body=body, timeout=120)
    burst.wait_placed(upstream, path)
    assert gate.post(path + '-quiet', 'quiet', account='quiet').status == 201
    hold.release()
    rejected_keys(burst, upstream, path)
    assert metric(gate, 'operations_open{state="unknown"}') == 0
    eventually(lambda: gate.rss() < before + 48 * MIB, what='memory to be returned')
