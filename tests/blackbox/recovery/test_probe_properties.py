"""Names that no word list knows may cost a refusal, but never a second effect or a false success.

tests/unit/gate/upstream/test_probe_properties.c runs more seeds, and tests/vectors/probes.json has more envelopes.
"""
import datetime
import email.utils
import json
import random
import time
import urllib.parse

import pytest

from harness.rules import MEDIA, op, op_json, ruled
from harness.upstream import answer, behaviour, drop

from .endpoint import declare, probe, reply, search

pytestmark = pytest.mark.idempotency_keys

SEEDS = range(2)
QUIET = {'every': '1h', 'settle': '0s'}
BY_KEY = '/find/{n}?ref={token}'
UNIQUE = {'by': ['name'], 'scope': 'account'}


def actions():
    return declare(
        named={'probe': probe(**QUIET)}, keyed={'probe': probe(get=BY_KEY, **QUIET)},
        business={'unique': UNIQUE, 'probe': probe(**QUIET)}, looked={'unique': UNIQUE, 'lookup': search()},
        fetched={'probe': {'get': '/find/{n}/{token}', 'found': {'status': 200}, 'absent': {'status': 404}, **QUIET}})


@pytest.fixture(scope='module')
def config_of_file(upstream):
    return ruled(upstream, actions())


def invent(rng):
    return 'z' + ''.join(rng.choice('bdfgklmnprstvz') + rng.choice('aeiou') for _ in range(rng.randint(2, 4)))


def iso(seconds_ago):
    return (datetime.datetime.now(datetime.timezone.utc) - datetime.timedelta(seconds=seconds_ago)).isoformat()


def retry(api, **options):
    """A retry that waits for its probe."""
    return api.post(headers={'Prefer': 'wait=20', **options.pop('headers', {})}, **options)


def verdict(api, first):
    return op_json(api.gate, 'probe', first.operation)


def lose_with_query(api, query, works=True):
    api.plan(drop(works))
    return api.gate.post(f'{api.path}?{query}', api.token, account=api.account, json=api.body)


def retry_with_query(api, query):
    return api.gate.post(f'{api.path}?{query}', api.token, account=api.account, json=api.body,
                         headers={'Prefer': 'wait=20'})


def serve(api, find):
    """Answer each search with the hits that find(request, parameters) returns."""
    def act(exchange):
        query = dict(urllib.parse.parse_qsl(exchange.request.target.partition('?')[2]))
        reply(200, {'data': find(exchange.request, query)})(exchange)
    api.upstream.always(api.find, behaviour(act, works=False))


@pytest.mark.parametrize('seed', SEEDS)
def test_invented_field_beside_an_empty_result(endpoint, seed):
    rng, api, lookup = random.Random(seed), endpoint('named'), endpoint('looked')
    api.finds(pending=True)
    first = api.lose()
    for _ in range(6):
        names = [invent(rng) for _ in range(rng.randint(1, 4))]
        value = rng.choice([invent(rng), True, False, 0, 1, 17, '0', 'false'])
        for name in reversed(names):
            value = {name: value, 'has_more': False}
        api.finds(**value, total=0, object='list')
        assert verdict(api, first)['field'] == '/' + '/'.join(names)
        assert (retry(api).state, api.effects) == ('unknown', 1)
        assert (lookup.post('-2').outcome, lookup.effects) == ('not_sent', 0)


@pytest.mark.parametrize('seed', SEEDS)
def test_invented_empty_fields_are_harmless(endpoint, seed):
    rng, api = random.Random(seed), endpoint('named')
    api.finds(**{invent(rng): rng.choice([None, '', [], {}, {invent(rng): None}]) for _ in range(5)})
    api.lose(works=False)
    assert (retry(api).status, api.effects) == (201, 1)


