"""`finish`: the gateway sends a write that its probe proves absent, although the client has gone on."""
import datetime
import json
import re

import pytest

from harness.clock import stored_seconds
from harness.gate import command
from harness.people import Person
from harness.postgres import ON_POSTGRES
from harness.rules import op
from harness.upstream import Hold, answer, held
from harness.waiting import eventually
from harness.webhooks import private_file

from .finishing import LOST, PROBE, Shop, file

FINISH = {'finish': '10m'}
ACTIONS = {
    'plain': FINISH,
    'slow': FINISH | {'probe': PROBE | {'settle': '2m'}},
    'approved': FINISH | {'approval': {'when': 'always'}},
    'queue': FINISH | {'lock': {'on': ['case'], 'held': 'queue'}},
    'locked': FINISH | {'lock': {'on': ['case']}},
    'capped': FINISH | {'caps': [{'writes': 1, 'per': 'day'}]},
    'confirmed': FINISH | {'succeeded_when': [{'status': 201}]},
    'tested': FINISH | {'probe': PROBE | {'values': '[A-Z]'}},
    'exists': FINISH | {'exists_when': [{'at': '/error', 'is': 'exists'}]},
    'looked_up': FINISH | {'lookup': {'get': '/lookup/{case}?item={item}', 'found': {'status': 200},
                                      'absent': {'status': 404}}},
    'job': FINISH | {'job': {'get': '/job/{case}', 'state': '/state', 'completed': ['done'], 'failed': ['failed']}},
    'content': FINISH | {'unique': {'per': 'content', 'for': '10m'}, 'marker': {'at': '/marker'}, 'fields': None,
                         'probe': PROBE | {'get': '/found/{case}?item={marker}'}},
}
DEADLINE_SECONDS = stored_seconds(5)
moves_stored_clock = pytest.mark.skipif(DEADLINE_SECONDS < 600, reason='it would wait for minutes')
PROMISE = (r'This write is stored, but not confirmed\. If it is missing, the gateway will send it, from (\S+) until '
           r'(\S+), or else list it for an operator\. Do not make it another way\. '
           r'You can go on without calling again\.')


@pytest.fixture(scope='module')
def config_of_file(upstream):
    return json.dumps(file(upstream, ACTIONS))


@pytest.fixture
def shop(gate, upstream, number):
    return Shop(gate, upstream, number)


@pytest.fixture
def own_shop(start_gate, upstream, number, clock):
    """With a gateway of its own, whose clock the test moves."""
    def start(actions=ACTIONS, **settings):
        gate = start_gate(upstream, json.dumps(file(upstream, actions, **settings)), env=clock.env)
        return Shop(gate, upstream, number)
    return start


def promised(shop, action, *plans, **options):
    shop.plan(action, *plans)
    response = shop.send(**options)
    assert (response.status, response.slug) == (503, 'outcome-unknown') and 'finish_by' in response.json(), response
    return response


def approved_and_unknown(shop, *plans):
    shop.plan('approved', *plans)
    first = shop.send(headers=[('Prefer', 'wait=0')])
    assert Person(shop.gate).approve(first.operation).status == 200
    shop.wait(first, state='unknown', will_send=True)
    return first


def seconds(text):
    return datetime.datetime.fromisoformat(text).timestamp()


@pytest.mark.parametrize('plan', [500, 503, 408, 302, LOST, {'status': 503, 'headers': [('Retry-After', '30')]}],
                         ids=str)
def test_client_and_its_retry_are_told_at_once_that_they_can_go_on(shop, plan):
    shop.open_search()
    first = promised(shop, 'slow', plan)
    shown = shop.show(first)
    for response in first, shop.send():
        start, end = re.fullmatch(PROMISE, response.json()['detail']).groups()
        assert (response.status, response.get('X-Should-Retry'), response.get('Retry-After')) == (503, 'false', None)
        assert end == response.json()['finish_by'] == shown['finish_by']
        assert (seconds(start), seconds(end)) == (seconds(shown['updated']) + 120, seconds(shown['created']) + 600)
    assert len(shop.statuses) == 1 and not shop.is_listed(first) and not shown['needs_operator']
    assert f'will send it by itself, until {end}' in op(shop.gate, 'show', first.operation).stdout


