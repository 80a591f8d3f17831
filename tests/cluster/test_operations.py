"""The rules of one gateway hold across several."""
import collections
import json

import pytest

from gateways import WAIT
from harness.mcp import Host, outcome
from harness.metrics import sample
from harness.people import Person, person
from harness.rules import MEDIA, Directory, Exclusive, at_once, money, needed, resolve, said
from harness.upstream import Hold, answer, drop, held
from harness.waiting import eventually

NAMED = {'name': 'a'}


def action(**rules):
    return {'write': {'route': 'POST /write', 'fields': {'name': needed()}, 'unknown_fields': 'keep', **rules}}


def test_each_key_executes_once(pair, upstream):
    gateways = pair()
    responses = at_once(48, lambda n: gateways[n % 2].post(f'/{n // 6}', f'key{n // 6}', headers=WAIT))
    assert collections.Counter(response.outcome for response in responses) == {'created': 8, 'replayed': 40}
    assert len({response.body for response in responses}) == upstream.effects() == 8
    assert [gateway.post('/0', 'key0', json={'n': 2}).status for gateway in gateways] == [422, 422]
    assert gateways[1].post('/0', 'key0', account='Bearer other').outcome == 'created'


def test_waiters_wake_when_another_gateway_finishes(pair, upstream, background):
    a, b = pair()
    upstream.plan('/write', held(hold := Hold()))
    first = background(a.post, '/write', 'key')
    hold.wait_entered()
    running = b.post('/write', 'key', headers={'Prefer': 'wait=0'})
    assert running.state == 'running'
    duplicate = background(b.post, '/write', 'key', headers=WAIT)
    status = background(b.get, f'/.counterfoil/operations/{running.operation}?wait=60')
    b.wait_gauge('waiters', 2)
    hold.release()
    assert duplicate.result().body == first.result().body
    assert status.result().json()['state'] == 'completed' and upstream.effects() == 1


def test_business_key(pair, upstream):
    gateways = pair(actions=action(unique={'by': ['name']}))
    responses = at_once(12, lambda n: gateways[n % 2].post('/write', f'key{n}', json=NAMED, headers=WAIT))
    assert len({response.operation for response in responses}) == upstream.effects() == 1


@pytest.mark.parametrize('scope', ['account', 'global'])
def test_lock_has_one_holder(pair, upstream, scope):
    gateways = pair(actions=action(lock={'on': ['name'], 'held': 'queue', 'scope': scope, 'fencing': 'X-Fence'}))
    upstream.always('/write', (service := Exclusive('n')).behaviour)
    responses = at_once(12, lambda n: gateways[n % 2].post(
        '/write', f'key{n}', json={**NAMED, 'n': n}, headers=WAIT, account=f'Bearer {scope == "global" and n}'))
    assert [response.status for response in responses] == [201] * 12
    service.assert_alone()
    assert service.fences == [str(n + 1) for n in range(12)]


def test_budget_is_not_overspent(pair, upstream):
    gateways = pair(actions={
        'pay': {'route': 'POST /pay', 'fields': money(), 'opens_budget': {'id': 'response/id', 'amount': 'amount'}},
        'refund': {'route': 'POST /refund', 'fields': {**money(), 'of': needed()},
                   'budget': {'of': 'of', 'amount': 'amount'}}})
    payment = gateways[0].post('/pay', 'pay', json={'amount': 100, 'currency': 'EUR'}).json()['id']
    refund = {'amount': 30, 'currency': 'EUR', 'of': payment}
    responses = at_once(12, lambda n: gateways[n % 2].post('/refund', f'key{n}', json=refund))
    assert sum(response.status == 201 for response in responses) == upstream.effects('/refund') == 3


def test_outbox_is_delivered_once_after_its_gateway_stops(cluster, upstream):
    cluster.settings.update(actions=action(dispatch='outbox'), outbox={'concurrency': 1})
    a = cluster.start()
    upstream.plan('/write', held(hold := Hold()))
    ids = [a.post('/write', f'key{n}', json={'name': str(n)}).operation for n in range(20)]
    hold.wait_entered()
    a.terminate()
    b, _ = at_once(2, lambda n, added=(cluster.add(), cluster.add()): added[n].start())
    hold.release()
    for id in ids:
        b.wait_state(id, 'completed')
    assert upstream.by(lambda seen: seen.json()['name']) == {str(n): 1 for n in range(20)}


