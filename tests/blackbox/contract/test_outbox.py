"""The outbox says whether it will send a write, and loses none silently."""
import json

import pytest

from harness.clock import stored_seconds
from harness.gate import command
from harness.rules import op, op_json
from harness.upstream import Hold, answer
from harness.waiting import eventually
from harness.webhooks import private_file

from .finishing import PROBE, Shop, file

OUTBOX, NO_WAIT = {'dispatch': 'outbox'}, [('Prefer', 'wait=0')]
ACTIONS = {'outbox': OUTBOX, 'keyed': OUTBOX | {'unique': None}, 'sync': {},
           'deduplicated': OUTBOX | {'downstream_key': 'Idempotency-Key', 'probe': None},
           'marked': OUTBOX | {'rejects_repeat': 'same_request', 'marker': {'at': '/marker'}, 'fields': None,
                               'probe': PROBE | {'get': '/found/{case}?item={marker}'}},
           'versioned': OUTBOX | {'fields': {'item': {'type': 'string'}, 'version': {'type': 'integer'}},
                                  'unknown_fields': 'keep', 'probe': None,
                                  'lock': {'on': ['case'], 'held': 'queue', 'version': 'version'}}}


@pytest.fixture(scope='module')
def config_of_file(upstream):
    return json.dumps(file(upstream, ACTIONS))


@pytest.fixture
def shop(gate, upstream, number):
    return Shop(gate, upstream, number)


def leave(shop, action, *plans, **options):
    """The client has gone before the first attempt ends."""
    first, *rest = plans
    shop.plan(action, {'status': first, 'hold': (hold := Hold())}, *rest)
    response = shop.send(headers=NO_WAIT, **options)
    hold.wait_entered()
    shop.gate.wait_gauge('waiters', 0)
    hold.release()
    return response


@pytest.mark.parametrize('action', ['outbox', 'keyed'])
@pytest.mark.parametrize('plans', [[429, 402], [429, 403], [429] * 3], ids=str)
def test_write_that_ends_unmade_is_listed_until_its_client_hears(shop, token, action, plans):
    first = leave(shop, action, *plans, key=token)
    shop.wait(first, state='failed', needs_operator=True, remedies=['dismiss'])
    assert shop.is_listed(first) and json.loads(command('status', '--json', '--data', shop.gate.data).stdout)['stalled']
    assert shop.send(key=token).status >= 400 and shop.statuses == plans
    assert not shop.is_listed(first)


def test_write_that_awaits_a_retry_after_a_401_is_listed(shop):
    first = leave(shop, 'outbox', 429, 401)
    shop.wait(first, state='queued', will_send=False, remedies=['send', 'cancel'])
    assert shop.is_listed(first)
    assert (shop.send(token='new').status, len(shop.made), shop.is_listed(first)) == (201, 1, False)


@pytest.mark.parametrize('status', [402, 401])
def test_failure_that_its_client_gets_is_not_listed(shop, status):
    shop.plan('outbox', {'status': status, 'hold': (hold := Hold())})
    with shop.gate.connect() as connection:
        headers = [('Counterfoil-Key', shop.key), ('Content-Type', 'application/json')]
        connection.send_request('POST', shop.path, headers, b'{"item": "A", "amount": 49, "currency": "EUR"}')
        hold.wait_entered()
        shop.gate.wait_gauge('waiters', 1)
        hold.release()
        response = connection.read_response()
    assert response.status == status and not shop.is_listed(response) and not shop.warnings(response)


def test_status_query_ends_the_entry(shop, token):
    shop.wait(first := leave(shop, 'keyed', 402, key=token), needs_operator=True)
    shop.gate.get(f'/.counterfoil/operations/{first.operation}',
                  headers=[('Counterfoil-Key', shop.key), ('Authorization', 'Bearer old')])
    assert not shop.is_listed(first)


def test_write_whose_lock_has_moved_on_is_listed(shop):
    shop.plan('versioned', {'status': 201, 'hold': (hold := Hold())})
    shop.send('A', headers=NO_WAIT, version=0)
    hold.wait_entered()
    late = shop.send('B', headers=NO_WAIT, version=0)
    hold.release()
    shop.wait(late, state='cancelled', remedies=['dismiss'])
    assert shop.is_listed(late) and len(shop.made) == 1


def test_list_has_ended_and_pending_writes_in_order_across_pages(shop):
    statuses = [402, 500, 201, 402, 402, 500]
    writes = [leave(shop, 'outbox', status, item=f'item-{n}') for n, status in enumerate(statuses)]
    for write, state in zip(writes, ['failed', 'unknown', 'completed', 'failed', 'failed', 'unknown']):
        shop.wait(write, state=state)
    listed, cursor = [], []
    while cursor is not None:
        page = op_json(shop.gate, 'list', '--needs-operator', '--account', f'shop-{shop.number}', '--limit', '2',
                       *cursor)
        listed += [each['id'] for each in page['operations']]
        cursor = page['next'] and ['--cursor', page['next']]
    assert listed == [write.operation for write in reversed(writes) if write is not writes[2]]