def test_differing_retry_is_told_that_it_was_not_stored(shop):
    promised(shop, 'plain', 503)
    text = shop.send(amount=50).json()['detail']
    assert 'not stored' in text and 'may still be sent' in text and 'You can go on' not in text
    shop.open_search()
    eventually(lambda: [each['amount'] for each in shop.made] == [49])


@pytest.mark.parametrize('status', [201, 422, 429, 401])
def test_first_definite_response_is_relayed_and_nothing_follows(shop, status):
    shop.open_search()
    shop.plan('plain', status)
    response = shop.send()
    assert (response.status, shop.events) == (status, [status])
    assert shop.show(response)['due'] is None and not shop.is_listed(response)


@pytest.mark.every_case
@pytest.mark.parametrize('works', [False, True], ids=['before-the-work', 'after-the-work'])
def test_write_is_made_once_without_its_client(shop, works):
    first = promised(shop, 'plain', {'status': 502, 'works': works})
    shop.open_search()
    shop.wait(first, state='completed', finish_by=None)
    assert (shop.send().status, len(shop.made)) == (200 if works else 201, 1)
    assert not shop.is_listed(first) and not shop.warnings(first)


def test_each_resend_directly_follows_a_proof_of_absence(shop):
    """There are more attempts than the outbox would make."""
    first = promised(shop, 'plain', 503, 500, 429, LOST, 429)
    shop.open_search()
    shop.wait(first, state='completed')
    assert shop.events[shop.events.index('absent'):] == ['absent', 500, 'absent', 429, 'absent', LOST, 'absent', 429,
                                                         'absent', 201]
    assert (len(shop.made), shop.show(first)['forwarded']) == (1, 4)


def test_write_that_was_made_directly_after_a_429_is_not_sent(shop):
    first = promised(shop, 'plain', 503, {'status': 429, 'hold': (hold := Hold())})
    shop.open_search()
    hold.wait_entered()
    shop.made.append({'item': 'A'})
    hold.release()
    shop.wait(first, state='completed')
    assert shop.statuses == [503, 429]


def test_first_client_gets_the_result_if_the_first_probe_counts(own_shop):
    shop = own_shop({'plain': FINISH | {'probe': PROBE | {'settle': '0s'}}})
    shop.open_search()
    shop.plan('plain', 503)
    assert (shop.send().status, shop.events) == (201, [503, 'absent', 201])


@moves_stored_clock
def test_settle_applies_again_after_a_5xx_but_not_after_a_429(own_shop, clock):
    shop = own_shop()
    shop.open_search()
    first = promised(shop, 'slow', 503, 429, 500)
    clock.advance_stored(121)
    eventually(lambda: shop.statuses == [503, 429, 500] and shop.events[-1] == 500)
    shop.wait(first, state='unknown')
    # A retry that arrives as the resend ends shares its result, and starts no probe.
    eventually(lambda: 'finish_by' in shop.send().json() and shop.events[-1] == 'absent')
    assert shop.statuses == [503, 429, 500] and not shop.made
    clock.advance_stored(121)
    shop.wait(first, state='completed')
    assert len(shop.made) == 1


def test_definite_failure_is_a_background_failure_until_it_is_dismissed(shop):
    first = promised(shop, 'plain', 503, 422)
    shop.open_search()
    shop.wait(first, state='failed')
    assert (shop.send().status, shop.statuses) == (422, [503, 422])
    assert f'counterfoil op dismiss {first.operation}' in op(shop.gate, 'list', '--needs-operator').stderr
    assert shop.operate('dismiss', first).returncode == 0 and not shop.is_listed(first)
    assert shop.operate('dismiss', first).returncode == 1
    assert (shop.send(amount=48).status, len(shop.made)) == (201, 1)