def test_another_gateway_probes(pair, upstream):
    a, b = pair(actions=action(probe={
        'get': '/find?name={name}', 'found': {'status': 200, 'at': '/data/0', 'as': 201},
        'absent': {'status': 200, 'empty': '/data'}, 'settle': '20ms', 'every': '100ms'}))
    service = Directory('name')
    service.faults.append(drop())
    upstream.always('/write', service.writes)
    upstream.always('/find', said({}, 500, works=False))
    lost = a.post('/write', 'key', json=NAMED)
    assert lost.state == 'unknown'
    a.stop()
    upstream.always('/find', service.asks)
    b.wait_state(lost.operation, 'completed')
    assert b.post('/write', 'key', json=NAMED).json()['id'] == 'made_1' and service.count('a') == 1


def test_another_gateway_follows_a_job(pair, upstream):
    a, b = pair(actions=action(lock={'on': ['name']}, job={
        'state': '/status', 'completed': ['done'], 'failed': ['failed'], 'every': '100ms'}))
    upstream.plan('/write', answer(202, [*MEDIA, ('Location', '/job')], b'{"status": "queued"}'))
    upstream.always('/job', said({'status': 'busy'}, works=False))
    accepted = a.post('/write', 'key', json=NAMED)
    a.stop()
    assert b.post('/write', 'next', json=NAMED).status == 423
    upstream.always('/job', said({'status': 'done'}, works=False))
    b.wait_state(accepted.operation, 'completed')
    assert upstream.effects('/write') == 1


def test_operator_resolves_at_another_gateway(pair, upstream):
    a, b = pair()
    upstream.plan('/write', drop())
    id = a.post('/write', 'key').operation
    resolve(b, id, 'did-not', '--no-retry')
    assert a.operation(id)['state'] == 'failed'


def test_approval_and_its_webhooks(pair, upstream, background, tmp_path):
    secret = tmp_path / 'webhook.secret'
    secret.touch(0o600)
    secret.write_text('s' * 32)
    a, b = pair(actions=action(approval={'when': 'always'}), accounts={'from': 'key'},
                notify={'url': upstream.url + '/hook', 'secret_file': str(secret)})
    account = 'Bearer ' + b.key('acme', 'agent')['key']
    approvers = [person(a, 'ann'), person(b, 'bob')]
    waiting = background(a.post, '/write', 'key', json=NAMED, account=account, headers=WAIT)
    a.wait_gauge('waiters', 1)
    id = b.post('/write', 'key', json=NAMED, account=account).operation
    assert upstream.effects('/write') == 0
    assert sorted(at_once(2, lambda n: approvers[n].approve(id).status)) == [200, 409]
    assert waiting.result().status == 201 and upstream.effects('/write') == 1
    upstream.wait_seen('/hook', 2)
    assert set(collections.Counter(seen.get('webhook-id') for seen in upstream.seen('/hook')).values()) == {1}


def test_expiry_goes_on_without_the_first_leader(pair, cluster):
    a, b = pair(actions=action(approval={'when': 'always', 'expires': '1s'}), tokens={'retention': '100ms'})
    assert a.post('/write', 'key', json=NAMED).state == 'awaiting_approval'
    a.stop()
    eventually(lambda: cluster.sql('SELECT count(*) FROM counterfoil.operation') == '0')
    b.wait_gauge('cluster_leader', 1)
    b.wait_gauge('cluster_gateways', 1)


def test_outdated_gateway_does_not_void_an_approval(pair, cluster, upstream):
    a, b = pair(actions=action(approval={'when': 'always', 'consequence': 'Old'}))
    assert sample(b, 'cluster_config_mismatches') == 0
    newer = action(approval={'when': 'always', 'consequence': 'New'})
    cluster.reload(b, actions=newer)
    a.wait_log('config-mismatch')
    a.wait_gauge('cluster_config_mismatches', 1)
    id = b.post('/write', 'key', json=NAMED).operation
    assert Person(a).approve(id).status == 503
    assert Person(b).approve(id).status == 200
    a.wait_state(id, 'completed')
    assert upstream.effects() == 1
    cluster.reload(a, actions=newer)
    b.wait_gauge('cluster_config_mismatches', 0)


def test_mcp_repeat_at_another_gateway(cluster, tmp_path):
    hosts = [Host(tmp_path), Host(tmp_path)]
    outcomes = []
    try:
        for n, host in enumerate(hosts):
            host.data = tmp_path / f'mcp{n}'
            (file := tmp_path / f'mcp{n}.yaml').write_text(json.dumps(
                {'version': 2, 'data': str(host.data), 'store': cluster.url,
                 'master_key': cluster.settings['master_key'], 'mcp_servers': {'mail': {}},
                 'actions': {'send': {'tool': 'mail/write', 'unique': {'per': 'content'}}}}))
            client = host.connect('--config', file, '--name', 'mail')
            outcomes.append(outcome(client.call(a=1)))
        assert hosts[0].gateway_pid() != hosts[1].gateway_pid()
        assert outcomes == ['created', 'possible-repeat'] and hosts[0].effects() == 1
    finally:
        for host in hosts:
            host.stop()
