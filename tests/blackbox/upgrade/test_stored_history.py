"""Operators still see the duplicates, held requests and HTTP writes that version 1 stored: see record_history.py."""
import contextlib
import json
import pathlib
from collections.abc import Iterator
from typing import Any

import pytest

from harness.gate import Gate
from harness.people import person
from harness.rules import op, op_json
from harness.waiting import eventually

from . import stored_v1
from .record_history import ARCHIVE, RECORDINGS, RETENTION_SECONDS

FILE = {'version': 2, 'upstreams': {'mail': {'url': 'http://127.0.0.1:9'}}, 'audit': {'checkpoint_interval': '100ms'}}
Operation = dict[str, Any]


@contextlib.contextmanager
def serving(home: pathlib.Path, name: str, seconds_later: int = 5) -> Iterator[Gate]:
    with stored_v1.recorded(home, name, seconds_later, ARCHIVE if name in RECORDINGS else stored_v1.ARCHIVE) as site:
        site.serve(FILE)
        assert site.gate
        yield site.gate


def oldest_first(gate: Gate) -> list[Operation]:
    return list(reversed(gate.operator('/api/operations').json()['operations']))


def printed(gate: Gate, *arguments: str) -> str:
    ran = op(gate, *arguments)
    assert ran.returncode == 0, ran
    return ' '.join((ran.stdout + ran.stderr).split())


def seen_in_its_account(gate: Gate, operation: Operation) -> Any:
    operator = person(gate, 'ann', 'operator', account=operation['account'])
    return operator.ask(f'/api/operations/{operation["id"]}').json()


def advice(gate: Gate, operation: Operation) -> Any:
    headers = {'Counterfoil-Key': gate.key(operation['account'], 'bot')['key'], 'Authorization': 'Bearer first',
               'X-Merchant-Id': 'm1', 'X-Zone': 'eu'}
    with gate.connect() as connection:
        response = connection.request('GET', f'/.counterfoil/operations/{operation["id"]}', headers)
    assert response.status == 200, response
    return response.json()['retry']['advice']


def test_duplicates_are_marked_and_counted(tmp_path: pathlib.Path) -> None:
    with serving(tmp_path, 'run-thrice') as gate:
        first, *others = oldest_first(gate)
        assert first['executed_twice'] == [each['id'] for each in others]
        assert f'executed 3 times ({others[0]["id"]})' in printed(gate, 'list')
        counts = gate.operator('/api/runs').json()['runs'][0]['counts']
        assert (counts['duplicates'], counts['duplicates_partial']) == (2, False)


def test_duplicate_with_another_credential_is_hidden_from_one_account(tmp_path: pathlib.Path) -> None:
    with serving(tmp_path, 'run-renewed') as gate:
        first, second = oldest_first(gate)
        explained = printed(gate, 'explain', first['id'])
        assert 'executed twice with different credentials' in explained
        assert f'Other operations with this request: {second["id"]}' in explained
        assert first['credential_differs'] and second['id'] not in json.dumps(seen_in_its_account(gate, first))


def test_purged_duplicates_are_explained_from_the_audit_log(tmp_path: pathlib.Path) -> None:
    with serving(tmp_path, 'run-thrice', RETENTION_SECONDS + 60) as gate:
        eventually(lambda: len(gate.operator('/api/audit?event=executed_twice').json()['entries']) == 3)
        explained = printed(gate, 'explain', 'obj_1')
        assert explained.startswith('The same request was executed 3 times. The query itself matches 1 operation')
        assert 'the store has purged this operation' in explained and 'Forwarded 1' in explained


def test_audit_log_of_one_account_names_no_duplicate_of_another(tmp_path: pathlib.Path) -> None:
    with serving(tmp_path, 'run-renewed', RETENTION_SECONDS + 60) as gate:
        entry = eventually(lambda: gate.operator('/api/audit?event=executed_twice').json()['entries'])[0]
        seen = person(gate, 'ann', 'operator', account=entry['account']).ask('/api/audit').body.decode()
        assert entry['operation'] in seen and entry['executed_twice'][0] not in seen


def test_held_request_and_its_permission_are_shown(tmp_path: pathlib.Path) -> None:
    with serving(tmp_path, 'run-held') as gate:
        first, _ = oldest_first(gate)
        [held] = seen_in_its_account(gate, first)['held_requests']
        assert json.loads(held['request']['body']) == stored_v1.FIRST
        shown = printed(gate, 'show', first['id'])
        assert f'Held request of {held["at"]}' in shown and 'a request has used the permission' in shown


def test_held_request_of_another_account_is_hidden(tmp_path: pathlib.Path) -> None:
    with serving(tmp_path, 'run-held-renewed') as gate:
        [lost] = oldest_first(gate)
        assert len(op_json(gate, 'show', lost['id'])['held_requests']) == 1
        seen = seen_in_its_account(gate, lost)
        assert seen['id'] == lost['id'] and 'held_requests' not in seen


@pytest.mark.parametrize('name, text', [
    ('run-held-large', 'No response is stored, so a retry gets 410'),
    ('run-lost-repeated', 'for a duplicate: an operator allowed a repeat'),
    ('run-unknown-file', 'Identical requests are held until')])
def test_op_show_gives_the_next_step(tmp_path: pathlib.Path, name: str, text: str) -> None:
    with serving(tmp_path, name) as gate:
        assert text in printed(gate, 'show', oldest_first(gate)[0]['id'])


def test_lost_put_needs_no_operator(tmp_path: pathlib.Path) -> None:
    with serving(tmp_path, 'serve-lost-put') as gate:
        [lost] = oldest_first(gate)
        assert '1 unknown operation blocks no retry' in printed(gate, 'list')
        assert 'No action is needed: this write is idempotent' in printed(gate, 'show', lost['id'])
        assert advice(gate, lost) == 'same_key'


def test_completed_put_is_idempotent(tmp_path: pathlib.Path) -> None:
    with serving(tmp_path, 'run-put') as gate:
        assert oldest_first(gate)[0]['idempotent']


def test_failed_call_is_shown_with_its_http_write(tmp_path: pathlib.Path) -> None:
    with serving(tmp_path, 'wrapped-http') as gate:
        call, write = oldest_first(gate)
        assert f'{call["id"]} tool_error ' in printed(gate, 'list')
        assert f'HTTP writes {write["id"]} failed POST' in printed(gate, 'show', call['id'])
        assert advice(gate, call) == 'query'


def test_failure_with_an_inconclusive_status_needs_a_person(tmp_path: pathlib.Path) -> None:
    with serving(tmp_path, 'serve-unclear') as gate:
        assert advice(gate, oldest_first(gate)[0]) == 'human'


@pytest.mark.parametrize('name, status', [('run-uuid', 200), ('serve-uuid', 409), ('run-keyed', 409)])
def test_only_a_key_that_an_sdk_may_have_made_can_be_repeated(tmp_path: pathlib.Path, name: str, status: int) -> None:
    with serving(tmp_path, name) as gate:
        target = f'/api/operations/{oldest_first(gate)[0]["id"]}/repeat'
        refused = gate.operator(target, 'POST', {'allows': 'different'})
        assert refused.status == 409 and 'blocks no different write' in refused.json()['detail']
        assert gate.operator(target, 'POST', {}).status == status
