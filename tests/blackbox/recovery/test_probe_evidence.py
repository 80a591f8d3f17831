"""A probe or lookup only decides on a complete result that belongs to the request.

tests/vectors/probes.json has the full tables of responses.
"""
import pytest

from harness.rules import MEDIA, ruled
from harness.upstream import answer, behaviour, drop
from harness.waiting import eventually

from .endpoint import Endpoint, declare, probe, reply, search

pytestmark = pytest.mark.slow

DECLINES = {'unique': {'by': ['name']},
            'response': {'reference': '/id'}, 'failed_when': [{'at': '/status', 'is': 'declined'}]}
DECLINED = {'id': 'pay_1', 'name': 'Pump leaks', 'status': 'declined'}
ISSUE = {'issue': {'type': 'object', 'required': True, 'fields': {'subject': {'type': 'string', 'required': True}}}}


@pytest.fixture(scope='module')
def config_of_file(upstream):
    return ruled(upstream, declare(
        probed={'probe': probe(absent={'status': 200, 'empty': '/data', 'incomplete': ['/stale']}),
                'response': {'reference': '/id'}},
        pay={**DECLINES, 'probe': probe()}, slow={**DECLINES, 'probe': probe(settle='1h')},
        filtered={'probe': probe(get='/find/{n}?q={n}&limit=5&title={name}&client_ref={token}')},
        priced={'fields': {'price': {'type': 'money', 'currency': 'EUR', 'unit': 'major', 'required': True}},
                'probe': probe(get='/find/{n}?price={price}')},
        looked={**DECLINES, 'lookup': search()},
        nested={'fields': ISSUE, 'probe': probe(get='/find/{n}?q={/issue/subject}')},
        wrapped={'fields': ISSUE, 'response': {'reference': '/issue/id', 'resource': '/issue/url'},
                 'probe': probe(get='/find/{n}?q={/issue/subject}',
                                found={'status': 200, 'at': '/data/0', 'as': 201, 'wrap': 'issue'})}))


@pytest.mark.parametrize('marker', [
    {'nextPageToken': 'a'},
    {'stale': True},
    {'headers': {'Link': '</a>; rel="prev", </b>; rel="next"'}},
    {'headers': {'Content-Range': '*/25'}}], ids=str)
def test_partial_result_does_not_prove_absence(endpoint, marker):
    api = endpoint('probed')
    api.finds(**marker)
    api.noted(api.lose(), 'partial')
    assert (api.post().state, api.effects) == ('unknown', 1)


@pytest.mark.parametrize('more', [
    {}, {'offset': '20', 'nextSyncToken': 'a', 'prev_cursor': 'a', 'total_time': 12, 'total_rows': 9, 'page_size': 50},
    {'moreResults': 'NO_MORE_RESULTS', 'meta': {'after_cursor': 'a'}, '_shards': {'total': 5, 'failed': 0}}], ids=str)
def test_last_page_proves_absence(endpoint, more):
    api = endpoint('probed')
    api.finds(has_more=False, next=None, total=0, total_pages=1, stale=False, other={'has_more': False}, **more,
              headers={'Link': '</next>; rel="first"', 'X-Next-Page': '', 'X-HasMore': 'false', 'Content-Range': '*/0',
                       'X-RateLimit-Total-Count': '60', 'X-Total-Time': '12', 'X-Next-Cache': 'MISS'})
    api.wait(api.lose(works=False), 'queued')
    assert (api.post().status, api.effects) == (201, 1)


@pytest.mark.parametrize('field, sent, got', [
    ('name', 'Pump leaks', 'Pump leaks in hall 2'), ('tags', ['a'], ['a', 'b'])])
def test_contradicting_hit_is_no_match(endpoint, field, sent, got):
    api = endpoint('probed')
    api.body[field] = sent
    api.finds({**api.body, field: got})
    api.noted(api.lose(works=False), 'contradict')
    assert (api.post().state, api.effects) == ('unknown', 0)