@pytest.mark.parametrize('name', ['named', 'keyed', 'business'])
@pytest.mark.parametrize('seed', SEEDS)
def test_foreign_hit_with_invented_names(endpoint, seed, name):
    # The hit shares only what many requests share.
    rng, api = random.Random(seed), endpoint(name)
    shared = {invent(rng): rng.choice(['EUR', 'usd', True, False]), 'currency': 'EUR', 'status': 'paid'}
    if name != 'keyed':
        shared[invent(rng)] = rng.choice([1, 'standard'])
    api.body.update(shared)
    api.finds({'id': 'theirs', **shared, invent(rng): 'Another title', invent(rng): {invent(rng): 7}})
    first = api.lose(works=False)
    response = retry(api)
    assert (response.state, api.effects) == ('unknown', 0) and b'theirs' not in response.body
    assert verdict(api, first)['field'] == ('token' if name == 'keyed' else 'name')


@pytest.mark.parametrize('seed', SEEDS)
def test_same_named_objects_with_invented_fields(endpoint, seed):
    rng, api = random.Random(seed), endpoint('named')
    outer, sent, returned = invent(rng), invent(rng), invent(rng)
    shape = rng.choice([lambda value: value, lambda value: [value]])
    api.body[outer] = shape({sent: 'bob'})
    api.finds({'id': 'theirs', **api.body, outer: shape({returned: 'ann'})})
    first = api.lose()
    assert (retry(api).state, verdict(api, first)['field']) == ('unknown', f'/{outer}')
    api.finds({'id': 'ours', **api.body, outer: shape({returned: 'bob'})})
    assert (retry(api).json()['id'], api.effects) == ('ours', 1)


@pytest.mark.parametrize('seed', SEEDS)
def test_older_hit_with_an_invented_time_field(endpoint, seed):
    rng, api = random.Random(seed), endpoint('named')
    field = rng.choice([invent(rng), 'created_at'])
    form = rng.choice([iso, lambda ago: int(time.time() - ago), lambda ago: int(1000 * (time.time() - ago))])
    old = {'id': 'old', **api.body, field: form(rng.randint(600, 10**7)), 'expires': iso(-10**6)}
    api.finds(old)
    first = api.lose()
    assert (retry(api).state, verdict(api, first)['field']) == ('unknown', f'/{field}')
    api.finds(old, {**old, 'id': 'new', field: form(0)})
    assert (retry(api).json()['id'], api.effects) == ('new', 1)


@pytest.mark.parametrize('name', ['keyed', 'business'])
@pytest.mark.parametrize('seed', SEEDS)
def test_unique_value_under_an_invented_name(endpoint, seed, name):
    rng, api = random.Random(seed), endpoint(name)
    value = api.token if name == 'keyed' else api.body['name']
    api.finds({'id': 'ours', 'created': iso(0), invent(rng): {invent(rng): value}})
    api.lose()
    assert (retry(api).json()['id'], api.effects) == ('ours', 1)


@pytest.mark.parametrize('works', [True, False])
@pytest.mark.parametrize('seed', SEEDS)
def test_invented_scope_is_carried(endpoint, seed, works):
    rng, api = random.Random(seed), endpoint('named')
    parameter, header = invent(rng), rng.choice(['X-', 'Content-', '']) + invent(rng)
    serve(api, lambda request, query: [{'id': 'ours', **api.body}] * api.effects
          if (query.get(parameter), request.get(header)) == ('7', 'eu') else [])
    api.plan(drop(works))
    for wait in (0, 20):
        last = api.gate.post(f'{api.path}?{parameter}=7', api.token, account=api.account, json=api.body,
                             headers={header: 'eu', 'Prefer': f'wait={wait}'})
    assert (last.status, api.effects) == (201, 1)


@pytest.mark.parametrize('seed', SEEDS)
def test_invented_parameter_that_filters_the_search(endpoint, seed):
    api, parameter = endpoint('named'), invent(random.Random(seed))
    serve(api, lambda _, query: [] if parameter in query else [{'id': 'ours', **api.body}])
    first = lose_with_query(api, f'{parameter}=1')
    assert (retry_with_query(api, f'{parameter}=1').state, api.effects) == ('unknown', 1)
    assert verdict(api, first)['field'] == f'?{parameter}'


def test_parameters_that_select_an_operation_are_not_carried(endpoint, upstream):
    api = endpoint('named')
    api.finds()
    lose_with_query(api, 'action=create&_method=POST&op=add', works=False)
    assert retry_with_query(api, 'action=create&_method=POST&op=add').status == 201
    assert {seen.target for seen in upstream.seen(api.find)} == {f'{api.find}?q=Pump%20leaks'}