@moves_stored_clock
def test_write_that_was_not_made_stays_listed_for_30_days(own_shop, clock):
    """Its client was told to go on. An ordinary failure beside it shows that a purge has run."""
    shop = own_shop()
    first = promised(shop, 'plain', 503, 422)
    shop.open_search()
    shop.wait(first, state='failed', unfinished=True)
    for days in 2, 27, 5:
        shop.plan('plain', 422)
        ordinary = shop.send('B')
        shop.gate.stop()
        clock.advance(days * 86400)
        shop.gate.restart()
        clock.advance(3600)  # nothing is purged for an hour after a gap
        eventually(lambda each=ordinary: shop.gate.operator(f'/api/operations/{each.operation}').status == 404)
        if days != 5:
            assert shop.is_listed(first)
    eventually(lambda: not shop.is_listed(first))


def test_corrected_write_ends_the_entry_of_a_rejected_one(shop):
    first = promised(shop, 'plain', 503, 422)
    shop.open_search()
    shop.wait(first, state='failed', unfinished=True)
    assert (shop.send(amount=48).status, shop.is_listed(first), len(shop.made)) == (201, False, 1)


def test_rejection_that_the_file_calls_a_duplicate_is_not_a_failure(shop):
    """The first attempt has arrived after all."""
    first = promised(shop, 'exists', 503, {'status': 409, 'works': True, 'body': {'error': 'exists'}})
    shop.open_search()
    shop.wait(first, state='completed')
    assert shop.statuses == [503, 409]


@pytest.mark.parametrize('remedy', ['retry', 'send', 'cancel'])
def test_401_leaves_the_absent_write_to_its_client_or_an_operator(shop, remedy):
    first = promised(shop, 'plain', 503, 401)
    shop.open_search()
    shop.wait(first, state='queued', will_send=False, remedies=['send', 'cancel'])
    assert shop.is_listed(first) and shop.statuses == [503, 401]
    if remedy == 'retry':
        assert shop.send(token='new').status == 201
    else:
        assert shop.operate(remedy, first).returncode == 0
    eventually(lambda: len(shop.made) == (remedy != 'cancel') and not shop.is_listed(first))


def test_401_of_the_probe_ends_it(shop):
    first = promised(shop, 'plain', 503)
    shop.search_status = 401
    shop.wait(first, state='unknown', unfinished=True, will_send=False)
    shop.open_search()
    shop.wait(first, state='queued')
    assert shop.is_listed(first) and shop.statuses == [503]


@pytest.mark.every_case
def test_deadline_ends_it_and_tells_the_operator(own_shop, upstream, clock, number, tmp_path):
    private_file(secret := tmp_path / 'secret', b'whsec_' + b'c2VjcmV0' * 6)
    upstream.always(hook := f'/hook/{number}', answer(204))
    shop = own_shop({'plain': {'finish': f'{DEADLINE_SECONDS}s'}}, notify={
        'url': upstream.url + hook, 'secret_file': str(secret), 'events': ['unknown'], 'unknown_after': '1h'})
    first = promised(shop, 'plain', 503)
    clock.advance_stored(DEADLINE_SECONDS)
    shop.wait(first, state='unknown', unfinished=True, finish_by=None, needs_operator=True)
    eventually(lambda: [(each.json()['type'], each.json()['data']['operation']) for each in upstream.seen(hook)] ==
               [('operation.unfinished', first.operation)])
    assert shop.is_listed(first) and 'finish_by' not in shop.send().json()
    eventually(lambda: shop.warnings(first) == ['the gateway could not finish it, and its outcome is unknown'])
    shop.open_search()
    clock.advance(120)
    shop.wait(first, state='queued', will_send=False)
    assert shop.is_listed(first) and shop.statuses == [503]
    eventually(lambda: shop.warnings(first)[1:] == ['it was not made, and the gateway will not send it by itself'])
    assert (shop.send().status, len(shop.made)) == (201, 1) and not shop.is_listed(first)


@moves_stored_clock
def test_retry_after_beyond_the_deadline_gets_the_usual_answer(own_shop, clock):
    shop = own_shop()
    shop.open_search()
    shop.plan('plain', {'status': 503, 'headers': [('Retry-After', '900')]})
    first = shop.send()
    assert (first.json()['status'], first.get('Retry-After'), first.get('X-Should-Retry')) == (503, '900', None)
    clock.advance_stored(601)
    shop.wait(first, unfinished=True)
    assert shop.events == [503]