def test_normalised_hit_is_chosen_among_others(endpoint):
    api = endpoint('probed')
    api.body.update(text='Ä\r\nb ', currency='EUR', amount='49.10', count='3', due='2030-01-01T01:00:00.5+01:00',
                    day='2030-01-01', owner='ann', labels=[2, 1], tags=['b', 'a'], status='new', card='42424242',
                    milestone=0, assignees=[], note='', draft=False, meta={'order': None})
    api.finds({'id': 1, 'name': 'Pump leaks in hall 2'},
              dict(id=2, name='pump leaks', text='ä\nb', currency='eur', amount='49.1', count=3,
                   due='2030-01-01T00:00:00Z', day='2030-01-01T00:00:00Z', owner={'login': 'ann'},
                   labels=[{'id': 1}, {'id': 2}], tags=['a', 'b'], status='open', card='****4242',
                   milestone=None, assignees=None, note=None, draft=None, meta={}))
    api.wait(api.lose(), 'completed')
    assert (api.post().json()['id'], api.effects) == (2, 1)


def test_form_is_compared_with_the_hit(endpoint, gate):
    api = endpoint('probed')
    api.finds({'id': 1, 'name': 'a', 'amount': 6}, {'id': 2, 'name': 'a', 'amount': 5})
    api.plan(drop())
    first = gate.post(api.path, api.token, account=api.account, body=b'name=a&amount=5',
                      headers={'Content-Type': 'application/x-www-form-urlencoded'})
    assert (api.wait(first, 'completed')['reference'], api.effects) == ('2', 1)


@pytest.mark.parametrize('name', ['nested', 'wrapped'])
def test_wrapped_request(endpoint, upstream, name):
    api = endpoint(name)
    api.body = {'issue': {'subject': 'a&b'}}
    api.finds({'id': 1, 'subject': 'a&b&c'})
    first = api.lose()
    api.noted(first, 'contradict')
    assert upstream.last(api.find).target.endswith('?q=a%26b')
    hit = {'id': 2, 'subject': 'a&b', 'url': '/issues/2'}
    api.finds(hit)
    api.wait(first, 'completed')
    replay = api.post()
    assert (replay.json(), api.effects) == ({'issue': hit} if name == 'wrapped' else hit, 1)
    assert replay.all('Location') == (['/issues/2'] if name == 'wrapped' else [])


@pytest.mark.parametrize('decline', [reply(200, DECLINED), reply(402, {'error': 'no id'})])
def test_earlier_failure_does_not_decide(endpoint, decline):
    api = endpoint('pay')
    api.plan(decline)
    assert api.post().state == 'failed'
    api.finds(DECLINED)
    second = api.lose('-2')
    api.noted(second, 'another operation')
    assert api.post('-3').state == 'unknown'
    api.finds(DECLINED, {**DECLINED, 'id': 'pay_2', 'status': 'paid'})
    assert (api.wait(second, 'completed')['reference'], api.effects) == ('pay_2', 1)


@pytest.mark.idempotency_keys
def test_earlier_success_does_not_decide(endpoint):
    api = endpoint('probed')
    api.finds({**api.post().json(), **api.body})
    assert api.noted(api.lose('-2', works=False), 'another operation')['state'] == 'unknown'
    assert api.effects == 1


def test_failure_only_counts_after_settle(endpoint):
    slow, settled = endpoint('slow'), endpoint('pay')
    slow.finds(DECLINED)
    slow.lose()
    assert (slow.post().state, slow.effects) == ('unknown', 1)
    settled.body = {'name': 'Fan'}  # the same search could have found either write
    settled.finds({**DECLINED, **settled.body, 'id': 'pay_2'})
    settled.wait(settled.lose('-2', works=False), 'failed')


@pytest.mark.parametrize('hits, more, outcome, effects', [
    ([{'name': 'Pump leaks', 'text': 'theirs'}], False, 'reused', 0),
    ([{'name': 'Pump leaks in hall 2'}], False, 'not_sent', 0), ([], True, 'not_sent', 0),
    ([DECLINED], False, 'created', 1), ([DECLINED], True, 'not_sent', 0)])
def test_lookup(endpoint, hits, more, outcome, effects):
    api = endpoint('looked')
    api.body['text'] = 'ours'
    api.finds(*hits, has_more=more)
    assert (api.post().outcome, api.effects) == (outcome, effects)