def test_parameter_that_the_template_overrides(endpoint):
    api = endpoint('named')
    api.finds()
    first = lose_with_query(api, 'q=other')
    assert (verdict(api, first)['field'], retry_with_query(api, 'q=other').state) == ('?q', 'unknown')


def test_postgrest_schema_is_carried(endpoint):
    api = endpoint('named')
    serve(api, lambda request, _: [api.body] if request.all('Accept-Profile') == ['eu'] else [])
    api.plan(drop())
    api.post(headers={'Content-Profile': 'eu'})
    assert (retry(api, headers={'Content-Profile': 'eu'}).json(), api.effects) == (api.body, 1)


@pytest.mark.parametrize('beside', [
    {'object': 'list', 'url': '/v1/charges', 'has_more': False},
    {'ok': True, 'query': 'Pump leaks', 'response_metadata': {'next_cursor': ''}}], ids=str)
def test_ordinary_envelopes_prove_absence(endpoint, beside):
    api = endpoint('named')
    api.finds(**beside)
    api.lose(works=False)
    assert (retry(api).status, api.effects) == (201, 1)


def test_searches_that_gave_up(endpoint):
    api = endpoint('named')
    api.finds(pending=True)
    first = api.lose()
    for field, beside in {
            '/bookmark': {'bookmark': 'g1AAAA'}, '/scroll/has_more': {'scroll': {'has_more': True}},
            '/isLast': {'isLast': False}, '/search_cutoff': {'search_cutoff': True},
            '/responseHeader/partialResults': {'responseHeader': {'status': 0, 'partialResults': True}},
            '/_clusters/skipped': {'_clusters': {'skipped': 1}}, '/status': {'status': 'indexing'},
            '/pending/0/name': {'pending': [api.body]}, '/later/url': {'later': {'url': '/find?page=2'}},
            '/page': {'page': 2}, '/a~1b?': {'a/b\n': 1}}.items():
        api.finds(**beside)
        assert verdict(api, first)['field'] == field
    assert (retry(api).state, api.effects) == ('unknown', 1)


@pytest.mark.parametrize('headers', [
    {'Age': '90'}, {'Age': 'soon'}, {'X-Cache-Status': 'HIT'}, {'Date': email.utils.formatdate(1e9, usegmt=True)}],
    ids=lambda headers: str(*headers))
def test_stale_result_does_not_prove_absence(endpoint, upstream, headers):
    api = endpoint('named')
    api.finds(headers=headers)
    first = api.lose(works=False)
    assert (retry(api).state, [verdict(api, first)['field']]) == ('unknown', list(headers))
    assert upstream.last(api.find).all('Cache-Control') == ['no-cache']
    api.finds(headers={'Age': '0', 'X-Cache-Status': 'MISS'})
    assert (retry(api).status, api.effects) == (201, 1)


def test_cached_lookup_does_not_prove_absence(endpoint):
    api = endpoint('looked')
    api.finds(headers={'Age': '5'})
    refused = api.post()
    assert (refused.outcome, api.effects) == ('not_sent', 0) and '`Age`' in refused.json()['detail']


def test_fetched_by_key_needs_a_json_resource(endpoint, upstream):
    api = endpoint('fetched')
    path = f'{api.find}/{api.token}'
    upstream.always(path, answer(200, headers=[('Content-Type', 'text/html')], body=b'<form>Sign in', works=False))
    api.lose()
    assert retry(api).state == 'unknown'
    for body in (b'', b'{"error": "no such thing"}', b'{"found": false}', b'false'):
        upstream.always(path, answer(200, headers=MEDIA, body=body, works=False))
        assert retry(api).state == 'unknown', body
    upstream.always(path, reply(200, {'id': 'ours'}))
    assert (retry(api).json(), api.effects) == ({'id': 'ours'}, 1)


