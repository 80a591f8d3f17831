"""Responses in the shapes of common APIs recover without a setting, and near misses stay inconclusive."""
import datetime

import pytest

from harness.rules import op_json, ruled
from harness.upstream import drop

from .endpoint import declare, probe, reply

QUIET = {'every': '1h', 'settle': '0s'}
FOUND = {'status': 200}
SORT = {'sorted': False, 'unsorted': True, 'empty': True}

# Each result list is called `data`, and stands at the top level.
EMPTY_PAGES = {
    'spring': {'pageable': {'sort': SORT, 'offset': 0, 'pageNumber': 0, 'pageSize': 20, 'paged': True,
                            'unpaged': False}, 'last': True, 'totalPages': 0, 'totalElements': 0, 'size': 20,
               'number': 0, 'sort': SORT, 'first': True, 'numberOfElements': 0, 'empty': True},
    'spring sorted': {'pageable': 'INSTANCE', 'last': True,
                      'sort': {'sorted': True, 'unsorted': False, 'empty': False}},
    'spring hal': {'page': {'size': 20, 'totalElements': 0, 'totalPages': 0, 'number': 0},
                   '_links': {'self': {'href': '/a'}, 'profile': {'href': '/profile/a'}, 'search': {'href': '/a/s'}}},
    'fastapi': {'total': 0, 'page': 1, 'size': 50, 'pages': 0},
    'django': {'count': 0, 'next': None, 'previous': None},
    'jira': {'expand': 'names,schema', 'startAt': 0, 'maxResults': 50, 'total': 0, 'warningMessages': []},
    'confluence': {'start': 0, 'limit': 25, 'size': 0, 'totalSize': 0, 'searchDuration': 14,
                   '_links': {'base': 'https://wiki.test', 'context': '/wiki', 'self': '/a'}},
    'laravel': {'current_page': 1, 'first_page_url': '/a?page=1', 'from': None, 'last_page': 1,
                'last_page_url': '/a?page=1', 'next_page_url': None, 'path': '/a', 'per_page': 15, 'total': 0,
                'links': [{'url': None, 'label': '&laquo; Previous', 'active': False},
                          {'url': '/a?page=1', 'label': '1', 'page': 1, 'active': True},
                          {'url': None, 'label': 'Next &raquo;', 'active': False}]},
    'solr': {'responseHeader': {'status': 0, 'QTime': 1, 'zkConnected': True, 'params': {'q': 'Pump leaks'}},
             'numFound': 0, 'start': 0, 'numFoundExact': True},
    'typesense': {'facet_counts': [], 'found': 0, 'page': 1, 'search_cutoff': False, 'search_time_ms': 0,
                  'request_params': {'per_page': 10, 'q': 'Pump leaks'}},
    'meilisearch': {'query': 'Pump leaks', 'processingTimeMs': 1, 'limit': 20, 'offset': 0, 'estimatedTotalHits': 0},
    'twilio': {'page': 0, 'page_size': 50, 'start': 0, 'end': 0, 'uri': '/a', 'first_page_uri': '/a',
               'next_page_uri': None},
    'json:api': {'jsonapi': {'version': '1.0'}, 'links': {'self': '/a', 'first': '/a?p=1', 'last': '/a?p=1'}},
    'flag': {'found': False},
    'salesforce': {'totalSize': 0, 'done': True},
    'relay': {'pageInfo': {'hasNextPage': False, 'hasPreviousPage': False, 'endCursor': None}},
    'kubernetes': {'kind': 'PodList', 'apiVersion': 'v1', 'metadata': {'resourceVersion': '812'}},
    'timing': {'took_seconds': 0.01, 'meta': {'elapsed_seconds': 0.2, 'query_duration_ms': 4, 'time_taken': 3}},
    'vendor headers': {'headers': {
        'X-GitHub-Request-Id': 'C0:1', 'X-RateLimit-Remaining': '59', 'X-Runtime': '0.01', 'X-Total-Count': '0',
        'X-OAuth-Scopes': 'repo', 'CF-Ray': '8a-FRA', 'X-CSRF-Token': 'a', 'X-Page': '1', 'X-Per-Page': '20',
        'X-RateLimit-Reset-After': '3', 'X-Pagination': '{"TotalCount": 0, "HasNext": false}',
        'X-Docs': 'https://docs.test/find?topic=a'}},
}


