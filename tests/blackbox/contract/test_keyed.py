"""`undeclared: keyed` on a listener, and the ways that lead to it. table/test_keyed.py covers the other entrances."""
import json
import urllib.parse

import pytest

from harness.gate import command
from harness.mcp import outcome
from harness.rules import said
from harness.upstream import Upstream, answer, drop
from harness.waiting import eventually
from run.conftest import one_system_root  # noqa: F401

from .table.test_keyed import RENEWED, new_key, start  # noqa: F401
from .test_local_tools import KEY, shell  # noqa: F401

SHOP = 'Bearer shop-token'
UPSTREAM_KEYS = [{'profile': 'stripe'}, {'downstream_key': 'Idempotency-Key', 'downstream_key_for': '1d'}]


@pytest.fixture
def upstream():
    yield (server := Upstream())
    server.stop()


def file(upstream, undeclared='keyed', default=(), **more):
    return json.dumps({'version': 2, 'undeclared': undeclared, 'accounts': {'from': 'credential'}, 'threads': 1,
                       'upstreams': {'default': {'url': upstream.url, **dict(default)}}, **more})


def problem(response):
    return response.json()['type'].rpartition(':')[2]


def test_every_write_method_and_no_read_is_protected(start_gate, upstream):
    gate = start_gate(None, file(upstream, reads=['POST /search']))
    for method, path, body, sent in [
            *((method, f'/{method}', {}, 1) for method in ('POST', 'PUT', 'PATCH', 'DELETE', 'MOVE')),
            ('GET', '/list', None, 2), ('POST', '/search', {}, 2),
            ('POST', '/a/graphql', {'query': '{ orders { id } }'}, 2),
            ('POST', '/b/graphql', {'query': 'mutation { pay { id } }'}, 1)]:
        for _ in range(2):
            assert gate.request(method, path, token=path, account=SHOP, json=body).status < 300
        assert len(upstream.seen(path)) == sent, path
    [found] = gate.get('/.counterfoil/operations?token=/PUT', account=SHOP).json()['operations']
    assert found['state'] == 'completed'


def test_unusable_key_or_body_is_never_sent_unprotected(start_gate, upstream):
    gate = start_gate(None, file(upstream, limits={'max_body': '1KiB'}))
    for keys in [''], ['a', 'b'], ['a, b'], ['"open'], ['a\tb'], ['a b' * 86]:
        assert problem(gate.post('/notes', headers=[('Idempotency-Key', key) for key in keys])) == 'key-malformed'
    assert gate.post('/notes', 'large', json={'text': 'x' * 2000}).status == 413

    def stream(key, size):
        with gate.connect() as connection:
            connection.send(b'POST /notes HTTP/1.1\r\nHost: a\r\nIdempotency-Key: %b\r\n'
                            b'Transfer-Encoding: chunked\r\n\r\n%x\r\n%b\r\n0\r\n\r\n' % (key, size, b'x' * size))
            return connection.read_response()

    assert stream(b'large', 2000).status == 413 and not upstream.seen('/notes')
    assert [stream(b'small', 20).outcome for _ in range(2)] == ['created', 'replayed']
    assert gate.post('/notes', json={'text': 'x' * 2000}).status == 201 and upstream.effects('/notes') == 2


def test_key_may_be_any_text(start_gate, upstream):
    probe = {'get': '/find?key={token}', 'found': {'status': 200}, 'absent': {'status': 404}}
    gate = start_gate(None, file(upstream, actions={'pay': {'route': 'POST /pay', 'probe': probe}}))
    for key in 'order 7', 'order 8', '<b>zo\xeb</b>':
        first, retry = (gate.post('/notes', each, account=SHOP) for each in (key, f'"{key}"'))
        assert (first.outcome, retry.outcome) == ('created', 'replayed')
        assert upstream.last('/notes').get('Idempotency-Key') == key
        query = urllib.parse.quote(key, encoding='latin-1')
        [found] = gate.get(f'/.counterfoil/operations?token={query}', account=SHOP).json()['operations']
        assert found['id'] == first.operation and found['token'].isascii()
    # The probe would search for the stored digest, and find nothing.
    assert problem(gate.post('/pay', 'order 9')) == 'key-malformed' and upstream.effects() == 3


