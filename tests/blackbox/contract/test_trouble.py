"""Trouble is logged once with its next step, and shows in `status` until it is over."""
import json
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from harness.changes import reload
from harness.clock import Clock
from harness.gate import Gate, command
from harness.people import Person
from harness.periods import within_one_day  # noqa: F401
from harness.run import Shell
from harness.upstream import Upstream, answer
from harness.waiting import eventually

from .states import STATES, reach, settings
from .test_per_content import moves_the_clock, send, upstream  # noqa: F401

Start = Callable[..., Gate]
Json = dict[str, Any]


def file(server: Upstream, **action: Any) -> Json:
    return {'version': 2, 'undeclared': 'record', 'accounts': {'from': 'credential'},
            'upstreams': {'default': {'url': server.url, 'pause': False}},
            'actions': {'mail': {'route': 'POST /mail', 'unique': {'by': ['to']}, **action}}}


def status(gate: Gate) -> tuple[str, Json]:
    text, document = (command('status', '--data', gate.data, *options) for options in ([], ['--json']))
    assert (text.returncode, document.returncode) == (0, 0), text.stderr
    return text.stdout, json.loads(document.stdout)


def logged(gate: Gate, event: str) -> list[Json]:
    return [line for line in gate.log_lines() if line.get('event') == event]


def metrics(gate: Gate) -> list[str]:
    return gate.operator('/metrics').body.decode().splitlines()


@pytest.mark.every_case
@pytest.mark.parametrize('action, settings, cause', [
    ({'unique': {'by': ['text']}}, {}, 'config accept'), ({'uniqe': 1}, {}, 'uniqe'),
    ({}, {'threads': 7}, 'restart')], ids=['business key', 'invalid', 'restart-only'])
def test_refused_reload_shows_until_one_succeeds(start_gate: Start, upstream: Upstream,  # noqa: F811
                                                 action: Json, settings: Json, cause: str) -> None:
    gate = start_gate(config=file(upstream))
    assert send(gate).status == 201
    assert reload(gate, file(upstream, **action) | settings)
    text, document = status(gate)
    [refusal], [line] = document['refused_reloads'], logged(gate, 'reload-refused')
    assert cause in refusal['reason'] and refusal['reason'] in text and refusal['file'] in text
    assert 'reload again' in line['next'] and line['next'] in text and 'counterfoil_reload_refused 1' in metrics(gate)
    key = gate.key('acme', 'ann', 'approver')['key']
    scoped = gate.admin('/api/warnings', headers=[('Authorization', f'Bearer {key}')]).json()
    assert scoped['refused_reloads'] == [{'at': refusal['at'], 'file': None, 'reason': None}]
    assert not reload(gate, file(upstream))
    text, document = status(gate)
    assert 'Reload' not in text and 'refused_reloads' not in document
    assert 'counterfoil_reload_refused 0' in metrics(gate)


def test_refused_reload_of_a_run_shows_while_it_runs(upstream: Upstream, tmp_path: Path) -> None:  # noqa: F811
    shell = Shell(tmp_path)
    try:
        run = shell.open(*shell.configure(**file(upstream)))
        run.curl(f'{upstream.url}/mail', '--json', '{"to": "ada"}')
        assert shell.run('run', *shell.configure(**file(upstream, unique={'by': ['text']})), '--', 'true').returncode
        [refusal] = shell.ask('status')['refused_reloads']
        assert 'config accept' in refusal['reason']
        run.end()
        eventually(lambda: 'refused_reloads' not in shell.ask('status'))
    finally:
        shell.stop()


def listed(gate: Gate) -> set[str]:
    """Checks that the list and the counts, which each store computes in its own way, agree."""
    ids = {each['id'] for each in gate.operator('/api/operations?needs_operator=true').json()['operations']}
    assert gate.operator('/api/operations/count?state=unknown&needs_operator=true').json()['count'] == len(ids)
    gate.wait_gauge('operations_needing_operator', len(ids))
    return ids


