"""Writes through the proxy listener: tasks, accounts and approvals."""
import time
import uuid

import pytest

from harness.fleet import ACTIONS, HOST, Proxy, proxy_config
from harness.gate import command
from harness.upstream import Hold, held


def test_killed_agents_write_is_finished_and_replayed(start, api):
    agent, hold = start().agent(task='t'), Hold()
    api.plan('/pay', held(hold))
    first = agent.begin(headers={'Idempotency-Key': str(uuid.uuid4()), 'Authorization': 'Bearer one'})
    hold.wait_entered()
    first.abort()
    second = agent.restart().begin(headers={'Idempotency-Key': str(uuid.uuid4()), 'Authorization': 'Bearer two'})
    hold.release()
    assert second.read_response().json()['id'] == 'obj_1' and api.effects() == 1


@pytest.mark.every_case
@pytest.mark.parametrize('undeclared', ['record', 'deny', 'protect', 'pass'])
def test_response_that_only_a_balancer_received_causes_no_second_write(start, api, undeclared):
    proxy = start(undeclared=undeclared)
    for number, task in enumerate([None, 't'], 1):
        agent = proxy.agent(task=task)
        assert [agent.send(), agent.send()] == [f'obj_{number}', 'possible-repeat']
    assert api.effects() == 2


@pytest.mark.every_case
@pytest.mark.parametrize('action, effects', [(None, 1), ({'summary': 'A message'}, 1), ({'repeatable': True}, 2)])
def test_only_the_file_makes_a_profiles_write_repeatable(start, api, action, effects):
    """The gateway cannot tell the repeat from a retry whose response a balancer lost."""
    proxy = start(default={'profile': 'resend'}, actions={'emails.send': action} if action else ACTIONS)
    for number, task in enumerate([None, 't', 'u'], 1):
        agent = proxy.agent(task=task)
        first, second = agent.send('/emails'), agent.send('/emails')
        assert api.effects() == number * effects
        if effects == 1:
            assert second == 'possible-repeat' and 'emails.send `repeatable: true`' in agent.last.json()['detail']
    assert agent.restart().send('/emails') == first and api.effects() == 3 * effects


@pytest.mark.parametrize('has_uuid', [False, True])
def test_lost_write_is_not_resent_after_a_parallel_attempt_has_moved_on(start, api, has_uuid):
    def headers(token):
        return {'Authorization': f'Bearer {token}', **({'Idempotency-Key': str(uuid.uuid4())} if has_uuid else {})}

    first, hold = start(actions={'note': {'route': 'POST /note', 'repeatable': True}}).agent(task='t'), Hold()
    second = first.restart()
    api.plan('/note', held(hold))
    lost = first.begin('/note', headers('one'))
    hold.wait_entered()
    time.sleep(0.1)  # an immediate close may be a half-close, whose repeat is held
    lost.abort()
    assert second.send('/read', method='GET')
    hold.release()
    results = [second.send('/note', headers('two')) for _ in range(2)]
    if has_uuid:
        assert first.send('/note', headers('one')) == 'possible-repeat'
        first = first.restart()
    assert [first.send('/note', headers('one')) for _ in range(2)] == results
    assert api.effects('/note') == len(set(results)) == 2


def test_business_key_of_a_local_run_holds_after_the_move_to_api_keys(start_gate, api, shell):
    settings = proxy_config(api)
    local = shell.configure(accounts={'from': 'project'},
                            **{name: settings[name] for name in ('upstreams', 'undeclared', 'actions')})
    assert 'obj_1' in shell.under(local, ('curl', '-sS', '-d', 'invoice=A', f'http://{HOST}/bill')).stdout
    assert command('stop', '--data', shell.data).returncode == 0
    proxy = Proxy(start_gate(config=settings, data=shell.data), settings)
    agent = proxy.agent(task='t')
    assert agent.send('/bill') == 'business-key-taken' and b'a local run' in agent.last.body and api.effects() == 1

    [first] = proxy.gate.operator('/api/operations?business_key=A').json()['operations']
    freed = command('op', 'repeat', first['id'], '--free-key', '--why', 'a test', '--data', shell.data)
    assert freed.returncode == 0 and agent.restart().send('/bill') == 'obj_2', freed
