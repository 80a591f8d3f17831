"""`unique.hold` beyond the table: what it excludes, edits of the file, crashes and timeouts."""
import concurrent.futures
import json
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from harness.changes import accept, reload
from harness.gate import Gate, command
from harness.people import Person
from harness.rules import op_json
from harness.upstream import Hold, Upstream, answer, drop, held

from .test_per_content import MAIL, PER_CONTENT, result, send, upstream, wait_state  # noqa: F401

Start = Callable[..., Gate]
NO_HOLD = {'per': 'content', 'hold': '0s'}
SEARCH = {'get': '/find?op={operation}', 'found': {'status': 200}, 'absent': {'status': 404}}
MONEY = {'order': {'type': 'string', 'required': True},
         'amount': {'type': 'money', 'currency': 'EUR', 'unit': 'minor', 'required': True}}


def file(url: str, server: dict[str, Any] | None = None, name: str = 'mail', **action: Any) -> dict[str, Any]:
    route = {'route': 'POST /mail'} if name == 'mail' else {}
    return {'version': 2, 'undeclared': 'record', 'accounts': {'from': 'credential'},
            'upstreams': {'default': {'url': url, 'pause': False, **(server or {})}},
            'actions': {name: {**route, 'unique': NO_HOLD, **action}}}


def check(tmp_path: Path, **settings: Any) -> tuple[int, str]:
    (tmp_path / 'file').write_text(json.dumps(file('http://127.0.0.1:9', **settings)))
    checked = command('config', 'check', tmp_path / 'file')
    return checked.returncode, checked.stdout + checked.stderr


@pytest.mark.every_case
@pytest.mark.parametrize('error, settings', [
    ('requires per: content', {'unique': {'by': ['to'], 'hold': '0s'}}),
    ('requires per: content', {'unique': {'per': 'task', 'hold': '0s'}}),
    ('is longer than unique.for', {'unique': {'per': 'content', 'for': '1m', 'hold': '61s'}}),
    ('cannot be combined with probe', {'probe': SEARCH}),
    ('cannot be combined with lock', {'fields': MONEY, 'lock': {'on': ['order']}}),
    ('cannot be combined with budget', {'fields': MONEY, 'budget': {'of': 'order', 'spend': 'amount'}}),
    ('cannot be combined with job', {'job': {'state': '/status', 'completed': ['done'], 'failed': ['failed']}}),
    ('cannot be combined with dispatch: outbox', {'dispatch': 'outbox'}),
    ('cannot be combined with downstream_key', {'downstream_key': {'header': 'Idempotency-Key'}}),
    ("cannot be combined with the upstream's downstream_key", {'server': {'downstream_key': 'Idempotency-Key'}}),
    ("cannot be combined with the upstream's downstream_key", {'server': {'profile': 'stripe'}}),
    ('cannot be combined with probe', {'server': {'profile': 'github'}, 'name': 'comments.create'})])
def test_hold_excludes_other_settings(tmp_path: Path, error: str, settings: dict[str, Any]) -> None:
    status, output = check(tmp_path, **settings)
    assert status and f'unique.hold {error}' in output, output


@pytest.mark.every_case
@pytest.mark.parametrize('settings', [
    {}, {'unique': {'per': 'content', 'for': '1m', 'hold': '1m'}}, {'unique': {'per': 'content', 'hold': '90d'}},
    {'approval': {'when': 'always'}}, {'unique': {**NO_HOLD, 'confirm': True}, 'probe': SEARCH},
    {'server': {'profile': 'github'}, 'name': 'comments.create', 'probe': None, 'marker': None}])
def test_hold_loads(tmp_path: Path, settings: dict[str, Any]) -> None:
    status, output = check(tmp_path, **settings)
    assert not status, output


def test_hold_comes_from_the_file_but_only_for_writes_that_had_it(start_gate: Start,
                                                                  upstream: Upstream) -> None:  # noqa: F811
    gate = start_gate(config=file(upstream.url, unique=PER_CONTENT))
    upstream.plan('/mail', drop(), answer(429), drop(), drop())
    assert [send(gate, to=to).status for to in ('before', 'unsent')] == [504, 429]
    assert not reload(gate, file(upstream.url, unique=PER_CONTENT | {'hold': '1h'}))
    first = send(gate)
    assert first.status == 504 and 3590 < int(first.get('Retry-After')) <= 3600
    assert send(gate, to='unsent').status == 504
    assert 3500 < int(send(gate).get('Retry-After')) <= 3601
    assert 'until the outcome is known' in send(gate, to='before').json()['detail']
    assert not reload(gate, file(upstream.url, unique=PER_CONTENT))
    assert 'If you repeat' not in send(gate).json()['detail']
    assert gate.operation(first.operation, 'Bearer a')['retry']['advice'] == 'human'
    assert not reload(gate, file(upstream.url))
    assert gate.operation(first.operation, 'Bearer a')['retry'] == {'advice': 'same_key', 'after': 0}
    assert [result(gate, upstream, to=to) for to in ('before', 'unsent', 'ada')] == [503, 'sent', 'sent']


def test_retry_is_sent_after_a_crash_and_audited(start_gate: Start, upstream: Upstream,  # noqa: F811
                                                 tmp_path: Path) -> None:
    gate = start_gate(config=file(upstream.url))
    upstream.plan('/mail', held(hold := Hold()))
    with gate.connect() as client:
        client.send_request('POST', '/mail', {'Authorization': 'Bearer a', 'Content-Type': 'application/json'},
                            json.dumps(MAIL).encode())
        hold.wait_entered()
        running = send(gate)
        assert running.slug == 'operation-running'
        gate.kill9()
    hold.release()
    gate.restart()
    wait_state(gate, running, 'unknown')
    made = send(gate)
    assert made.status == 201 and len(upstream.seen()) == 2
    wait_state(gate, running, 'unknown')
    gate.stop()
    command('audit', 'export', gate.data, tmp_path / 'log')
    assert any(made.operation in line and f'follows the equal write {running.operation}' in line
               for line in (tmp_path / 'log').read_text().splitlines())


