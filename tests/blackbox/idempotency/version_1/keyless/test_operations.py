"""Settings, approvals, restarts and `op repeat` for writes without a key."""
import json

import pytest

from harness.gate import command
from harness.keyless import Keyless, assert_ran, assert_replayed, assert_stopped
from harness.people import Person, person
from harness.rules import op, resolve, ruled
from harness.waiting import eventually


def test_settings_select_the_writes(start_gate, upstream, account, number):
    # An action overrides its upstream, which overrides the top level. `serve` generates nothing by default.
    def statuses(upstream_settings, action_settings, **top):
        actions = {'a': {'route': 'POST /a/{n}', **action_settings}}
        gate = start_gate(upstream, ruled({'url': upstream.url, **upstream_settings}, actions, **top))
        responses = [Keyless(gate, upstream, account, f'/{kind}/{number}').write() for kind in 'ab']
        return [response.outcome or response.status for response in responses]

    generate, refuse = {'without_token': 'generate'}, {'without_token': 'refuse'}
    assert statuses({}, {}) == [400, 400]
    assert statuses({}, generate, tokens={'required': False}) == ['created', 201]
    assert statuses(generate, refuse, **refuse) == [400, 'created']
    assert statuses(refuse, {}, **generate, tokens={'required': False}) == [400, 400]
    assert statuses({}, {}, **generate, undeclared='pass') == ['created', 201]


def test_keys_work_as_before(on):
    client = on('undeclared')
    outcomes = [client.write(headers={'Idempotency-Key': key}).outcome for key in 'aab']
    assert outcomes == ['created', 'replayed', 'created']
    assert client.write(headers={'Idempotency-Key': ''}).slug == 'key-malformed' and client.effects == 2


def test_approval_is_fetched_with_the_identical_request(on, gate):
    client = on('approved')
    first = client.write()
    assert_stopped(first, 'approval-pending')
    assert 'identical request again' in first.json()['message']
    assert_ran(client.write('/another'))
    assert client.write().operation == first.operation
    assert Person(gate).approve(first.operation).status == 200
    gate.wait_state(first.operation, 'completed', account=client.account)
    assert_replayed(client.write())
    assert_stopped(client.write(), 'possible-repeat')
    assert client.effects == 1


def test_denial_is_reported_before_asking_again(on, gate):
    client = on('approved')
    first = client.write()
    assert Person(gate).deny(first.operation).status == 200
    assert client.write().slug == 'approval-denied'
    again = client.write()
    assert again.slug == 'approval-pending' and again.operation != first.operation and client.effects == 0


@pytest.mark.every_case
@pytest.mark.parametrize('stop', ['stop', 'kill9'])
def test_restart_keeps_who_got_the_response(start_gate, upstream, account, number, stop):
    gate = start_gate(upstream, ruled(upstream, {}, without_token='generate'))
    answered, lost = (Keyless(gate, upstream, account + kind, f'/{kind}/{number}') for kind in 'ab')
    assert_ran(answered.write())
    lost.lose()
    getattr(gate, stop)()
    gate.restart()
    assert_ran(answered.write())
    assert_replayed(lost.write())
    assert (answered.effects, lost.effects) == (2, 1)


def test_client_of_a_killed_gateway_has_left(start_gate, upstream, account, path):
    # Nothing recorded that it left, but it cannot have seen an outcome that was settled later.
    gate = start_gate(upstream, ruled(upstream, {}, without_token='generate', store_lease='2s'))
    client = Keyless(gate, upstream, account, path)
    connection, hold = client.start()
    gate.kill9()
    connection.close()
    hold.release()
    gate.restart()
    resolve(gate, client.settled()['id'], 'happened')
    assert client.write().slug == 'response-not-retained' and client.effects == 1


def test_gateway_killed_after_its_response_does_not_replay_it(start_gate, upstream, account, path):
    # It may not have stored the delivery yet. A replay would report a second write that never ran.
    gate = start_gate(upstream, ruled(upstream, {}, without_token='generate'))
    client = Keyless(gate, upstream, account, path)
    with client.send() as connection:
        assert_ran(connection.read_response())
        gate.kill9()
    gate.restart()
    repeat = client.write()
    assert (repeat.status, client.effects) in ((201, 2), (409, 1))


def test_forced_exit_with_a_waiting_client(start_gate, upstream, account, path):
    # Its connection is closed after the store is. A forced exit does not free the request in flight.
    gate = start_gate(upstream, ruled(upstream, {}, without_token='generate'), env={'ASAN_OPTIONS': 'detect_leaks=0'})
    connection, hold = Keyless(gate, upstream, account, path).start()
    with connection:
        gate.terminate()
        gate.wait_log('draining')
        gate.terminate()
        assert gate.wait_exit() >= 0
    hold.release()


def test_op_repeat_lets_one_request_run(on, gate):
    client = on('guarded')
    first = client.write()
    for _ in range(2):
        done = op(gate, 'repeat', first.operation, '--why', 'twice on purpose')
        assert done.returncode == 0 and 'send the request again' in done.stdout, done
    assert client.effects == 1
    assert_ran(client.write())
    assert op(gate, 'repeat', first.operation).returncode == 0
    assert_stopped(client.write(), 'possible-repeat')
    assert client.effects == 2

    def logged():
        lines = command('audit', 'show', '--data', gate.data, '--json').stdout.splitlines()
        return [line for line in lines if 'repeat_permitted' in line and first.operation in line]
    assert 'twice on purpose' in json.dumps(eventually(logged))


def test_op_repeat_needs_an_operator_of_the_account(on, gate):
    client = on('guarded')
    target = f'/api/operations/{client.write().operation}/repeat'
    assert gate.admin(target, 'POST', body=b'{}').status == 401
    assert person(gate, 'ann', 'approver').ask(target, 'POST', {}).status == 403
    assert person(gate, 'bob', 'operator').ask(target, 'POST', {}).status == 404
    assert_stopped(client.write(), 'possible-repeat')


def test_op_repeat_says_when_it_cannot_help(on, gate):
    client = on('guarded')
    connection, hold = client.start()
    with connection:
        cases = {'in progress': client.write().operation, 'business key': on('unique').write().operation,
                 'new key': client.write(headers={'Idempotency-Key': 'k'}).operation}
        for reason, operation in cases.items():
            done = op(gate, 'repeat', operation)
            assert done.returncode == 1 and reason in done.stderr, done
        hold.release()
        assert_ran(connection.read_response())
    assert_stopped(client.write(), 'possible-repeat')