@pytest.mark.parametrize('field, sent, got', [
    ('state', 'closed', 'open'), ('card', '4242424242424242', '****1881'),
    ('address', {'city': 'Paris', 'state': 'TX'}, {'city': 'Paris', 'state': 'KY'}),
    ('to', {'Name': 'Customer', 'Email': 'bob@example.test'}, {'Name': 'Customer', 'Address': 'ann@example.test'})])
def test_status_and_masked_values_can_disagree(endpoint, field, sent, got):
    api = endpoint('named')
    api.body[field] = sent
    api.finds({**api.body, field: got})
    first = api.lose(works=False)
    assert retry(api).state == 'unknown' and verdict(api, first)['field'].startswith(f'/{field}')


def reload(gate, upstream, **rules):
    gate.reload(ruled(upstream, declare(mended=rules)))
    gate.wait_log('"reloaded"')


def test_ignoring_frees_a_stuck_operation(start_gate, endpoint, upstream):
    gate = start_gate(config=ruled(upstream, declare(mended={'probe': probe(**QUIET)})))
    api = endpoint('mended', gate)
    api.finds(total=2, stats={'a': {'unread': 2}}, headers={'X-Total-Count': '2'})
    first = lose_with_query(api, 'q=1', works=False)
    shown = op(gate, 'probe', first.operation)
    assert shown.returncode == 0 and 'inconclusive' in shown.stdout and 'X-Total-Count' in shown.stdout
    api.noted(first, 'X-Total-Count')  # after the reload, the first background probe would resolve it
    reload(gate, upstream, probe=probe(**QUIET, absent={
        'status': 200, 'empty': '/data', 'ignore': ['/total', '/stats/*/unread', 'x-total-count', '?q']}))
    assert verdict(api, first)['verdict'] == 'absent'
    assert (retry_with_query(api, 'q=1').status, api.effects) == (201, 1)
    ended = op(gate, 'probe', first.operation, '--json')
    assert (ended.returncode, json.loads(ended.stdout)['completed']) == (1, True)  # the search still finds nothing


@pytest.mark.parametrize('was_declared', [True, False])
def test_retry_survives_a_field_becoming_server_assigned(start_gate, endpoint, upstream, was_declared):
    # Alertmanager rewrites startsAt, and calls the id silenceID only when it creates a silence.
    fields = {'name': {'type': 'string', 'required': True}, 'nonce': {'type': 'string', 'server_assigned': True}}
    before = {**fields, 'startsAt': {'type': 'timestamp'}} if was_declared else fields
    gate = start_gate(config=ruled(upstream, declare(mended={'fields': before, 'probe': probe(**QUIET)})))
    api = endpoint('mended', gate)
    api.body.update(startsAt='2030-01-01T00:00:00.000Z', nonce='a')
    api.finds({'id': 's1', 'name': 'Pump leaks', 'startsAt': '2030-01-01T00:00:07Z'})
    first = api.lose()
    assert (retry(api).state, verdict(api, first)['field']) == ('unknown', '/startsAt')
    reload(gate, upstream, fields={**fields, 'startsAt': {'type': 'timestamp', 'server_assigned': True}},
           response={'reference': '/silenceID'},
           probe=probe(**QUIET, found={'status': 200, 'at': '/data/0', 'as': 201, 'rename': {'id': 'silenceID'}}))
    for _ in range(2):
        assert retry(api).json() == {'silenceID': 's1', 'name': 'Pump leaks', 'startsAt': '2030-01-01T00:00:07Z'}
    assert (api.wait(first, 'completed')['reference'], api.effects) == ('s1', 1)
    api.body['name'] = 'Fan'
    assert api.post().slug == 'key-reused'


def test_op_probe_changes_nothing(start_gate, endpoint, upstream):
    gate = start_gate(config=ruled(upstream, declare(mended={'probe': probe(settle='1h', every='1h')})))
    api = endpoint('mended', gate)
    api.finds()
    first = api.lose()
    early = verdict(api, first)
    assert (early['verdict'], early['status'], early['target']) == ('absent', 200, f'{api.find}?q=Pump%20leaks')
    assert early['counts_from'] > iso(0)
    assert (gate.operation(first.operation, api.account)['state'], api.effects) == ('unknown', 1)
