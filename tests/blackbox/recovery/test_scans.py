"""Scans find an operation's marker in a paged list, and conclude absence only without a gap."""
import json
import random
import time
from datetime import datetime

import pytest

from harness.fault import Machine, needs_machine
from harness.rules import op, op_json, ruled
from harness.upstream import Upstream
from harness.waiting import eventually

from .tracker import APPEND, Tracker, stamp

SCAN = {'items': '/items', 'marker': '/body', 'same': ['/title'], 'created': '/created_at', 'updated': '/updated_at',
        'order': 'newest_first', 'margin': '1m', 'consistent': True}
SIZE = {'size_parameter': 'limit', 'size': 10}
CURSOR = {'paging': 'cursor', 'parameter': 'after', 'cursor': '/next_cursor', 'more': '/has_more', 'keyset': True}
PAGE = {'paging': 'page', 'parameter': 'page', **SIZE}
STYLES = ['page', 'offset', 'keyset_link', 'cursor', 'post', 'graphql']


def action(name, scan, **request):
    return {f'{name}.create': {
        'route': f'POST /{name}/{{n}}', 'marker': {**APPEND, 'hide': False},
        'fields': {'title': {'type': 'any'}}, 'unknown_fields': 'keep',
        'probe': {'found': {'status': 200, 'as': 201}, **(request or {'get': '/list/{n}'}),
                  'scan': {key: value for key, value in {**SCAN, **scan}.items() if value is not None},
                  'settle': '0s', 'every': '1h'}}}


@pytest.fixture(scope='module')
def config_of_file(upstream):
    return ruled(upstream, {
        **action('page', PAGE), **action('offset', {'paging': 'offset', 'parameter': 'offset'}),
        **action('link', {'paging': 'link'}), **action('keyset_link', {'paging': 'link', 'keyset': True}),
        **action('cursor', CURSOR), **action('plain_page', {'paging': 'page', 'parameter': 'page'}),
        **action('post', {**CURSOR, 'parameter': '/after'}, post='/list/{n}', **{'with': {'since': '{since}'}}),
        **action('graphql', {**CURSOR, 'parameter': '/after', 'items': '/data/items', 'cursor': '/data/next_cursor',
                             'more': '/data/has_more'}, post='/list/{n}', query='query($after: ID) { items { id } }'),
        **action('since', PAGE, get='/list/{n}?since={since}'), **action('single', {}),
        **action('confirm', {**PAGE, 'consistent': False}), **action('short', {**PAGE, 'max_pages': 2}),
        **action('unordered', {**PAGE, 'order': 'any'}),
        **action('bare', {'same': None, 'updated': None}),
        **action('empty', {}, get='/list/{n}', found={'status': 200, 'as': 204}),
        **action('dated', {}, get='/list/{n}', absent={'ignore': ['request/seen/*/on']})}, undeclared='record')


class Client:
    def __init__(self, gate, tracker, token):
        self.gate, self.tracker, self.token, self.operation = gate, tracker, token, None
        self.issue = {'title': 'Pump leaks', 'body': 'Seen at 09:00.'}

    def post(self):
        response = self.gate.post(self.tracker.path, self.token, json=self.issue, headers={'Prefer': 'wait=20'})
        self.operation = response.operation
        return response

    def lose(self, fault, then=lambda item: None):
        """The first attempt loses its request or its response, and other writers act before any probe."""
        def once(item):
            self.tracker.after_write = lambda item: None
            then(item)
        self.tracker.faults, self.tracker.after_write = [fault], once
        self.post()

    def recovered(self):
        response = eventually(lambda: (response := self.post()).status == 201 and response)
        assert self.tracker.writes == 1
        return response.json()

    def reason(self):
        """Why the operation stays unknown, although the client retries."""
        writes = self.tracker.writes
        assert [self.post().state for _ in range(2)] == ['unknown'] * 2
        assert self.tracker.writes == writes
        return json.dumps(op_json(self.gate, 'probe', self.operation))


@pytest.fixture
def api(gate, upstream, number, token):
    def make(name):
        tracker = Tracker(upstream, name, number)
        return tracker, Client(gate, tracker, token)
    return make


