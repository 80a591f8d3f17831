"""Writes through the proxy listener: tasks, accounts and approvals."""
import concurrent.futures
import uuid

import pytest

from harness.client import Connection
from harness.fleet import HOST, Agent, Proxy
from harness.gate import command
from harness.people import Person
from harness.upstream import Hold, answer, drop, held
from harness.waiting import eventually

from .files import ACTIONS, BILL, PER_TASK, proxy_file

SIGNED = {'Authorization': 'AWS4-HMAC-SHA256 Credential=AKIDEXAMPLE/20260101/eu-west-1/sqs/aws4_request, '
                           'SignedHeaders=content-type, Signature=' + 'a' * 64}


def test_task_remembers_only_declared_writes(start, api):
    proxy = start(actions=PER_TASK)
    first = proxy.agent(task='t')

    def attempt(agent):
        return [agent.send(path) for path in ('/pay', '/bill', '/unnamed')]

    assert attempt(first) == ['obj_1', 'obj_2', 'obj_3']
    assert attempt(proxy.agent(task='t')) == ['obj_1', 'obj_2', 'obj_4']
    assert attempt(proxy.agent(task='u')) == ['obj_5', 'obj_2', 'obj_6']
    assert proxy.agent().send('/pay', {'Counterfoil-Task': 't', 'Counterfoil-Attempt': '9'}) == 'obj_1'
    listed = proxy.gate.operator(f'/api/operations?run={first.attempt}').json()['operations']
    assert len(listed) == 3 and api.effects() == 6


def test_plain_request_carries_its_task(start, api):
    proxy = start(actions=PER_TASK)
    for agent in proxy.agent(task='t'), proxy.agent(task='t'):
        with Connection(proxy.port) as connection:
            response = connection.request('POST', f'http://{HOST}/pay', [('Host', HOST), *agent.lines], b'x')
        assert response.json()['id'] == 'obj_1' and response.get('Connection') == 'close'
    assert [seen.get('Counterfoil-Run-Task') for seen in api.seen()] == [None]


def test_killed_agents_write_is_finished_and_replayed(start, api):
    agent, hold = start(actions=PER_TASK, default={'same_user': True}).agent(task='t'), Hold()
    api.plan('/pay', held(hold))
    first = agent.begin(headers={'Idempotency-Key': str(uuid.uuid4()), 'Authorization': 'Bearer one'})
    hold.wait_entered()
    first.abort()
    second = agent.restart().begin(headers={'Idempotency-Key': str(uuid.uuid4()), 'Authorization': 'Bearer two'})
    hold.release()
    assert second.read_response().json()['id'] == 'obj_1' and api.effects() == 1


def test_attempts_race_on_all_workers(start, api):
    proxy = start(actions=PER_TASK, threads=4)
    key = proxy.agent().key
    with concurrent.futures.ThreadPoolExecutor(12) as pool:
        results = list(pool.map(lambda n: Agent(proxy, key, f'job-{n // 3}').send(), range(60)))
    assert results[::3] == results[1::3] == results[2::3] and len(set(results)) == api.effects() == 20


@pytest.mark.every_case
@pytest.mark.parametrize('headers', [{}, {'Idempotency-Key': '5d0ab3f2-6c1e-4b7a-9f43-0e8d2c7b1a96'}, SIGNED],
                         ids=['keyless', 'keyed', 'signed'])
def test_accounts_share_nothing(start, api, headers):
    proxy = start(actions={**ACTIONS, 'bill': {**BILL, 'unique': {'by': ['invoice'], 'scope': 'account'}}})
    for number, (path, task) in enumerate([('/pay', None), ('/pay', 't'), ('/bill', None), ('/bill', 't')]):
        lost, first, second = (Agent(proxy, proxy.agent(f'{name}{number}').key, task, 'same') for name in 'abc')
        api.plan(path, drop())
        assert lost.send(path, headers) == 'outcome-unknown'
        made = first.send(path, headers)
        own = second.send(path, {**headers, 'Counterfoil-Key': first.key['key']})
        assert made != own and first.last.status == second.last.status == 201
        target = f'/.counterfoil/operations/{first.last.operation}/response'
        assert second.send(target, {}, 'GET') == 'not-found'
    assert api.effects() == 12


def test_business_key_also_holds_on_the_data_listener(start, api):
    proxy = start()
    agent = proxy.agent()

    def directly(invoice):
        return proxy.gate.post('/bill', str(uuid.uuid4()), headers={'Counterfoil-Key': agent.key['key']},
                               json={'invoice': invoice})

    assert agent.send('/bill') == 'obj_1' and directly('B').status == 201
    directly('A')
    agent.send('/bill', invoice='B')
    assert api.effects() == 2


def test_approval_is_decided_and_sent_centrally(start, api):
    proxy = start(default={'credential': {'secret': 'api'}, 'accounts': 'all'}, undeclared='deny',
                  actions={'deploy': {'route': 'POST /deploy', 'unique': {'per': 'task'},
                                      'approval': {'when': 'always'}}})
    proxy.gate.operator('/api/secrets/api', 'PUT', {'value': 'stored-token'})
    agent, operator = proxy.agent(task='t'), Person(proxy.gate)
    with agent.begin('/deploy', {'Authorization': 'Bearer placeholder'}):
        waiting = eventually(operator.waiting)[0]['operation']['id']
    assert agent.send(f'/api/approvals/{waiting}/approve') == 'undeclared'
    assert Person(proxy.gate, agent.key['key']).approve(waiting, operator.see(waiting)['fingerprint']).status == 403
    assert not api.seen() and operator.approve(waiting).status == 200
    api.wait_seen('/deploy')
    assert agent.restart().send('/deploy', {'Authorization': 'Bearer placeholder'}) == 'obj_1'
    assert [seen.get('Authorization') for seen in api.seen()] == ['Bearer stored-token']


def test_echoed_credential_is_masked(start, api):
    proxy = start(default={'credential': {'secret': 'api'}, 'accounts': 'all'})
    proxy.gate.operator('/api/secrets/api', 'PUT', {'value': 'stored-token'})
    agent = proxy.agent()
    for method, path in ('GET', '/me'), ('POST', '/unnamed'), ('POST', '/bill'), ('POST', '/bill'):
        api.plan(path, answer(200, body=b'{"id": "stored-token"}'))
        assert agent.send(path, {}, method) == '[redacted]**'


def test_business_key_of_a_local_run_holds_after_the_move_to_api_keys(start_gate, api, shell):
    settings = proxy_file(api)
    local = shell.declare(**{name: settings[name] for name in ('upstreams', 'undeclared', 'actions')})
    assert 'obj_1' in shell.under(local, ('curl', '-sS', '-d', 'invoice=A', f'http://{HOST}/bill')).stdout
    assert command('stop', '--data', shell.data).returncode == 0
    proxy = Proxy(start_gate(config=settings, data=shell.data), settings)
    agent = proxy.agent(task='t')
    assert agent.send('/bill') == 'other-caller' and api.effects() == 1

    [first] = proxy.gate.operator('/api/operations?business_key=A').json()['operations']
    freed = command('op', 'repeat', first['id'], '--free-key', '--why', 'a test', '--data', shell.data)
    assert freed.returncode == 0 and agent.restart().send('/bill') == 'obj_2', freed