def test_under_a_profile_a_search_for_a_keys_digest_proves_nothing(start_gate, upstream):
    probe = {'get': '/find?key={token}', 'found': {'status': 200}, 'absent': {'status': 404}, 'settle': '0s'}
    gate = start_gate(None, file(upstream, default={'profile': 'github', 'pause': False},
                                 actions={'pay': {'route': 'POST /pay', 'probe': probe}}))
    upstream.always('/find', answer(404))
    for key, effects in ('order-7', 2), ('order 8', 3):
        upstream.plan('/pay', drop())
        for _ in range(3):
            gate.post('/pay', key)
        assert upstream.effects('/pay') == effects


@pytest.mark.parametrize('kind', ['wrapped', 'remote'])
def test_tool_calls_key_may_be_any_text(start, kind):  # noqa: F811
    job = start(kind)
    job.is_replayed(job.is_sent(key='welcome zo\xeb'), key='welcome zo\xeb')
    job.is_sent(key='welcome chlo\xeb')


def test_renders_request_id_is_compared_only_if_the_file_names_it(start_gate, upstream):
    unique = {'unique': {'by': ['id']}}
    gate = start_gate(None, file(upstream, actions={
        'pay': {'route': 'POST /pay', **unique}, 'named': {'route': 'POST /named', 'headers': ['Rndr-Id'], **unique}}))
    for path, status in ('/notes', 201), ('/pay', 201), ('/named', 422):
        assert [gate.post(path, path, json={'id': 1}, headers=[('Rndr-Id', each)]).status for each in 'ab'] == \
            [201, status]
        assert upstream.effects(path) == 1


def test_connection_closes_after_a_lost_response(start_gate, upstream):
    gate = start_gate(None, file(upstream))
    upstream.plan('/notes', drop())
    with gate.connect() as connection:
        connection.send(b'POST /notes HTTP/1.1\r\nHost: a\r\nIdempotency-Key: a\r\nContent-Length: 0\r\n\r\n')
        lost = connection.read_response()
    assert (lost.status, lost.get('Connection')) == (504, 'close')


def test_redirect_may_be_followed_with_the_same_key(start_gate, upstream):
    gate = start_gate(None, file(upstream))
    upstream.always('/notes', answer(307, [('Location', '/notes/')]))
    assert [gate.post(path, 'a', account=SHOP).status for path in 2 * ['/notes', '/notes/']] == [307, 201, 307, 201]
    assert upstream.effects('/notes/') == 1


def test_stored_credential_keeps_accounts_apart_as_for_an_action(start_gate, upstream):
    gate = start_gate(None, file(upstream, accounts={'from': 'key'}, actions={'pay': {'route': 'POST /pay'}},
                                 default={'credential': {'secret': 'api'}, 'accounts': ['a', 'b']}))
    assert command('secret', 'set', 'api', '--data', gate.data, stdin='stored-token').returncode == 0
    keys = [[('Counterfoil-Key', gate.key(account, 'bot')['key'])] for account in 'abc']
    for path in '/pay', '/notes':
        assert [gate.post(path, path, headers=key).status for key in 2 * keys] == 2 * [201, 201, 403]
        first, second = (each.get('Idempotency-Key') for each in upstream.seen(path))
        assert first is None or first != second


def test_reloads_keep_the_stored_keys(start_gate, upstream):
    gate = start_gate(None, file(upstream))
    first = gate.post('/notes', 'a')
    for undeclared, rule, status, effects in [('deny', b'are rejected.', 403, 1), ('record', b'are forwarded', 201, 2),
                                              ('keyed', b'are protected if', 201, 2)]:
        gate.reload(file(upstream, undeclared))
        eventually(lambda: b'match no action ' + rule in gate.get('/.counterfoil/help').body)  # noqa: B023
        retry = gate.post('/notes', 'a')
        assert (retry.status, upstream.effects('/notes')) == (status, effects)
    assert (retry.operation, retry.body) == (first.operation, first.body)