@pytest.fixture(scope='module')
def config_of_file(upstream):
    return ruled(upstream, {
        **declare(named={'probe': probe(**QUIET)}, keyed={'probe': probe(get='/find/{n}?ref={token}', **QUIET)},
                  by_name={'probe': {'get': '/find/{n}/{name}', 'found': FOUND, **QUIET}},
                  qualified={'probe': probe(get='/find/{n}?q=is:open+{name}', **QUIET)},
                  fetched={'probe': {'get': '/find/{n}/{token}', 'found': FOUND, **QUIET}}),
        'orders.change': {'route': 'POST /orders/{n}', 'probe': {'get': '/find/{n}', 'found': FOUND, **QUIET}}})


def retry(api):
    return api.post(headers={'Prefer': 'wait=20'})


def inconclusive_field(api, first):
    assert retry(api).state == 'unknown'
    return op_json(api.gate, 'probe', first.operation)['field']


@pytest.mark.parametrize('name', EMPTY_PAGES)
def test_empty_page_proves_absence(endpoint, name):
    api = endpoint('named')
    api.finds(**EMPTY_PAGES[name])
    first = api.lose(works=False)
    assert (retry(api).status, api.effects) == (201, 1), op_json(api.gate, 'probe', first.operation)


@pytest.mark.parametrize('beside, field', [
    ({'size': 20}, '/size'), ({'number': 0}, '/number'), ({'totalElements': 0, 'number': 3}, '/number'),
    ({'limit': True}, '/limit'), ({'took': False}, '/took'),
    ({'version': {'zorp': 'g1A'}}, '/version/zorp'), ({'sort': {'zorp': True}}, '/sort/zorp'),
    ({'links': [{'url': '/a?page=2', 'label': '2', 'active': False}]}, '/links/0/url'),
    ({'zkConnected': False}, '/zkConnected')], ids=str)
def test_near_miss_beside_an_empty_page(endpoint, beside, field):
    api = endpoint('named')
    api.finds(**beside)
    assert (inconclusive_field(api, api.lose()), api.effects) == (field, 1)


@pytest.mark.parametrize('name, value', [
    ('X-Bookmark', 'g1A'), ('X-Scroll-Id', 'a'), ('X-Resume-Token', 'a'), ('X-Acme-Next', 'a'), ('X-Acme-More', '1'),
    ('X-Search-Partial', 'true'), ('X-Is-Last', 'false'), ('X-Query-Timed-Out', 'true'),
    ('X-Zorp', '{find}?q=a&zz=2'), ('X-Zorp', '<https://api.test{find}?zz=2>'), ('X-Zorp', '{"HasNext": true}')])
def test_paging_header(endpoint, name, value):
    api = endpoint('named')
    api.finds(headers={name: value.replace('{find}', api.find)})
    assert (inconclusive_field(api, api.lose()), api.effects) == (name, 1)


@pytest.mark.parametrize('form', [
    '%Y-%m-%dT%H:%M:%S.000+0000', '%Y-%m-%d %H:%M:%S+00', '%Y-%m-%d %H:%M:%S UTC', '%Y/%m/%d %H:%M:%S +0000',
    '%a, %d %b %Y %H:%M:%S +0000', '%a, %d %b %Y %H:%M:%S GMT', '%Y-%m-%dT%H:%M:%SZ[UTC]', '%Y-%m-%dT%H:%MZ'])
def test_time_formats_date_a_hit(endpoint, form):
    api, now = endpoint('named'), datetime.datetime.now(datetime.timezone.utc)
    old = {'id': 'old', **api.body, 'created': (now - datetime.timedelta(minutes=10)).strftime(form)}
    api.finds(old)
    assert inconclusive_field(api, api.lose()) == '/created'
    api.finds(old, {**old, 'id': 'new', 'created': now.strftime(form)})
    assert (retry(api).json()['id'], api.effects) == ('new', 1)


@pytest.mark.parametrize('form', ['%Y-%m-%dT%H:%M:%S.000%z', '%a, %d %b %Y %H:%M:%S %z', '%Y-%m-%d %H:%M:%S PST'])
def test_local_time_does_not_age_a_hit(endpoint, form):
    api, zone = endpoint('named'), datetime.timezone(-datetime.timedelta(hours=8, minutes=30))
    api.finds({'id': 'new', **api.body, 'created': datetime.datetime.now(zone).strftime(form)})
    api.lose()
    assert (retry(api).json()['id'], api.effects) == ('new', 1)


@pytest.mark.parametrize('sent, theirs, ours', [
    ('bob@a.test', ['ann@a.test'], ['bob@a.test']), (['bob@a.test'], 'ann@a.test', 'Bob <bob@a.test>'),
    ('bob@a.test', [{'Address': 'ann@a.test'}], [{'Address': 'bob@a.test'}]),
    (['bob@a.test'], [{'Address': 'ann@a.test'}], [{'Address': 'BOB@a.test'}]),
    ({'email': 'bob@a.test'}, 'ann@a.test', 'bob@a.test'), ('red, blue', ['green'], ['red', 'blue']), (7, [8], [7]),
], ids=str)
def test_value_in_another_shape(endpoint, sent, theirs, ours):
    api = endpoint('named')
    api.body['to'] = sent
    api.finds({**api.body, 'id': 'theirs', 'to': theirs})
    assert inconclusive_field(api, api.lose()) == '/to'
    api.finds({**api.body, 'id': 'ours', 'to': ours})
    assert (retry(api).json()['id'], api.effects) == ('ours', 1)


