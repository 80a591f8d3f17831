"""Under `per: content`, operators learn of a result that two clients shared, and approvers of an identical write."""
import concurrent.futures
import json
from collections.abc import Callable
from typing import Any

import pytest

from harness.clock import Clock
from harness.gate import Gate, command
from harness.people import Person, on_terminal, person
from harness.upstream import Hold, Upstream, answer, held
from harness.waiting import eventually

from .test_per_content import FOR_10M, MAIL, file, moves_the_clock, send, upstream, wait_state  # noqa: F401

Start = Callable[..., Gate]


def overlap(gate: Gate, server: Upstream, waiters: int, sender_leaves: bool = False, **headers: str) -> None:
    """One write, and identical requests that wait for it."""
    headers |= {'Authorization': 'Bearer a', 'Content-Type': 'application/json'}
    server.plan('/mail', held(hold := Hold()))
    with gate.connect() as sender, concurrent.futures.ThreadPoolExecutor() as pool:
        sender.send_request('POST', '/mail', headers, json.dumps(MAIL).encode())
        hold.wait_entered()
        if sender_leaves:
            sender.close()
        others = [pool.submit(gate.post, '/mail', headers=headers, body=json.dumps(MAIL).encode())
                  for _ in range(waiters)]
        gate.wait_gauge('waiters', waiters)
        hold.release()
        assert [each.result().status for each in others] == [201] * waiters
        assert sender_leaves or sender.read_response().status == 201


def shared_results(gate: Gate) -> list[tuple[str, int]]:
    status = command('status', '--json', '--data', gate.data)
    assert status.returncode == 0, status.stderr
    return [(each['action'], each['count']) for each in json.loads(status.stdout).get('shared_results', [])]


def test_shared_result_is_logged_once_and_counted(start_gate: Start, upstream: Upstream) -> None:  # noqa: F811
    """If the sender has left, waiters on two threads can each find that the other was given the result first."""
    gate = start_gate(config=file(upstream) | {'threads': 1})
    overlap(gate, upstream, 2)
    assert shared_results(gate) == [('mail', 2)]
    overlap(gate, upstream, 2, sender_leaves=True)
    assert shared_results(gate) == [('mail', 3)] and len(upstream.seen()) == 2
    text = command('status', '--data', gate.data).stdout
    assert "3 requests to mail got another client's result" in text and 'its own task' in text
    gate.stop()
    [line] = [each for each in gate.log_lines() if 'result-shared' in each.values()]
    assert (line['level'], line['action']) == ('warning', 'mail') and 'Counterfoil-Task' in line['what']


@pytest.mark.every_case
@pytest.mark.parametrize('action, options', [
    ({}, {'sender_leaves': True}), ({}, {'Counterfoil-Task': 'job-7'}), ({}, {'Idempotency-Key': 'one'}),
    ({'unique': FOR_10M}, {}), ({'unique': {'by': ['to']}}, {})])
def test_retry_is_no_shared_result(start_gate: Start, upstream: Upstream,  # noqa: F811
                                   action: dict[str, Any], options: dict[str, Any]) -> None:
    gate = start_gate(config=file(upstream, **action))
    overlap(gate, upstream, 1, **options)
    assert shared_results(gate) == [] and len(upstream.seen()) == 1


def approve(gate: Gate, **fields: str) -> str:
    pending = send(gate, **fields)
    Person(gate).approve(pending.operation)
    wait_state(gate, pending, 'completed')
    return pending.operation


def shown(gate: Gate, operation: str) -> str:
    return ' '.join(on_terminal(gate, 'approve', operation, say='no\n')[1].split())


def test_approver_is_told_of_an_identical_write(start_gate: Start, upstream: Upstream) -> None:  # noqa: F811
    gate = start_gate(config=file(upstream, approval={'when': 'always'}))
    first = approve(gate)
    assert send(gate).status == 201
    approve(gate, to='bob')
    assert 'identical_write' not in Person(gate).see(send(gate, to='eve').operation)
    second = send(gate).operation
    completed = gate.operation(first, 'Bearer a')['updated']
    assert Person(gate).see(second)['identical_write'] == {'operation': first, 'at': completed, 'result_given': True}
    assert f'an identical write succeeded at {completed} ({first}). A client got its result.' in shown(gate, second)


@moves_the_clock
def test_approver_is_told_that_no_client_got_the_result(start_gate: Start, upstream: Upstream,  # noqa: F811
                                                        clock: Clock) -> None:
    gate = start_gate(config=file(upstream, approval={'when': 'always'}), env=clock.env)
    first = approve(gate)
    clock.advance(3900)
    late = send(gate).operation
    assert late != first and Person(gate).see(late)['identical_write']['result_given'] is False
    assert 'No client got its result, so this request may be its retry.' in shown(gate, late)
    assert len(upstream.seen()) == 1


@pytest.mark.every_case
@pytest.mark.parametrize('unique', [{'per': 'content', 'hold': '0s'}, {'per': 'content', 'for': '1s'}])
def test_approver_is_told_of_an_unknown_write(start_gate: Start, upstream: Upstream,  # noqa: F811
                                              unique: dict[str, str]) -> None:
    gate = start_gate(config=file(upstream, approval={'when': 'always'}, unique=unique))
    upstream.plan('/mail', answer(502, body=b'relay \x1b[2Jdown, password=hunter2 ' + b'and so on ' * 500))
    Person(gate).approve((first := send(gate)).operation)
    wait_state(gate, first, 'unknown')
    second = eventually(lambda: (it := send(gate)).slug == 'approval-pending' and it).operation
    earlier = Person(gate).see(second)['operation']['earlier_unknown']
    assert earlier['operation'] == first.operation and len(earlier['error']) < 1100
    assert earlier['error'].startswith('HTTP 502: relay') and 'hunter2' not in earlier['error']
    text = shown(gate, second)
    assert f'({first.operation}). Check first' in text and 'Its error HTTP 502: relay' in text and '\x1b[2J' not in text
    auditor = person(gate, 'ida', 'auditor', account=Person(gate).see(second)['asked']['account'])
    assert auditor.see(second)['operation']['earlier_unknown'] == earlier | {'error': None}
    assert 'earlier_unknown' not in gate.operation(second, 'Bearer a') and len(upstream.seen()) == 1