@pytest.mark.parametrize('default', UPSTREAM_KEYS)
def test_upstreams_key_recovers_a_lost_response(start_gate, upstream, default):
    gate = start_gate(None, file(upstream, default=default))
    upstream.plan('/v1/notes', drop())
    assert [gate.post('/v1/notes', 'a', account=SHOP).status for _ in range(3)] == [504, 201, 201]
    first, second = (each.get('Idempotency-Key') for each in upstream.seen('/v1/notes'))
    assert first and first == second


@pytest.mark.every_case
@pytest.mark.parametrize('default', UPSTREAM_KEYS)
@pytest.mark.parametrize('later', ['keyed', 'record'])
def test_no_background_resend_undoes_a_later_edit(start_gate, upstream, default, later):
    settings = {'default': default, 'actions': {'pay': {'route': 'POST /pay',
                                                        'downstream_key': {'only_on_retry': False}}}}
    gate = start_gate(None, file(upstream, **settings))
    customer = '/v1/customers/cus_1'
    upstream.plan(customer, answer(503, works=False))
    assert [gate.post(customer, name, json={'name': name}).status for name in ('old', 'new')] == [503, 201]
    gate.reload(file(upstream, later, **settings))
    upstream.plan('/pay', drop())  # an action's resend shows that the earlier one would have been due
    gate.post('/pay', 'a')
    eventually(lambda: gate.get('/.counterfoil/operations?token=a').json()['operations'][0]['state'] == 'completed')
    assert [each.json()['name'] for each in upstream.seen(customer)] == ['old', 'new']
    assert gate.post(customer, 'old', json={'name': 'old'}).status == 201 and upstream.effects(customer) == 2


@pytest.mark.every_case
@pytest.mark.parametrize('default, method, is_resent', [
    (UPSTREAM_KEYS[1], 'PUT', True), (UPSTREAM_KEYS[0], 'POST', True), (UPSTREAM_KEYS[0], 'PUT', False),
    ({}, 'POST', False), (UPSTREAM_KEYS[1] | {'downstream_key_for': '30001ms', 'timeout': '30s'}, 'POST', False)])
def test_polling_client_is_told_to_retry_if_that_resends(start_gate, upstream, default, method, is_resent):
    gate = start_gate(None, file(upstream, default=default, tokens={'max_wait': '20s' if is_resent else '20ms'}))
    upstream.plan('/notes', drop())
    status = '/.counterfoil/operations/' + gate.request(method, '/notes', token='a', json={}).operation
    eventually(lambda: (gate.get(status).json()['retry']['advice'] == 'same_key') == is_resent)
    assert gate.request(method, '/notes', token='a', json={}).status == (201 if is_resent else 503)
    assert len(upstream.seen('/notes')) == 1 + is_resent


def test_natural_action_lets_a_delete_be_retried(start_gate, upstream):
    gate = start_gate(None, file(upstream, default={'profile': 'stripe'},
                                 actions={'remove': {'route': 'DELETE /v1/coupons/{id}', 'natural': True}}))
    for path, retry, effects in ('/v1/customers/1', 503, 0), ('/v1/coupons/1', 201, 1):
        upstream.plan(path, answer(503, works=False), answer(201))
        assert [gate.request('DELETE', path, token=path).status for _ in range(2)] == [503, retry]
        assert upstream.effects(path) == effects


def test_outage_pauses_only_the_failing_route(start_gate, upstream):
    gate = start_gate(None, file(upstream, default={'health': '/health'}, tokens={'max_wait': '20ms'}))
    for path in '/health', *(f'/orders/{n}/pay' for n in range(3)):
        upstream.always(path, answer(500))
    assert [gate.post(f'/orders/{n}/pay', f'k{n}').status for n in range(4)] == [500, 500, 500, 503]
    assert not upstream.seen('/orders/3/pay')
    assert gate.post('/notes', 'a').status == gate.post('/orders/3/pay').status == 201