@pytest.mark.parametrize('action, status, item', [('confirmed', 200, 'A'), ('tested', 500, 'untested')])
def test_write_that_cannot_be_proved_absent_gets_the_usual_answer(shop, action, status, item):
    shop.open_search()
    shop.plan(action, status)
    first = shop.send(item)
    assert (first.status, first.json()['status']) == (status, status) and 'finish_by' not in first.json()
    shop.wait(first, state='unknown', unfinished=True)
    assert shop.statuses == [status]


@pytest.mark.every_case
@pytest.mark.parametrize('is_approved', [False, True], ids=['direct', 'approved'])
@pytest.mark.parametrize('words', [['cancel'], ['resolve', '--did-not']], ids=['cancel', 'did-not'])
def test_operator_ends_it_and_nothing_is_sent(shop, words, is_approved):
    first = approved_and_unknown(shop, 503) if is_approved else promised(shop, 'plain', 503)
    assert shop.operate(words[0], first, *words[1:]).returncode == 0
    assert shop.show(first)['state'] == ('unknown' if words == ['cancel'] else 'queued')
    shop.open_search()
    shop.wait(first, state='queued', will_send=False, due=None)
    assert shop.statuses == [503] and not shop.is_listed(first) and not shop.warnings(first)
    assert (shop.send().status, len(shop.made)) == (201, 1)


def test_cancel_during_a_probe_leaves_it_to_the_next_one(shop, upstream):
    """That probe proves it absent, but its resend is refused. The write must not wait for the probe's lease."""
    first = promised(shop, 'plain', 503)
    upstream.always(f'/found/{shop.number}', held(hold := Hold(), shop.behaviour(shop.search)))
    hold.wait_entered()
    assert shop.operate('cancel', first).returncode == 0
    shop.open_search()
    hold.release()
    shop.wait(first, state='queued', will_send=False)
    assert shop.statuses == [503]


def test_client_cannot_cancel_it_and_hears_that_it_may_be_sent(shop):
    first = promised(shop, 'plain', 503)
    refusal = shop.gate.post(f'/.counterfoil/operations/{first.operation}/cancel',
                             headers=[('Counterfoil-Key', shop.key), ('Authorization', 'Bearer old')])
    assert refusal.slug == 'not-cancellable' and 'may still send it' in refusal.json()['detail']


def test_cancel_during_a_resend_stops_the_next_one(shop):
    first = promised(shop, 'plain', 503, {'status': 500, 'hold': (hold := Hold())})
    shop.open_search()
    hold.wait_entered()
    refusal = shop.operate('cancel', first, '--no-retry')
    assert refusal.returncode == 1 and 'may still send it' in refusal.stderr
    assert shop.operate('cancel', first).returncode == 0
    hold.release()
    shop.wait(first, state='queued', will_send=False)
    assert shop.statuses == [503, 500]


def test_finishing_does_not_restart_with_its_clients_retry(shop):
    first = promised(shop, 'plain', 503, 500)
    assert shop.operate('resolve', first, '--did-not').returncode == 0
    again = shop.send()
    assert (again.status, again.operation) == (500, first.operation)
    shop.open_search()
    shop.wait(first, state='queued', will_send=False, due=None)
    assert shop.statuses == [503, 500]


def test_resolving_by_probe_does_not_end_it(own_shop):
    shop = own_shop({'plain': FINISH | {'probe': PROBE | {'every': '30s'}}})
    first = promised(shop, 'plain', 503)
    shop.open_search()
    shop.operate('resolve', first, '--probe')
    shop.wait(first, state='completed')
    assert len(shop.made) == 1


def test_removing_the_setting_ends_it_for_good(own_shop):
    shop = own_shop()
    first = promised(shop, 'plain', 503)
    shop.reload(ACTIONS | {'plain': {}})
    shop.wait(first, unfinished=True)
    shop.reload(ACTIONS)
    shop.open_search()
    shop.wait(first, state='queued', will_send=False)
    assert shop.statuses == [503]