@pytest.mark.every_case
@pytest.mark.parametrize('name', ['queued-after-401', 'failed-unheard', 'lost', 'finishing'])
def test_metric_counts_what_is_listed(start_gate: Start, upstream: Upstream, number: int,  # noqa: F811
                                      name: str) -> None:
    """One more unknown write shows that the count is up to date."""
    gate, wanted = start_gate(upstream, settings(upstream)), STATES[name]
    shop, first = reach(gate, upstream, number, wanted)
    other, lost = reach(gate, upstream, number + 10**6, STATES['lost'])
    gate.wait_log('operation-needs-operator')
    gate.wait_gauge('operations_needing_operator', 1 + wanted.needs_operator)
    assert other.operate('resolve', lost, '--happened').returncode == 0
    gate.wait_gauge('operations_needing_operator', int(wanted.needs_operator))
    if name == 'failed-unheard':
        assert shop.operate('dismiss', first).returncode == 0
        gate.wait_gauge('operations_needing_operator', 0)


@moves_the_clock
def test_outage_warns_once_for_each_write_and_is_bounded(start_gate: Start, upstream: Upstream,  # noqa: F811
                                                         clock: Clock) -> None:
    gate = start_gate(config=file(upstream), env=clock.env)
    upstream.always('/mail', answer(502))
    first = send(gate).operation
    [line] = eventually(lambda: logged(gate, 'operation-needs-operator'))
    assert (line['level'], line['operation'], line['action']) == ('warning', first, 'mail')
    assert f'counterfoil op resolve {first}' in line['next'] and 'op resolve' in status(gate)[0]
    assert command('op', 'resolve', first, '--happened', '--why', 'found', '--data', gate.data).returncode == 0
    assert 'op resolve' not in status(gate)[0]
    stranded = {send(gate, to=f'user-{number}').operation for number in range(25)}

    def accounted_for() -> bool:
        summaries = logged(gate, 'more-operations-need-operator')
        return len(logged(gate, 'operation-needs-operator')) + sum(each['left_out'] for each in summaries) == 26

    eventually(lambda: len(logged(gate, 'operation-needs-operator')) == 10)
    clock.advance(61)
    eventually(lambda: logged(gate, 'more-operations-need-operator') and accounted_for() or clock.advance(61))
    gate.stop()
    named = [line['operation'] for line in logged(gate, 'operation-needs-operator')]
    assert accounted_for() and len(set(named)) == len(named) <= 20 and set(named) <= stranded | {first}


def test_write_that_fails_in_the_background_warns(start_gate: Start, upstream: Upstream) -> None:  # noqa: F811
    # No pending write remains that would make the gateway read the list.
    gate = start_gate(config=file(upstream, approval={'when': 'always'}))
    upstream.plan('/mail', answer(402))
    Person(gate).approve(failed := send(gate).operation)
    [line] = eventually(lambda: logged(gate, 'operation-needs-operator'))
    assert line['state'] == 'failed' and 'its client may not know' in line['why']
    assert f'op show {failed}' in line['next'] and status(gate)[1]['stalled'] == 1


def test_full_cap_shows_until_its_limit_is_raised(start_gate: Start, upstream: Upstream) -> None:  # noqa: F811
    def capped(limit: int) -> str:
        rules = {'unique': {'by': ['to', 'password', 'header:Idempotency-Key']}, 'unknown_fields': 'keep',
                 'fields': {'amount': {'type': 'money', 'unit': 'minor', 'currency': 'EUR'}},
                 'caps': [{'amount': 'amount', 'max': limit, 'currency': 'EUR', 'per': 'day'}]}
        return json.dumps(file(upstream, **rules) | {'accounts': {'from': 'key'}})

    def pay(to: str, amount: int) -> int:
        return gate.post('/mail', headers={'Counterfoil-Key': key, 'Idempotency-Key': f'private-{to.strip()}'},
                         json={'to': to, 'password': 'private-word', 'amount': amount}).status

    gate = start_gate(config=capped(100))
    key = gate.key('acme', 'bot')['key']
    assert pay('ada', 60) == 201 and 'full_caps' not in status(gate)[1]
    assert [pay('bob', 60), pay('cy\n', 60), pay('dee', 101)] == [429, 429, 422]
    text, document = status(gate)
    assert 'mail of acme: 0.60 of 1.00 EUR per day' in text and 'edit the action' in text
    assert [cap['account'] for cap in document['full_caps']] == ['acme'] and document['full_cap_count'] == 1
    assert not reload(gate, capped(120)) and 'Cap full' not in status(gate)[0]
    assert pay('bob', 60) == 201 and 'Cap full' in status(gate)[0]
    gate.stop()
    [line] = logged(gate, 'cap-reached')
    assert (line['level'], line['account'], line['cap']) == ('warning', 'acme', '1.00 EUR per day')
    keys = sorted(each['business_key'] for each in logged(gate, 'request') if 'business_key' in each)
    assert keys[0] == line['business_key'] and [key[:5] for key in keys] == ['to=bo', 'to=cy', 'to=de']
    assert 'private-' not in ''.join(gate.log) and '\n' not in keys[1] and len(upstream.seen()) == 2