def test_request_tool_and_unlisted_server(shell, upstream):  # noqa: F811
    options = shell.configure(version=2, undeclared='keyed', upstreams={'default': {'url': upstream.url}},
                              mcp={'request': ['default']})
    own, wrapped = shell.attach(*options), shell.connect(*options)
    for meta in KEY, KEY, {}, {}:
        own.call('counterfoil_request', meta, method='POST', path='/notes')
    assert upstream.effects('/notes') == 3
    assert [outcome(wrapped.call(meta={'io.counterfoil/token': 'b'})) for _ in range(2)] == ['created', 'replayed']
    assert len(shell.received('tools/call')) == 1


def test_drill_counts_a_lost_response_as_held(shell, upstream):  # noqa: F811
    options = shell.configure(version=2, undeclared='keyed', upstreams={'default': {'url': upstream.url}})
    done = command('drill', *options, '--yes', '--case', 'lost-response', '--', 'curl', '-sf', '--json', '{}',
                   '-H', 'Idempotency-Key: a', upstream.url + '/notes', env=shell.variables, cwd=shell.home)
    assert 'held: 1 accepted, 1 expected' in done.stdout, done


@pytest.mark.parametrize('is_listed', [False, True])
def test_other_host_never_gets_the_result(shell, upstream, request, is_listed):  # noqa: F811
    # Two projects share a store, or two runs name their hosts with --host.
    request.addfinalizer((other := Upstream()).stop)
    results = []
    for api in upstream, other, upstream:
        project = shell.home / f'{api.port}.yaml'
        _, shared = shell.configure(version=2, undeclared='keyed',
                                    upstreams={'default': {'url': api.url if is_listed else 'http://127.0.0.1:1'}})
        project.write_text((shell.home / shared).read_text())
        run = shell.open('--config', project, *([] if is_listed else ['--host', f'127.0.0.1:{api.port}']))
        results.append(run.curl('-H', 'Idempotency-Key: a', '--json', '{}', api.url + '/notes'))
        run.end()
    assert [status for status, _ in results] == [201, 422, 201] and upstream.effects('/notes') == 1


def test_large_remote_call_is_sent_only_when_the_limit_lets_it_be_read(shell, upstream):  # noqa: F811
    # Its key would go unnoticed.
    upstream.always('/mcp', said({'jsonrpc': '2.0', 'id': 1, 'result': {'content': []}}))
    for limit, status, sent in ('1KiB', 413, 0), ('1MiB', 200, 3):
        run = shell.open(*shell.configure(version=2, undeclared='keyed', limits={'max_body': limit},
                                          upstreams={'default': {'url': upstream.url}}))
        for meta in KEY, KEY, {}, {}:
            call = {'jsonrpc': '2.0', 'id': 1, 'method': 'tools/call',
                    'params': {'name': 'note', 'arguments': {'text': 'x' * 100_000}, '_meta': meta}}
            assert run.curl('-H', 'MCP-Protocol-Version: 2025-06-18', '--json', json.dumps(call),
                            upstream.url + '/mcp')[0] == status
        run.end()
        assert sum(each.json()['method'] == 'tools/call' for each in upstream.seen('/mcp')) == sent


def test_cancelled_write_is_told_to_use_a_new_key(start_gate, upstream):
    gate = start_gate(None, file(upstream))
    upstream.plan('/notes', answer(429, works=False))
    refused = gate.post('/notes', 'a')
    assert command('op', 'cancel', refused.operation, '--why', 'not wanted', '--data', gate.data).returncode == 0
    assert 'new idempotency key' in gate.post('/notes', 'a').json()['detail']
    assert gate.post('/notes', 'b').status == 201 and upstream.effects('/notes') == 1


def test_business_key_lets_a_stored_failure_be_retried(start_gate, upstream):
    # The remedy for a client that cannot change its idempotency key.
    gate = start_gate(None, file(upstream))
    upstream.plan('/notes', answer(409, works=False))
    assert [gate.post('/notes', key).status for key in 'aab'] == [409, 409, 201]
    gate.stop()
    gate.write_config(file(upstream, actions={
        'notes': {'route': 'POST /notes', 'unique': {'by': ['header:Idempotency-Key']}}}))
    gate.restart()
    assert [gate.post('/notes', key).status for key in 'aab'] == [201, 201, 201]
    assert upstream.effects('/notes') == 2
