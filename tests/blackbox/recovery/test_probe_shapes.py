"""Responses in the shapes of common APIs recover without a setting, and near misses stay inconclusive.

tests/vectors/probes.json has the full tables of responses.
"""
import datetime

import pytest

from harness.rules import op_json, ruled
from harness.upstream import drop

from .endpoint import declare, probe, reply

pytestmark = pytest.mark.idempotency_keys

QUIET = {'every': '1h', 'settle': '0s'}
FOUND = {'status': 200}

# Each result list is called `data`, and stands at the top level.
EMPTY_PAGES = {
    'meilisearch': {'query': 'Pump leaks', 'processingTimeMs': 1, 'limit': 20, 'offset': 0, 'estimatedTotalHits': 0},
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
    ({'size': 20}, '/size'), ({'version': {'zorp': 'g1A'}}, '/version/zorp')], ids=str)
def test_near_miss_beside_an_empty_page(endpoint, beside, field):
    api = endpoint('named')
    api.finds(**beside)
    assert (inconclusive_field(api, api.lose()), api.effects) == (field, 1)


@pytest.mark.parametrize('name, value', [
    ('X-Bookmark', 'g1A'), ('X-Zorp', '{find}?q=a&zz=2'), ('X-Zorp', '<https://api.test{find}?zz=2>')])
def test_paging_header(endpoint, name, value):
    api = endpoint('named')
    api.finds(headers={name: value.replace('{find}', api.find)})
    assert (inconclusive_field(api, api.lose()), api.effects) == (name, 1)


@pytest.mark.parametrize('form', ['%Y-%m-%dT%H:%M:%S.000+0000', '%a, %d %b %Y %H:%M:%S GMT'])
def test_time_formats_date_a_hit(endpoint, form):
    api, now = endpoint('named'), datetime.datetime.now(datetime.timezone.utc)
    old = {'id': 'old', **api.body, 'created': (now - datetime.timedelta(minutes=10)).strftime(form)}
    api.finds(old)
    assert inconclusive_field(api, api.lose()) == '/created'
    api.finds(old, {**old, 'id': 'new', 'created': now.strftime(form)})
    assert (retry(api).json()['id'], api.effects) == ('new', 1)


@pytest.mark.parametrize('form', ['%Y-%m-%dT%H:%M:%S.000%z'])
def test_local_time_does_not_age_a_hit(endpoint, form):
    api, zone = endpoint('named'), datetime.timezone(-datetime.timedelta(hours=8, minutes=30))
    api.finds({'id': 'new', **api.body, 'created': datetime.datetime.now(zone).strftime(form)})
    api.lose()
    assert (retry(api).json()['id'], api.effects) == ('new', 1)


@pytest.mark.parametrize('sent, theirs, ours', [('bob@a.test', ['ann@a.test'], ['bob@a.test'])], ids=str)
def test_value_in_another_shape(endpoint, sent, theirs, ours):
    api = endpoint('named')
    api.body['to'] = sent
    api.finds({**api.body, 'id': 'theirs', 'to': theirs})
    assert inconclusive_field(api, api.lose()) == '/to'
    api.finds({**api.body, 'id': 'ours', 'to': ours})
    assert (retry(api).json()['id'], api.effects) == ('ours', 1)


@pytest.mark.parametrize('sent, got', [({'body': 'It drips.'}, {'body': {'rendered': '<p>It drips.</p>'}})], ids=str)
def test_reshaped_resource_is_found(endpoint, sent, got):
    api = endpoint('named')
    api.finds({**api.body, 'id': 'ours', **got})
    api.body.update(sent)
    api.lose()
    assert (retry(api).json()['id'], api.effects) == ('ours', 1)


@pytest.mark.parametrize('shared, state', [({'zorp': 'paid'}, 'unknown'), ({'amount': 5}, 'completed')], ids=str)
def test_search_by_key_whose_hit_lacks_the_key(endpoint, shared, state):
    api = endpoint('keyed')
    api.body.update(shared)
    api.finds({'id': 1, **shared})
    api.lose()
    assert retry(api).state == state


@pytest.mark.parametrize('body', [{}, 'Sign in'], ids=str)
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