def test_report_names_the_first_ten_writes_that_a_cap_refused(start_gate: Start, upstream: Upstream,  # noqa: F811
                                                              tmp_path: Path) -> None:
    settings = file(upstream, caps=[{'writes': 1, 'per': 'day'}]) | {'accounts': {'from': 'key'}}
    gate, shell = start_gate(config=json.dumps(settings)), Shell(tmp_path)
    try:
        run = shell.open('--data', gate.data, env={'COUNTERFOIL_KEY': gate.key('acme', 'bot')['key']})
        for number in *range(14), 1:
            run.curl(f'{upstream.url}/mail', '--json', json.dumps({'to': f'user-{number}'}))
        run.end()
    finally:
        shell.stop()
    report = '\n'.join(run.report)
    assert [number for number in range(14) if f'is to=user-{number}. The cap' in report] == list(range(1, 11))
    assert '(2 times)' in report and '(3 times)' in report and len(upstream.seen()) == 1
    stored = eventually(lambda: b'cap-exceeded' in (body := gate.operator(f'/api/runs?id={run.id}').body) and body)
    assert b'user-10' in stored and b'user-11' not in stored and b'The cap of mail' in stored


@pytest.mark.every_case
@pytest.mark.parametrize('earlier', [[502], [502, 500, 429, 502, 400]], ids=str)
def test_success_under_hold_takes_equal_unknown_writes_off_the_list(start_gate: Start, upstream: Upstream,  # noqa: F811
                                                                    earlier: list[int]) -> None:
    gate = start_gate(config=file(upstream, unique={'per': 'content', 'hold': '0s'}))
    upstream.plan('/mail', answer(502), *map(answer, earlier))
    other = send(gate, to='another').operation
    unknown = {each.operation for each in [send(gate) for _ in earlier] if each.status >= 500}
    assert listed(gate) == unknown | {other}
    assert send(gate).status == 201 and len(upstream.seen()) == len(earlier) + 2
    gate.stop()
    gate.restart()
    assert listed(gate) == {other} and status(gate)[1]['unblocked'] == len(unknown)
    found = gate.operator('/api/operations?state=unknown').json()['operations']
    assert {each['id'] for each in found if each['unblocked_by'] == 'later_success'} == unknown
    assert 'for a duplicate' in command('op', 'resolve', min(unknown), '--probe', '--data', gate.data).stdout
    text, document = status(gate)
    assert document['may_be_repeated'] == len(unknown) and 'made twice' in text and 'no action' not in text
    assert 'for a duplicate' in command('op', 'show', min(unknown), '--data', gate.data).stdout
    assert command('op', 'resolve', min(unknown), '--happened', '--why', 'found', '--data', gate.data).returncode == 0


@pytest.mark.every_case
@pytest.mark.parametrize('verdict, remaining', [('--happened', 0), ('--did-not', 1)])
def test_resolved_retry_counts_only_if_it_happened(start_gate: Start, upstream: Upstream,  # noqa: F811
                                                   verdict: str, remaining: int) -> None:
    gate = start_gate(config=file(upstream, unique={'per': 'content', 'hold': '0s'}))
    upstream.plan('/mail', answer(502), answer(502))
    _, retry = send(gate), send(gate)
    assert command('op', 'resolve', retry.operation, verdict, '--why', 'checked', '--data', gate.data).returncode == 0
    assert len(listed(gate)) == remaining
