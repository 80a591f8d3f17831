"""A retry is the same write, whatever the settings have become since its first attempt."""
from concurrent.futures import ThreadPoolExecutor, as_completed

import pytest

from harness.keyless import Keyless, assert_ran, assert_replayed, assert_stopped
from harness.people import Person
from harness.rules import MEDIA, needed, ruled
from harness.upstream import answer, drop

ROUTE = {'route': 'POST /things/{n}'}
FIELDS = {**ROUTE, 'fields': {'name': needed(), 'size': {'type': 'integer', 'default': 1},
                              'at': {'type': 'integer', 'server_assigned': True}}}
APPROVED = {**FIELDS, 'approval': {'when': 'always'}}


@pytest.fixture
def start(start_gate, upstream, account, number):
    """start(ACTION) returns a client. Its change(ACTION) restarts the gateway with other names for everything."""
    def settings(name, action, **top):
        actions = {name: {**action, 'upstream': name}} if action else {}
        return ruled(upstream, actions, upstreams={each: {'url': upstream.url} for each in ('default', name)},
                     without_token='generate', client_mode='auto', **top)

    def begin(action, **top):
        def change(action):
            client.gate.stop()
            client.gate = start_gate(upstream, settings('second', action, **top), data=client.gate.data)

        client = Keyless(start_gate(upstream, settings('first', action, **top)), upstream, account, f'/things/{number}')
        client.change = change
        return client
    return begin


@pytest.mark.parametrize('before, after', [
    (None, FIELDS), (FIELDS, None), (None, {**FIELDS, 'unique': {'by': ['name']}}),
    (None, {**ROUTE, 'headers': ['Accept']}), (None, APPROVED),
], ids=['added', 'removed', 'business key', 'selected header', 'approval'])
def test_lost_and_unknown_writes_survive_an_action(start, before, after):
    client, accept = start(before), {'Accept': 'application/problem+json'}
    client.upstream.plan(client.path, drop())
    assert client.write(name='unknown', headers=accept).status == 504
    client.lose(headers=accept)
    client.change(after)
    assert_stopped(client.write(name='unknown', headers=accept), 'outcome-unknown')
    assert_replayed(client.write(headers=accept))
    assert client.effects == 2


def test_retries_in_two_forms_do_not_share_a_result(start):
    client, first = start(FIELDS), b'{"name": "a", "at": 1}'
    connection, hold = client.start(headers=MEDIA, body=first)
    connection.close()
    with ThreadPoolExecutor() as pool:
        # Once one of these is rejected, the other is known to wait for the result.
        retries = as_completed([pool.submit(client.write, headers=MEDIA, body=b'{"name": "a", "at": 2}')
                                for _ in range(2)])
        try:
            assert_stopped(next(retries).result(), 'operation-running')
            assert_stopped(client.write(headers=MEDIA, body=first), 'operation-running')
        finally:
            hold.release()
        assert_replayed(next(retries).result())
    assert client.effects == 1


def test_server_assigned_field_survives_new_names(start):
    client = start(FIELDS)
    client.lose(headers=MEDIA, body=b'{"name": "a", "at": 1}')
    client.change(FIELDS)
    assert_replayed(client.write(headers=MEDIA, body=b'{"name": "a", "at": 2, "size": 1}'))
    assert_stopped(client.write(headers=MEDIA, body=b'{"name": "a", "at": 1}'), 'possible-repeat')
    assert client.effects == 1


def test_selected_header_tells_writes_apart(start):
    client = start({**ROUTE, 'headers': ['Accept']})
    client.lose(headers={'Accept': 'a/a'})
    assert_ran(client.write(headers={'Accept': 'b/b'}))
    assert client.effects == 2


def test_pending_approval_is_joined_without_its_action_at_any_age(start):
    client = start(APPROVED, repeat_window='0s')
    pending = client.write().operation
    client.change(None)
    retry = client.write()
    assert (retry.slug, retry.operation, client.effects) == ('approval-pending', pending, 0)
    assert Person(client.gate).deny(pending).status == 200


def test_unsent_write_does_not_bypass_a_new_rule(start):
    client = start(None)
    client.upstream.plan(client.path, answer(429, works=False))
    unsent = client.write().operation
    client.change({**FIELDS, 'unique': {'by': ['name']}})
    retry = client.write()
    assert_ran(retry)
    assert retry.operation != unsent and client.write().outcome == 'reused' and client.effects == 1