@pytest.mark.parametrize('field', ['n', 'title', 'client_ref'])
def test_hit_must_satisfy_the_search_filters(endpoint, number, field):
    api = endpoint('filtered')
    hit = {'n': number, 'title': api.body['name'], 'client_ref': api.token, 'limit': 1}
    other = {**hit, field: f'{hit[field]}0'}
    api.finds(other)
    first = api.lose()
    assert api.noted(first, 'contradict')['state'] == 'unknown'
    api.finds(other, hit)
    api.wait(first, 'completed')
    assert (api.post().json(), api.effects) == (hit, 1)


def test_money_is_searched_in_its_own_unit(endpoint, upstream):
    api = endpoint('priced')
    api.body['price'] = '49.00'

    def by_price(exchange):
        reply(200, {'data': [api.body] if exchange.request.target.endswith('?price=49.00') else []})(exchange)

    upstream.always(api.find, behaviour(by_price, works=False))
    api.wait(api.lose(), 'completed')
    assert (api.post().json(), api.effects) == (api.body, 1)


@pytest.mark.parametrize('fields, note', [
    (b'"name": "Pump leaks", "status": "declined", "status": "paid"', 'ambiguous'),
    (b'"name": "Fan", "name": "Pump leaks"', 'contradict')])
def test_ambiguous_hit_does_not_decide(endpoint, upstream, fields, note):
    api = endpoint('pay')
    body = b'{"data": [{%s}]}' % fields
    upstream.always(api.find, answer(200, headers=MEDIA, body=body, works=False))
    api.noted(api.lose(), note)
    assert (api.post('-2').state, api.effects) == ('unknown', 1)


def test_failure_on_a_partial_page_does_not_decide(endpoint):
    api = endpoint('pay')
    api.finds(DECLINED, has_more=True)
    api.noted(api.lose(), 'partial')
    assert (api.post('-2').state, api.effects) == ('unknown', 1)


@pytest.mark.parametrize('name, effects', [('probed', 1), ('looked', 0)])
def test_search_carries_a_query_credential(endpoint, gate, upstream, name, effects):
    api = endpoint(name)

    def private_search(exchange):
        is_owner = exchange.request.target.endswith('leaks&access_token=s%2B1')
        reply(200, {'data': [api.body] if is_owner else []})(exchange)

    upstream.always(api.find, behaviour(private_search, works=False))
    api.plan(drop())
    _, retry = [gate.post(api.path + '?notify=1&access_token=s%2B1', api.token, json=api.body) for _ in range(2)]
    assert (retry.state, api.effects) == ('completed', effects)


def test_probe_does_not_carry_the_operation_header(endpoint, upstream):
    """Some APIs execute the operation that a header names, whatever the method."""
    api = endpoint('probed')
    api.finds({'id': 'found', 'name': 'Pump leaks'})
    api.plan(drop(True))
    headers = [('X-TC-Action', 'CreateTicket'), ('Stripe-Account', 'acct_1')]
    api.wait(api.post(headers=headers), 'completed', headers)
    probed = upstream.last(api.find)
    assert (probed.get('X-TC-Action'), probed.get('Stripe-Account'), api.effects) == (None, 'acct_1', 1)


def test_probe_carries_a_listed_tenant_header(start_gate, upstream, number, token):
    """Without it the probe would search another tenant, find nothing and allow a second write."""
    gate = start_gate(config=ruled(upstream, declare(probed={'probe': probe()}),
                                   accounts={'tenant_headers': ['Destination']}))
    api = Endpoint(gate, upstream, 'probed', number, token, None)
    api.finds({'id': 'found', 'name': 'Pump leaks'})
    api.plan(drop(True))
    tenant = [('Destination', 'eu')]
    api.wait(api.post(headers=tenant), 'completed', tenant)
    assert (upstream.last(api.find).get('Destination'), api.effects) == ('eu', 1)


@pytest.mark.parametrize('body', [b'{"data": [], "has_more": true, "has_more": false}', b'{"data": NaN}'])
def test_ambiguous_result_does_not_prove_absence(endpoint, upstream, body):
    api = endpoint('probed')
    upstream.always(api.find, answer(200, headers=MEDIA, body=body, works=False))
    api.lose()
    eventually(lambda: len(upstream.seen(api.find)) > 2)
    assert (api.post().state, api.effects) == ('unknown', 1)