@pytest.mark.every_case
@pytest.mark.parametrize('style', [*STYLES, 'link', 'plain_page'])
def test_a_lost_response_is_found_on_a_later_page_among_equal_items(api, style):
    tracker, client = api(style)
    tracker.add(4)
    client.lose('response', lambda item: tracker.add(33, **client.issue))
    assert client.recovered() == tracker.items[33]
    assert tracker.items[33]['body'].startswith('Seen at 09:00.\n\n<!-- counterfoil:')


@pytest.mark.parametrize('others', [0, 7, 10, 35])
@pytest.mark.parametrize('style', STYLES)
def test_a_lost_request_is_sent_again_with_the_same_marker(api, upstream, style, others):
    tracker, client = api(style)
    client.lose('request', lambda item: others and tracker.add(others))
    assert client.recovered() == tracker.items[0]
    assert len({request.body for request in upstream.seen(tracker.path)}) == 1


@pytest.mark.parametrize('style', ['page', 'offset'])
@pytest.mark.parametrize('seed', range(6))
def test_inserts_and_deletes_between_pages_hide_nothing(api, style, seed):
    tracker, client = api(style)
    chance = random.Random(seed)

    def churn():
        newer = next(index for index, item in enumerate(tracker.items) if 'counterfoil' in item['body'])
        for _ in range(min(newer, chance.randint(1, 3))):
            del tracker.items[0]
        tracker.add(chance.randint(0, 1))
    tracker.add(15)
    tracker.after_page = churn
    client.lose('response', lambda item: tracker.add(10 * (1 + seed % 3)))  # first on a page, so a delete skips it
    assert client.recovered()['id'] == 16


@pytest.mark.parametrize('style', ['page', 'offset'])
def test_absence_is_reached_while_others_keep_writing(api, style):
    tracker, client = api(style)
    tracker.after_page = lambda: tracker.add(2)
    client.lose('request', lambda item: tracker.add(30))
    client.recovered()


@pytest.mark.parametrize('style', ['link', 'plain_page'])
def test_paging_that_can_skip_proves_no_absence(api, style):
    tracker, client = api(style)
    client.lose('request', lambda item: tracker.add(25))
    assert 'can skip items' in client.reason()


def test_a_silent_cap_on_the_page_size_is_not_the_end(api):
    tracker, client = api('page')
    tracker.cap = 7
    client.lose('response', lambda item: tracker.add(20))
    assert client.recovered()['id'] == 1


def test_the_scan_stops_at_the_time_of_the_first_attempt(api):
    tracker, client = api('short')
    tracker.add(500, age=3600)
    client.lose('request', lambda item: tracker.add(12))
    client.recovered()


def test_a_list_in_another_order_than_declared_is_not_cut_short(api):
    tracker, client = api('page')

    def reverse(item):
        tracker.items.reverse()
    for age in range(3600, 3300, -10):
        tracker.add(age=age)
    client.lose('response', reverse)
    assert client.recovered()['id'] == 31


@pytest.mark.parametrize('skew', [-3600, -45, 3600])
def test_clock_skew_does_not_hide_the_write(api, skew):
    tracker, client = api('since')
    tracker.skew = skew
    client.lose('response', lambda item: tracker.add(12))
    assert client.recovered()['id'] == 1


@pytest.mark.parametrize('style, others, reason', [
    ('confirm', 0, 'not declared consistent'), ('short', 40, 'max_pages'), ('single', 0, '/has_more')])
def test_a_miss_is_inconclusive(api, style, others, reason):
    tracker, client = api(style)
    tracker.extra = {'has_more': True} if style == 'single' else {}
    client.lose('request', lambda item: others and tracker.add(others))
    assert reason in client.reason()


@pytest.mark.parametrize('style', ['page', 'graphql'])
def test_an_error_beside_the_items_proves_no_absence(api, style):
    tracker, client = api(style)
    tracker.extra = {'errors': [{'message': 'one shard timed out'}]}
    client.lose('request')
    assert '/errors' in client.reason()


def test_a_link_to_another_server_is_not_followed(api):
    other = Upstream()
    try:
        tracker, client = api('keyset_link')
        tracker.link_base = other.url
        client.lose('response', lambda item: tracker.add(15))
        assert 'away from the upstream' in client.reason()
        assert other.connections == 0
    finally:
        other.stop()


def test_quotes_and_copies_are_not_taken_for_the_original(api):
    def copy(item):
        tracker.add(12)
        tracker.add(body=item['body'], title=item['title'])
        tracker.add(body='> ' + item['body'].replace('\n', '\n> ') + '\n\nSame here.')
        tracker.add(body=item['body'], title='Valve leaks')
    tracker, client = api('page')
    client.lose('response', copy)
    assert client.recovered()['id'] == 1


