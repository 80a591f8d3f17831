"""Under `confirm`, a retry's scan tells its write's item from those of other writes."""
import json
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from harness.client import Response
from harness.gate import Gate, command
from harness.rules import op, op_json
from harness.upstream import Upstream, answer

from .tracker import APPEND, Tracker

pytestmark = pytest.mark.idempotency_keys

ISSUE = {'title': 'Pump leaks', 'body': 'Seen at 09:00.'}
SCAN = {'items': '/items', 'created': '/created_at', 'same': {'/issue/title': '/title', '/issue/body': '/body'}}
PAGED = {'order': 'newest_first', 'paging': 'offset', 'parameter': 'offset'}
FOUND = 'An equal item was created since that call: "Pump leaks" (ID {} in the list items of /list/{{n}}).'


def settings(url: str, scan: Any = None, probe: Any = None, server: Any = None, accounts: str = 'credential',
             **action: Any) -> dict[str, Any]:
    search = {'get': '/list/{n}', 'found': {'status': 200}, 'scan': SCAN | (scan or {}), 'settle': '500ms'}
    return {'version': 2, 'accounts': {'from': accounts}, 'undeclared': 'deny',
            'upstreams': {'default': {'url': url, 'pause': False, **(server or {})}},
            'actions': {'create': {'route': 'POST /issues/{n}', 'probe': search | (probe or {}),
                                   'unique': {'per': 'content', 'confirm': True, 'hold': '0s'}, **action}}}


class Api(Tracker):
    """It takes an issue in an envelope, and lists it without."""
    gate: Gate

    def __init__(self, upstream: Upstream, number: int) -> None:
        super().__init__(upstream, 'issues', number)
        self.stored = lambda fields: fields['issue']
        self.has_reference, self.caller = True, 'a'
        self.headers: dict[str, str] = {}

    def _reply(self, exchange: Any, status: int, value: Any, headers: Any = ()) -> None:
        super()._reply(exchange, status, value if status != 201 or self.has_reference else {}, headers)

    def post(self, fault: str | None = None, **fields: Any) -> Response:
        self.faults = [fault] if fault else []
        return self.gate.post(self.path, account=f'Bearer {self.caller}', headers=self.headers,
                              json={'issue': ISSUE | fields})

    def refusal(self) -> str:
        writes, response = self.writes, self.post()
        assert (response.status, response.slug, self.writes) == (422, 'possible-repeat', writes)
        return str(response.json()['message'])


Start = Callable[..., Api]


@pytest.fixture
def start(start_gate: Callable[..., Gate], upstream: Upstream, number: int) -> Start:
    def make(**options: Any) -> Api:
        api = Api(upstream, number)
        api.gate = start_gate(config=json.dumps(settings(upstream.url, **options)))
        return api
    return make


@pytest.mark.every_case
@pytest.mark.parametrize('has_reference', [True, False])
def test_the_second_of_two_equal_writes_never_gets_the_first_item(start: Start, has_reference: bool) -> None:
    api = start()
    api.has_reference = has_reference
    # The repeat of a success is refused once.
    assert [api.post(fault).status for fault in (None, None, 'request', None)] == [201, 422, 504, 201]
    assert [api.post(fault).status for fault in (None, 'response')] == [422, 504] and api.writes == 3
    assert FOUND.format(3) in api.refusal()


def test_another_callers_equal_item_is_not_found(start: Start) -> None:
    api = start()
    assert api.post('request').status == 504
    api.caller = 'b'
    assert api.post().status == 201
    api.caller = 'a'
    assert 'Equal, but maybe from another write' in api.refusal()


def test_old_empty_and_explained_items_let_the_retry_pass(start: Start) -> None:
    api = start(scan=PAGED)
    api.add(age=30, **ISSUE)
    api.post('request')
    api.add(12, title='', body=None)
    assert [api.post(title='Belt slips').status, api.post().status, api.writes] == [201, 201, 2]


def test_a_changed_text_is_shown_without_its_secret(start: Start) -> None:
    api, secret = start(), 'ghp_' + 'a1B2c3D4e5F6' * 3
    api.stored = lambda fields: {'title': f'[ops] Pump leaks {secret}'}
    api.post('response')
    api.add(5)
    refusal = api.refusal()
    assert '6 items' in refusal and 'Not equal: "[ops] Pump leaks' in refusal and secret not in refusal
    assert refusal.count('Not equal') == 3