@pytest.mark.parametrize('sent, got', [
    ({'body': 'It drips.'}, {'body': {'rendered': '<p>It drips.</p>'}}), ({'priority': 'high'}, {'priority': 3}),
    ({'items': [{'price': 'price_1'}]}, {'items': {'object': 'list', 'data': [{'price': {'id': 'price_1'}}]}}),
    ({'fields': {'project': {'key': 'OPS'}, 'assignee': {'id': 'u1'}}},
     {'fields': {'project': {'id': '1', 'key': 'OPS'}, 'assignee': {'accountId': 'u1'}}}),
    ({'labels': ['bug'], 'assignees': ['ann']},
     {'labels': [{'id': 1, 'name': 'bug'}], 'assignees': [{'login': 'ann'}]}),
], ids=str)
def test_reshaped_resource_is_found(endpoint, sent, got):
    api = endpoint('named')
    api.finds({**api.body, 'id': 'ours', **got})
    api.body.update(sent)
    api.lose()
    assert (retry(api).json()['id'], api.effects) == ('ours', 1)


@pytest.mark.parametrize('shared, state', [
    ({'zorp': 'paid'}, 'unknown'), ({'zorp': 1}, 'unknown'), ({'status_text': 'On hold'}, 'unknown'),
    ({'currency_name': 'Euro'}, 'unknown'), ({'amount': 5}, 'completed'), ({'zorp': 4900}, 'completed'),
    ({'zorp': 'A-1'}, 'completed')], ids=str)
def test_search_by_key_whose_hit_lacks_the_key(endpoint, shared, state):
    api = endpoint('keyed')
    api.body.update(shared)
    api.finds({'id': 1, **shared})
    api.lose()
    assert retry(api).state == state


@pytest.mark.parametrize('body', [{}, {'zorp': []}, {'zorp': None, 'total': 0}, {'status': 'not_found'},
                                  {'status': 'error', 'message': 'No such order'}, 'Sign in', 0], ids=str)
def test_fetched_body_that_is_no_resource(endpoint, upstream, body):
    api = endpoint('fetched')
    upstream.always(f'{api.find}/{api.token}', reply(200, body))
    api.lose(works=False)
    assert (retry(api).state, api.effects) == ('unknown', 0)


def test_fetched_by_a_field_that_becomes_the_id(endpoint, upstream):
    api = endpoint('by_name')
    api.body = {'name': 'ord-17'}
    upstream.always(f'{api.find}/ord-17', reply(200, {'id': 'ord-1'}))
    assert inconclusive_field(api, api.lose())
    upstream.always(f'{api.find}/ord-17', reply(200, {'id': 'ord-17'}))
    assert (retry(api).json(), api.effects) == ({'id': 'ord-17'}, 1)


def test_names_in_another_style_are_compared(endpoint):
    api = endpoint('named')
    api.body['invoice_id'] = 7
    api.finds({'Name': 'Pump leaks', 'InvoiceID': 8})
    assert inconclusive_field(api, api.lose()) == '/invoice_id'
    api.finds({'Name': 'Pump leaks', 'InvoiceID': 7})
    assert (retry(api).state, api.effects) == ('completed', 1)


def test_echo_of_a_query_with_a_plus(endpoint):
    api = endpoint('qualified')
    api.finds(query='is:open Pump leaks')
    api.lose(works=False)
    assert (retry(api).status, api.effects) == (201, 1)


def test_update_needs_more_than_an_unchanged_currency(endpoint, upstream, number):
    api = endpoint('orders')
    api.body = {'currency': 'EUR', 'new_limit': 70}
    upstream.always(api.find, reply(200, {'id': number, 'currency': 'EUR', 'limit': 50}))
    assert inconclusive_field(api, api.lose()) == 'new_limit'
    upstream.always(api.find, reply(200, {'id': number, 'currency': 'EUR', 'limit': 70}))
    assert (retry(api).state, api.effects) == ('completed', 1)


def test_withheld_parameter_that_may_be_a_scope(endpoint):
    api = endpoint('named')
    api.finds()
    api.plan(drop())
    api.path += '?task=1873'
    assert inconclusive_field(api, api.post()) == '?task'