@pytest.mark.parametrize('change', [{'title': 'Copy'}, {'body': 'See: {}'}])
def test_a_copy_of_a_deleted_original_is_neither_found_nor_absent(api, change):
    def replace(item):
        tracker.items.clear()
        tracker.add(**{**item, 'id': 2, **{name: text.format(item['body']) for name, text in change.items()}})
    tracker, client = api('page')
    client.lose('response', replace)
    assert 'differs from the request' in client.reason()


def test_an_exact_copy_of_the_same_age_is_inconclusive_without_an_order(api):
    tracker, client = api('unordered')
    client.lose('response', lambda item: tracker.add(**{**item, 'id': 2}))
    assert 'Several items' in client.reason()


def test_an_edit_that_removes_the_marker_does_not_cause_a_second_write(api):
    tracker, client = api('page')
    client.lose('response', lambda item: item.update(body='Rewritten.', updated_at=stamp(4_000_000_000)))
    assert 'may have lost the marker' in client.reason()


def test_a_comment_that_is_rewritten_a_second_later_is_not_absence(api):
    def rewrite(item):
        item.update(body='Done.', updated_at=stamp(datetime.fromisoformat(item['created_at']).timestamp() + 1))
    tracker, client = api('page')
    client.issue = {'body': 'Working on it.'}
    client.lose('response', rewrite)
    assert 'may have lost the marker' in client.reason()


def test_edits_of_other_items_do_not_block_absence(api):
    def edit(item):
        labelled = tracker.add(title='Valve leaks')
        labelled['updated_at'] = stamp(datetime.fromisoformat(labelled['created_at']).timestamp() + 1)
        tracker.add(title='Valve leaks', updated_at=stamp(4_000_000_000))
        tracker.add(title='Pump leaks', body='Seen.\n\n<!-- counterfoil:another -->', updated_at=stamp(4_000_000_000))
    tracker, client = api('page')
    tracker.add(age=100, title='Pump leaks', updated_at=stamp(4_000_000_000))
    client.lose('request', edit)
    client.recovered()


def test_a_shortened_title_still_matches(api):
    tracker, client = api('page')
    client.issue['title'] = 'Pump leaks. ' * 30
    client.lose('response', lambda item: item.update(title=item['title'][:252] + '…'))
    assert client.recovered()['id'] == 1


def test_a_shortened_text_is_not_absence(api):
    tracker, client = api('page')
    client.issue['body'] = 'Seen at 09:00. ' * 30
    client.lose('request', lambda item: tracker.add(body=client.issue['body'][:255]))
    assert 'shortened' in client.reason()


def test_pages_that_are_too_large_are_split(api):
    tracker, client = api('page')
    client.lose('response', lambda item: tracker.add(10, body='x' * 450_000))
    assert client.recovered()['id'] == 1


def without_marker(fields):
    return {**fields, 'body': fields['body'].split('\n\n<!--')[0]}


@pytest.mark.parametrize('style, stored', [
    ('bare', without_marker),
    ('bare', lambda fields: {'title': fields['title'], 'body': None}),
    ('bare', lambda fields: {'title': 'Renamed', 'body': '<p>Seen at 09:00.</p>'}),
    ('bare', lambda fields: {'title': None, 'body': None, 'issue': {'subject': 'PUMP LEAKS'}}),
    ('bare', lambda fields: {'title': None, 'body': None}),
    ('page', lambda fields: {**fields, 'body': 'Rewritten at once.'}),
    ('page', lambda fields: {**without_marker(fields), 'title': 'Renamed at once'})])
def test_an_unmarked_item_that_resembles_the_request_is_not_absence(api, gate, style, stored):
    tracker, client = api(style)
    tracker.stored = stored
    client.lose('response')
    assert 'resembles the request' in client.reason()
    assert 'resembles the request' in json.dumps(op_json(gate, 'show', client.operation))


@pytest.mark.parametrize('style', ['bare', 'page'])
def test_older_marked_and_different_items_do_not_block_absence(api, style):
    def others(item):
        tracker.add(**{**client.issue, 'body': client.issue['body'] + '\n\n<!-- counterfoil:another -->'})
        tracker.add(project='ops')
    tracker, client = api(style)
    client.issue['project'] = 'ops'
    tracker.add(**client.issue, created_at=stamp(time.time() - 5).replace(':00+', ':01+'))  # :00 may be rounded
    client.lose('request', others)
    client.recovered()