def test_items_that_only_the_gateway_can_read_are_counted(start: Start, tmp_path: Path) -> None:
    (tmp_path / 'token').write_text('of-the-gateway')
    api = start(server={'credential': {'file': str(tmp_path / 'token')}, 'accounts': 'all'}, accounts='key')
    api.caller = api.gate.key('shop', 'bot')['key']
    api.post('request')
    api.add()
    refusal = api.refusal()
    assert '1 item' in refusal and 'Belt' not in refusal


@pytest.mark.parametrize('extra', [{}, {'total_count': 12}])
def test_a_list_that_outgrows_its_page_shows_no_absence(start: Start, extra: dict[str, int]) -> None:
    api = start(scan={'order': 'newest_first'})
    api.post('response')
    api.add(11, title='', body='')
    api.extra = extra
    assert 'may be incomplete' in api.refusal()
    assert 'list' in json.loads(api.gate.wait_log('scan_inconclusive'))['why']


def test_a_failed_search_is_reported(start: Start, upstream: Upstream, number: int) -> None:
    api = start()
    upstream.always(f'/list/{number}', answer(500, works=False))
    api.post('request')
    assert 'could not be read' in api.refusal()


def test_a_slow_clock_and_a_field_in_the_search_hide_nothing(start: Start) -> None:
    api = start(probe={'get': '/list/{n}?since={since}&title={/issue/title}'})
    api.skew = -3600
    api.post('response')
    assert FOUND.format(1) in api.refusal() and api.reads[-1]['title'] == 'Pump leaks'


def test_the_search_has_the_renewed_credential(start: Start) -> None:
    api = start(server={'same_user': True}, accounts='key')
    api.headers = {'Counterfoil-Key': api.gate.key('shop', 'bot')['key']}
    api.post('response')
    api.caller, api.credential = 'renewed', 'Bearer renewed'
    assert FOUND.format(1) in api.refusal()


def test_a_late_commit_is_found_before_settle(start: Start) -> None:
    api = start(probe={'settle': '1m'})
    api.post('request')
    api.after_page = lambda: api.add(**ISSUE)
    assert FOUND.format(1) in api.refusal() and len(api.reads) == 2


def test_the_gateway_neither_polls_nor_resolves(start: Start) -> None:
    api = start(probe={'settle': '0s', 'every': '100ms'})
    lost = api.post('response')
    time.sleep(0.5)
    assert not api.reads
    assert FOUND.format(1) in api.refusal() and len(api.reads) == 1
    assert op_json(api.gate, 'show', lost.operation)['state'] == 'unknown'
    probed = op(api.gate, 'probe', lost.operation)
    assert 'without a marker' in probed.stdout + probed.stderr


def test_a_marker_scan_maps_its_fields_and_passes_an_empty_text(start: Start) -> None:
    api = start(unique={'per': 'content'}, marker=APPEND | {'at': '/issue/body'},
                scan={'marker': '/body', 'same': {'/issue/body': '/body'}, 'consistent': True})
    assert api.post('response').json()['id'] == api.writes == 1
    api.after_write = lambda item: item or api.add(title=None, body='')
    assert [api.post('request', body='Seen again.').status, api.post(body='Seen again.').status] == [504, 201]
    assert api.writes == 2


def test_a_marked_write_needs_no_consistent_list(start: Start) -> None:
    api = start(marker=APPEND | {'at': '/issue/body'}, scan={'marker': '/body'})
    api.post('request')
    api.add(title='Pump leaks', body='Seen at 09:00.\n\n<!-- counterfoil:abcdefghijklmnop -->')
    assert api.post().status == 201 and api.writes == 1


@pytest.mark.every_case
@pytest.mark.parametrize('error, options', [
    (None, {}), ('has no marker', {'unique': {'per': 'content'}}),
    ('not a list or mapping', {'scan': {'same': {'title': '/title'}}}),
    ('not a list or mapping', {'scan': {'same': {'/title': 1}}}), ('not declared', {'probe': {'get': '/list/{m}'}})])
def test_settings(tmp_path: Path, error: str | None, options: dict[str, Any]) -> None:
    (tmp_path / 'file').write_text(json.dumps(settings('http://127.0.0.1:9', **options)))
    checked = command('config', 'check', tmp_path / 'file')
    output = checked.stdout + checked.stderr
    assert (checked.returncode and error in output) if error else 'marker' not in output and not checked.returncode