def test_rejected_resend_frees_the_business_key(shop):
    first = leave(shop, 'outbox', 503, 422)
    shop.open_search()
    shop.wait(first, state='failed')
    assert (shop.send(amount=48).status, shop.statuses) == (201, [503, 422, 201])


def test_rejected_resend_stays_unknown_if_the_upstream_rejects_repeats(shop):
    """The rejection may mean that the first attempt has arrived, so the business key stays taken."""
    first = leave(shop, 'marked', 503, 422)
    shop.open_search()
    eventually(lambda: 422 in shop.events and shop.events[-1] == 'absent' or shop.show(first)['state'] == 'failed')
    shop.wait(first, state='unknown', will_send=False)
    assert shop.statuses == [503, 422]
    shop.plans[:] = [422] * 9  # any retry may resend the stored request
    # Which refusal it gets depends on whether its probe has queued that resend by then.
    assert shop.send(amount=48, headers=NO_WAIT).slug in ('outcome-unknown', 'operation-running', 'request-differs')
    assert {request.json()['amount'] for request in shop.upstream.seen(shop.path)} == {49}


def test_write_that_is_absent_after_its_last_attempt_gives_way_to_a_correction(shop):
    first = leave(shop, 'outbox', *[500] * 4)
    shop.open_search()
    shop.wait(first, state='queued', will_send=False, needs_operator=True)
    assert (shop.send(amount=48).status, shop.statuses) == (201, [500] * 4 + [201])
    assert [each['amount'] for each in shop.made] == [48] and not shop.is_listed(first)


def test_write_whose_resends_do_not_execute_is_left_to_its_client(shop):
    first = leave(shop, 'outbox', 503, 429, 429, 429)
    shop.open_search()
    shop.wait(first, state='unknown', will_send=False, needs_operator=True)
    assert (shop.send(amount=48).status, shop.statuses) == (201, [503, 429, 429, 429, 201])
    assert [each['amount'] for each in shop.made] == [48]


def test_sender_of_an_unknown_write_is_told_that_it_will_be_sent(shop):
    shop.plan('outbox', 502)
    first = shop.send()
    assert (first.status, first.slug) == (502, 'outcome-unknown') and 'will send it' in first.json()['detail']
    assert 'the gateway will send it by itself' in op(shop.gate, 'show', first.operation).stdout
    shop.open_search()
    shop.wait(first, state='completed')


def test_cancel_stops_an_unknown_write_but_does_not_report_it_as_cancelled(shop):
    shop.wait(first := leave(shop, 'outbox', 503), state='unknown', will_send=True)
    done = shop.operate('cancel', first)
    assert done.returncode == 1 and 'no longer send it' in done.stderr
    shop.open_search()
    shop.wait(first, state='queued', will_send=False, due=None)
    assert shop.statuses == [503] and not shop.is_listed(first)
    assert (shop.send().status, len(shop.made)) == (201, 1)


def test_cancel_also_stops_resends_under_a_downstream_key(shop):
    shop.wait(first := leave(shop, 'deduplicated', *[503] * 20), state='unknown', will_send=True)
    eventually(lambda: 'no longer send it' in shop.operate('cancel', first).stderr)
    sent = len(shop.statuses)
    shop.wait(first, state='unknown', will_send=False, due=None)
    assert len(shop.statuses) == sent


def test_cancel_still_refuses_an_unknown_write_of_its_client(shop):
    shop.plan('sync', 503)
    done = shop.operate('cancel', shop.send())
    assert done.returncode == 1 and 'only an unsent operation' in done.stderr


def test_write_that_is_absent_after_its_for_is_listed_but_not_notified(start_gate, upstream, number, clock, tmp_path):
    seconds = stored_seconds(2)
    private_file(secret := tmp_path / 'secret', b'whsec_' + b'c2VjcmV0' * 6)
    upstream.always(hook := f'/hook/{number}', answer(204))
    action = OUTBOX | {'unique': {'per': 'content', 'for': f'{seconds}s'}, 'marker': {'at': '/marker'}, 'fields': None,
                       'probe': {'get': '/found/{case}?item={marker}', 'found': {'status': 200},
                                 'absent': {'status': 404}, 'settle': '1ms', 'every': '100ms'}}
    settings = file(upstream, {'content': action}, notify={'url': upstream.url + hook, 'secret_file': str(secret)})
    shop = Shop(start_gate(upstream, json.dumps(settings), env=clock.env), upstream, number)
    shop.wait(first := leave(shop, 'content', 503), state='unknown')
    clock.advance_stored(seconds + 1)
    shop.wait(first, will_send=False)
    shop.open_search()
    clock.advance(60)
    shop.wait(first, state='cancelled', remedies=['dismiss'])
    assert shop.statuses == [503] and shop.is_listed(first) and not upstream.seen(hook)