def test_adding_the_setting_revives_no_earlier_write(own_shop):
    shop = own_shop({'plain': {}})
    shop.plan('plain', 503)
    first = shop.send()
    shop.reload({'plain': FINISH})
    shop.open_search()
    shop.wait(first, state='queued', due=None)
    assert shop.statuses == [503] and not shop.is_listed(first)


def test_deadline_comes_from_the_loaded_file(own_shop):
    shop = own_shop()
    first = promised(shop, 'plain', 503)
    shop.reload(ACTIONS | {'plain': {'finish': '20m'}})
    eventually(lambda: seconds(shop.send().json()['finish_by']) == seconds(first.json()['finish_by']) + 600)


@pytest.mark.parametrize('works', [False, True], ids=['before-the-work', 'after-the-work'])
def test_gateway_that_is_killed_during_a_resend_probes_again(own_shop, works):
    shop = own_shop()
    first = promised(shop, 'plain', 503, {'status': LOST, 'works': works, 'hold': (hold := Hold())})
    shop.open_search()
    hold.wait_entered()
    shop.gate.kill9()
    hold.release()
    eventually(lambda: len(shop.made) == works)
    shop.gate.restart()
    shop.wait(first, state='completed')
    assert len(shop.made) == 1


def test_approved_write_is_finished_without_a_second_approval(shop):
    first = approved_and_unknown(shop, 503, 429)
    assert 'finish_by' in shop.send().json()
    shop.open_search()
    shop.wait(first, state='completed')
    assert (shop.send().status, len(shop.made)) == (201, 1)


def test_changed_approval_rule_ends_it(own_shop):
    shop = own_shop()
    first = approved_and_unknown(shop, 503)
    shop.reload(ACTIONS | {'approved': FINISH | {'approval': {'when': 'always', 'approvers': 2}}})
    shop.open_search()
    shop.wait(first, state='queued', unfinished=True)
    assert shop.statuses == [503]


def test_queueing_lock_keeps_a_later_write_behind_it(shop):
    first = promised(shop, 'queue', 503, 429, 500)
    later = shop.send('B', headers=[('Prefer', 'wait=0')])
    shop.open_search()
    shop.wait(later, state='completed')
    assert [each['item'] for each in shop.made] == ['A', 'B'] and shop.show(first)['state'] == 'completed'


@pytest.mark.parametrize('action, refusal', [('locked', 'lock-held'), ('capped', 'cap-exceeded')])
def test_write_keeps_its_lock_and_cap_after_a_429(shop, action, refusal):
    first = promised(shop, action, 503, {'status': 429, 'headers': [('Retry-After', '300')]})
    shop.open_search()
    shop.wait(first, state='unknown', upstream_status=429)
    assert shop.send('B').slug == refusal and shop.statuses == [503, 429]


def test_released_lock_ends_it(shop):
    first = promised(shop, 'locked', 503)
    assert shop.operate('release', first).returncode == 0
    shop.open_search()
    shop.wait(first, state='queued', unfinished=True)
    assert shop.statuses == [503]


def test_lookup_also_precedes_a_resend(shop, upstream, number):
    upstream.plan(f'/lookup/{number}', answer(404, works=False), answer(200, body=b'{"item": "A"}', works=False))
    first = promised(shop, 'looked_up', 503)
    shop.open_search()
    shop.wait(first, state='completed')
    assert (shop.send().json(), shop.statuses) == ({'item': 'A'}, [503])


def test_accepted_job_completes_it(shop, upstream, number):
    upstream.always(f'/job/{number}', answer(200, body=b'{"state": "running"}', works=False))
    first = promised(shop, 'job', 503, 202)
    shop.open_search()
    shop.wait(first, state='running', finish_by=None, will_send=None)
    assert (shop.send().status, len(shop.made)) == (202, 1)


@moves_stored_clock
def test_finished_write_without_an_id_is_replayed_only_for_its_time(own_shop, clock):
    shop = own_shop()
    first = promised(shop, 'content', 503)
    shop.open_search()
    shop.wait(first, state='completed')
    shown = shop.show(first)
    assert seconds(shown['rules']['unique']['until']) == seconds(shown['updated']) + 600
    for _ in range(11):  # the store doubts one large step
        clock.advance_stored(55)
        shop.gate.get('/.counterfoil/operations', headers=[('Counterfoil-Key', shop.key)])
    assert (shop.send().status, len(shop.made)) == (201, 2)