@pytest.mark.parametrize('name, value', [
    ('updated_at', '2020-03-02T10:00:00Z'), ('created_at', 'last week'), ('filed', '2020-03-02'), ('wann', 1583143200),
    ('log', {'day': '02/03/2020'}), ('posted', 'March 2, 2020')])
def test_a_request_that_sets_its_own_date_is_not_absent(api, name, value):
    tracker, client = api('since')
    client.issue[name] = value
    tracker.stored = lambda fields: {**fields, 'created_at': stamp(1583143200), 'updated_at': stamp(1583143200)}
    client.lose('response')
    assert f'its own date in `request/{name}' in client.reason()


def test_a_date_in_the_query_is_not_absence(api):
    tracker, client = api('page')
    tracker.path += '?at=2020-03-02T10%3A00%3A00Z'
    client.lose('request')
    assert 'its own date in `?at`' in client.reason()


def test_dates_that_cannot_hide_the_item_do_not_block_absence(api):
    tracker, client = api('dated')
    client.issue.update(title='2020-03-02', due_date='2020-03-02T10:00:00Z', remind='2090-03-02', user_id=1583143200,
                        seen=[{'on': '2020-03-02'}])
    client.lose('request')
    client.recovered()


@needs_machine
@pytest.mark.parametrize('fault', ['request', 'response'])
@pytest.mark.parametrize('has_caught_up', [False, True])
def test_a_clock_that_was_corrected_across_a_restart_hides_nothing(start_gate, config_of_file, upstream, tmp_path,
                                                                   number, token, fault, has_caught_up):
    machine, tracker = Machine(tmp_path, tmp_path / 'data'), Tracker(upstream, 'since', number)
    machine.clock_ms, tracker.credential = 300_000, 'withheld'
    gate = start_gate(config=config_of_file, data=tmp_path / 'data', env=machine.env)
    client = Client(gate, tracker, token)
    client.lose(fault)
    gate.stop()
    machine.clock_ms, tracker.credential = (310_000 if has_caught_up else 0), None
    tracker.skew = machine.clock_ms / 1000
    gate.restart()
    if fault == 'request' and not has_caught_up:
        assert 'lies in the future' in client.reason()
    else:
        client.recovered()


def test_a_recovered_response_can_be_204(api):
    tracker, client = api('empty')
    client.lose('response')
    response = eventually(lambda: (response := client.post()).status == 204 and response)
    assert (response.body, response.get('Content-Type'), tracker.writes) == (b'', None, 1)


def test_text_that_the_upstream_adds_after_the_marker_is_accepted(api):
    tracker, client = api('page')
    tracker.stored = lambda fields: {**fields, 'body': fields['body'] + '\n\nGenerated notes.'}
    client.lose('response')
    assert client.recovered()['id'] == 1


def probe(gate, operation, *arguments):
    ended = op(gate, 'probe', operation, '--json', *arguments)
    return ended.returncode, json.loads(ended.stdout)


@pytest.mark.parametrize('style', ['page', 'graphql', 'confirm'])
def test_op_probe_tests_the_probe_on_a_completed_operation(api, gate, style, tmp_path):
    tracker, client = api(style)
    assert client.post().status == 201
    status, report = probe(gate, client.operation)
    assert (status, report['verdict'], report['completed']) == (0, 'found', True)

    tracker.credential = 'token secret'
    status, report = probe(gate, client.operation)
    assert (status, report['status']) == (1, 401) and '--header' in report['reason']
    (tmp_path / 'headers').write_text('Authorization: token secret\n')
    assert probe(gate, client.operation, '-H', f'@{tmp_path}/headers')[0] == 0
    assert 'hop-by-hop' in op(gate, 'probe', client.operation, '-H', 'Host: elsewhere').stderr

    tracker.items[0] = without_marker(tracker.items[0])
    ended = op(gate, 'probe', client.operation, '-H', 'Authorization: token secret')
    assert ended.returncode == 1 and 'does not find this completed write' in ended.stdout
    after = op_json(gate, 'show', client.operation)
    assert (after['state'], len(after['attempts']), tracker.writes) == ('completed', 1, 1)