def test_retry_whose_client_has_left_is_not_sent(start_gate: Start, upstream: Upstream) -> None:  # noqa: F811
    gate = start_gate(config=file(upstream.url))
    upstream.plan('/mail', held(hold := Hold(), answer(500)))
    with concurrent.futures.ThreadPoolExecutor() as pool:
        first = pool.submit(send, gate, 60)
        hold.wait_entered()
        with gate.connect() as retry:
            retry.send_request('POST', '/mail', {'Authorization': 'Bearer a', 'Content-Type': 'application/json'},
                               json.dumps(MAIL).encode())
            gate.wait_gauge('waiters', 1)
        hold.release()
    assert first.result().status == 500
    gate.wait_gauge('waiters', 0)
    gate.stop()
    assert len(upstream.seen()) == 1


def test_retries_of_one_write_start_no_pause(start_gate: Start, upstream: Upstream) -> None:  # noqa: F811
    gate = start_gate(config=file(upstream.url, server={'pause': True}))
    upstream.plan('/mail', *[answer(503)] * 4)
    assert [send(gate).status for _ in range(5)] == [503] * 4 + [201] and len(upstream.seen('/mail')) == 5


def test_followed_write_is_not_resent_once_hold_is_removed(start_gate: Start,
                                                           upstream: Upstream) -> None:  # noqa: F811
    gate = start_gate(config=file(upstream.url, approval={'when': 'always'}))
    upstream.plan('/mail', answer(500))
    Person(gate).approve((first := send(gate)).operation)
    wait_state(gate, first, 'unknown')
    assert send(gate).operation != first.operation
    assert not reload(gate, file(upstream.url, approval={'when': 'always'}, unique=PER_CONTENT))
    assert command('op', 'resolve', first.operation, '--did-not', '--why', 'x', '--data', gate.data).returncode == 0
    wait_state(gate, first, 'cancelled')
    assert len(upstream.seen('/mail')) == 1


def assert_listed(gate: Gate, operation: str, is_listed: bool) -> None:
    listed = op_json(gate, 'list', '--needs-operator')['operations']
    assert [each['id'] for each in listed] == [operation] * is_listed
    assert op_json(gate, 'show', operation)['needs_operator'] == is_listed
    assert ('blocks no retry' in command('status', '--data', gate.data).stdout) != is_listed
    gate.wait_gauge('operations_needing_operator', int(is_listed))


@pytest.mark.every_case
@pytest.mark.parametrize('unique', [PER_CONTENT, PER_CONTENT | {'hold': '1h'}, {'by': ['to']}, None],
                         ids=['no hold', 'longer hold', 'by', 'no unique'])
def test_write_that_holds_a_retry_is_listed_again(start_gate: Start, upstream: Upstream,  # noqa: F811
                                                  unique: dict[str, Any] | None) -> None:
    """An equal write's success took it off the list. After the edit, it holds the retry that has its key."""
    def mail(key: str, **fields: str) -> Any:
        return gate.post('/mail', key, account='Bearer a', headers=[('Prefer', 'wait=0')], json=MAIL | fields)

    gate = start_gate(config=file(upstream.url))
    upstream.plan('/mail', answer(500))
    unknown, made = mail('first'), mail('second')
    assert (unknown.status, made.status) == (500, 201)
    edited = file(upstream.url, unique=unique)
    if not unique:
        del edited['actions']['mail']['unique']
    if refusal := reload(gate, edited):
        accept(refusal)
        assert not reload(gate, edited)
    assert mail('first', to='bob').slug == 'key-reused'
    assert_listed(gate, unknown.operation, False)

    retry = mail('first')
    assert (retry.state, retry.operation, len(upstream.seen('/mail'))) == ('unknown', unknown.operation, 2)
    assert_listed(gate, unknown.operation, True)

    assert not reload(gate, file(upstream.url))
    assert mail('first').status == 201 and len(upstream.seen('/mail')) == 3
    assert_listed(gate, unknown.operation, False)


@pytest.mark.every_case
@pytest.mark.parametrize('text', ['Hello', 'Hi'])
def test_writes_from_before_and_after_an_edit_are_both_followed(start_gate: Start, upstream: Upstream,  # noqa: F811
                                                                text: str) -> None:
    """Each definition of the key leads to one of them. With another text, the second did not follow the first."""
    gate = start_gate(config=file(upstream.url, approval={'when': 'always'}))
    approver = Person(gate)
    upstream.plan('/mail', answer(500), answer(500))
    approver.approve((first := send(gate)).operation)
    wait_state(gate, first, 'unknown')
    assert not reload(gate, file(upstream.url, approval={'when': 'always'}, may_differ=['text']))
    approver.approve((second := send(gate, text=text)).operation)
    wait_state(gate, second, 'unknown')
    approver.approve((third := send(gate)).operation)
    wait_state(gate, third, 'completed')
    for unknown in first, second:
        ran = command('op', 'resolve', unknown.operation, '--did-not', '--why', 'x', '--data', gate.data)
        assert ran.returncode == 0
        wait_state(gate, unknown, 'cancelled')
    assert len(upstream.seen('/mail')) == 3