def test_pause_delays_the_resend(own_shop, upstream):
    upstream.always('/', answer(503, works=False))
    shop = own_shop(pause=True)
    shop.plan('plain', 503, 503, 503)
    writes = [shop.send(item) for item in 'ABC']
    assert shop.send('D').slug == 'not-sent'
    shop.open_search()
    eventually(lambda: shop.events.count('absent') >= 6)
    assert shop.statuses == [503] * 3
    upstream.always('/', answer(200, works=False))
    for write in writes:
        shop.wait(write, state='completed')
    assert sorted(each['item'] for each in shop.made) == ['A', 'B', 'C']


@pytest.mark.skipif(ON_POSTGRES, reason='tests/cluster restores PostgreSQL')
def test_restore_ends_it_also_after_the_acknowledgement(own_shop):
    shop = own_shop()
    first = promised(shop, 'plain', 503)
    shop.gate.stop()
    assert command('restore', '--in-place', '--data', shop.gate.data).returncode == 0
    shop.gate.restart()
    assert command('restore', '--acknowledge', '--data', shop.gate.data).returncode == 0
    shop.open_search()
    shop.wait(first, state='queued', unfinished=True)
    assert shop.statuses == [503]


@pytest.mark.every_case
@pytest.mark.parametrize('error, rules, upstream_settings', [
    ('needs unique', {'unique': None}, {}),
    ('needs a probe,', {'probe': None}, {}),
    ('needs a probe that can prove absence', {'probe': {key: PROBE[key] for key in ('get', 'found')}}, {}),
    ('must be longer than probe.settle', {'probe': PROBE | {'settle': '10m'}}, {}),
    ('must not exceed unique.for', {'unique': {'by': ['item'], 'for': '9m'}}, {}),
    ('needs unique.for', ACTIONS['content'] | {'unique': {'per': 'content'}}, {}),
    ('cannot be combined with the outbox', {'dispatch': 'outbox'}, {}),
    ('cannot be combined with a downstream_key', {'downstream_key': 'Idempotency-Key'}, {}),
    ('cannot be combined with a downstream_key', {}, {'downstream_key': 'Idempotency-Key'}),
    ('cannot be combined with a downstream_key', {}, {'profile': 'stripe'}),
    ('cannot be combined with rejects_repeat', ACTIONS['content'] | {'rejects_repeat': 'same_marker'}, {}),
    ('needs a route', {'route': None, 'tool': 'shop/refund', 'probe': None}, {})])
def test_file_that_could_not_finish_a_write_does_not_load(upstream, tmp_path, error, rules, upstream_settings):
    settings = file(upstream, {'refund': FINISH | rules}) | {'mcp_servers': {'shop': {}}}
    settings['upstreams']['default'] |= upstream_settings
    (tmp_path / 'file').write_text(json.dumps(settings))
    checked = command('config', 'check', tmp_path / 'file')
    assert checked.returncode and f'finish {error}' in checked.stderr, checked.stderr


@pytest.mark.every_case
@pytest.mark.parametrize('rules, warns', [({'timeout': '10m'}, True), ({'timeout': '9m'}, False)],
                         ids=['long', 'short'])
def test_timeout_that_leaves_no_time_to_finish_is_warned_of(upstream, tmp_path, rules, warns):
    (tmp_path / 'file').write_text(json.dumps(file(upstream, {'refund': FINISH | rules})))
    checked = command('config', 'check', tmp_path / 'file')
    assert (checked.returncode, 'a request that hangs' in checked.stderr) == (0, warns), checked.stderr


def test_finish_that_shortens_the_default_timeout_too_far_is_warned_of(upstream, tmp_path):
    rules = FINISH | {'finish': '130s', 'probe': PROBE | {'settle': '2m'}}
    (tmp_path / 'file').write_text(json.dumps(file(upstream, {'refund': rules})))
    checked = command('config', 'check', tmp_path / 'file')
    assert checked.returncode == 0 and 'a timeout of only 5 s' in checked.stderr, checked.stderr
