"""An API that deduplicates gets its client's key, so it also recognises a retry that reaches an empty store."""
import concurrent.futures
import json
import uuid

import pytest

from harness.changes import reload
from harness.gate import command
from harness.keyed_api import KeyedApi
from harness.upstream import answer, drop
from harness.waiting import eventually

FROM_CLIENT = {'header': 'Idempotency-Key', 'for': '1h'}
STORED = {'credential': {'secret': 'bank'}, 'accounts': 'all'}


@pytest.fixture
def api():
    keyed = KeyedApi()
    yield keyed
    keyed.server.stop()


def file(server, upstream=(), **rules):
    action = {'route': 'POST /pay', 'unique': {'by': ['invoice'], 'scope': 'account'}, 'downstream_key': FROM_CLIENT}
    return json.dumps({'version': 2, 'undeclared': 'deny',
                       'upstreams': {'default': {'url': server.url, **dict(upstream)}},
                       'actions': {'pay': {name: rule for name, rule in (action | rules).items() if rule}}})


def pay(gate, key, account='shop'):
    return gate.post('/pay', key, json={'invoice': 'INV-7'},
                     headers=[('Counterfoil-Key', gate.key(account, 'bot')['key'])])


def with_secret(gate):
    assert command('secret', 'set', 'bank', '--data', gate.data, stdin='a-stored-secret').returncode == 0
    return gate


@pytest.mark.parametrize('rules', [{}, {'unique': None}, {'dispatch': 'outbox'}], ids=['unique', 'keyed', 'outbox'])
def test_retry_on_an_empty_store_pays_once(start_gate, api, rules):
    """Each gateway has a store of its own."""
    for _ in range(2):
        assert pay(start_gate(None, file(api.server, **rules)), 'order-7').json() == {'id': 'obj_1'}
    assert len(api.seen('order-7')) == 2 and len(api.effects) == 1


@pytest.mark.parametrize('key, effects', [('Idempotency-Key', 1), (FROM_CLIENT | {'from': 'client'}, 1),
                                          (FROM_CLIENT | {'from': 'gateway'}, 2)])
def test_only_from_gateway_replaces_the_key(start_gate, api, key, effects):
    for _ in range(2):
        assert pay(start_gate(None, file(api.server, downstream_key=key)), 'order-7').status < 300
    assert len(api.effects) == effects


def test_stored_write_keeps_its_derived_key(start_gate, upstream):
    """Earlier releases derived every key by default."""
    retried, mark = FROM_CLIENT | {'only_on_retry': True}, upstream.mark()
    gate = start_gate(None, file(upstream, downstream_key=retried | {'from': 'gateway'}))
    upstream.plan('/pay', drop())
    assert pay(gate, 'order-7').status >= 500
    gate.stop()
    assert pay(start_gate(None, file(upstream, downstream_key=retried), data=gate.data), 'order-7').status == 201
    first, second = (each.get('Idempotency-Key') for each in upstream.seen('/pay', mark))
    assert first == second != 'order-7'


def test_values_need_no_pattern_for_a_key_that_is_forwarded_by_default(start_gate, api):
    probe = {'get': '/find?key={downstream_key}&invoice={invoice}', 'found': {'status': 200},
             'absent': {'status': 404}, 'values': {'invoice': '[A-Z0-9-]+'}}
    assert pay(start_gate(None, file(api.server, probe=probe)), 'order-7').status < 300
    assert len(api.seen('order-7')) == 1


def test_accounts_that_share_a_credential_keep_their_results_apart(start_gate, api):
    """Even an empty store, which they reach in another order, gives each its own payment."""
    for accounts in ('ann', 'bob'), ('bob', 'ann'):
        gate = with_secret(start_gate(None, file(api.server, STORED)))
        assert {each: pay(gate, 'order-7', each).json()['id'] for each in accounts} == {'ann': 'obj_1', 'bob': 'obj_2'}
    assert len(api.effects) == 2


def test_only_one_of_concurrent_accounts_forwards_a_uuid(start_gate, api):
    """The others get derived keys, and so payments of their own."""
    gate, key = with_secret(start_gate(None, file(api.server, STORED))), str(uuid.uuid4())
    with concurrent.futures.ThreadPoolExecutor(6) as pool:
        results = set(pool.map(lambda number: pay(gate, key, f'shop{number}').json()['id'], range(6)))
    assert len(results) == len(api.effects) == 6 and len(api.seen(key)) == 1


def test_key_that_was_sent_before_the_setting_is_not_sent_again(start_gate, api):
    """The API would return the freed payment."""
    gate = start_gate(None, file(api.server, downstream_key=None))
    first = pay(gate, 'order-7')
    assert not reload(gate, file(api.server))
    freed = command('op', 'repeat', first.operation, '--free-key', '--why', 'refunded', '--data', gate.data)
    assert freed.returncode == 0 and pay(gate, 'order-7').json() == {'id': 'obj_2'} and len(api.effects) == 2


def test_probe_searches_for_the_forwarded_key(start_gate, upstream):
    """A search for the derived key would prove a false absence. The key's lifetime is too short for a resend."""
    record = {'id': 'pay_1', 'key': 'order-7'}
    upstream.forget()
    upstream.always('/pay', drop())
    upstream.always('/find', answer(200, [('Content-Type', 'application/json')], json.dumps([record]).encode()))
    gate = start_gate(None, file(upstream, downstream_key=FROM_CLIENT | {'for': '1s'},
                                 probe={'get': '/find?key={downstream_key}', 'found': {'status': 200, 'at': '/0'}}))
    eventually(lambda: pay(gate, 'order-7').json() == record)
    assert {seen.target for seen in upstream.seen('/find')} == {'/find?key=order-7'} and len(upstream.seen('/pay')) == 1
