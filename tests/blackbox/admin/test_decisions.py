"""A decision applies only to the revision that it names, and is on record with its author and reason."""
import json
import pathlib
from collections.abc import Callable

import pytest

from harness.client import assert_problem
from harness.gate import Gate, command
from harness.people import Person, person
from harness.rules import at_once, money, needed, op, ruled, said
from harness.upstream import Upstream, drop
from harness.waiting import eventually

pytestmark = pytest.mark.idempotency_keys  # the actions have business keys

KEY = {'unique': {'by': ['n']}}
ACTIONS = {
    'pay': {'route': 'POST /pay/{n}', **KEY},
    'later': {'route': 'POST /later/{n}', 'dispatch': 'outbox', **KEY},
    'deploy': {'route': 'POST /deploy/{n}', 'lock': {'on': ['n'], 'scope': 'global', 'held': 'queue'}},
    'refund': {'route': 'POST /refund/{n}', 'fields': {'order': needed(), **money()},
               'approval': {'when': 'always', 'approvers': 2, 'by': {'roles': ['operator']}}},
}


@pytest.fixture(scope='module')
def config_of_file(upstream: Upstream) -> str:
    return ruled(upstream, ACTIONS, accounts={'from': 'key'}, audit={'checkpoint_interval': '1s'})


class Desk:
    """Two operators of all accounts, and the agents of two accounts."""

    def __init__(self, gate: Gate, upstream: Upstream) -> None:
        self.gate, self.upstream = gate, upstream
        self.ana, self.ben = (person(gate, name, 'operator', all_accounts=True)
                              for name in ('ana', 'ben'))
        self.agents = {name: gate.key(name, 'bot')['key'] for name in ('acme', 'other')}

    def send(self, path: str, account: str = 'acme', **body: object):
        return self.gate.post(path, 'key-' + path + account, account='Bearer ' + self.agents[account], json=body,
                              headers={'Prefer': 'wait=0'})

    def reach(self, state: str, path: str, *plan: object, **body: object) -> str:
        self.upstream.plan(path, *plan)
        id = self.send(path, **body).operation
        eventually(lambda: self.show(id)['state'] == state)
        return id

    def show(self, id: str) -> dict:
        return self.ana.ask('/api/operations/' + id).json()


@pytest.fixture
def desk(gate: Gate, upstream: Upstream) -> Desk:
    return Desk(gate, upstream)


def decide(who: Person, id: str, verb: str, **body: object):
    return who.ask(f'/api/operations/{id}/{verb}', 'POST', {'why': 'as agreed', **body})


def unknown(desk: Desk, n: int) -> str:
    return desk.reach('unknown', f'/pay/{n}', drop())


def resolved(**response: str) -> Callable[[Desk, int], str]:
    def prepare(desk: Desk, n: int) -> str:
        id = unknown(desk, n)
        assert decide(desk.ben, id, 'resolve', happened=True, why='earlier', **response).status == 200
        return id
    return prepare


def failed_in_background(desk: Desk, n: int) -> str:
    return desk.reach('failed', f'/later/{n}', said({}, 402, works=False), card='declined')


def unapproved(desk: Desk, n: int, amount: int = 3000) -> str:
    return desk.reach('awaiting_approval', f'/refund/{n}', order='A', amount=amount, currency='EUR')


DECISIONS = {
    'resolved': (unknown, 'resolve', {'happened': False, 'retry': True}),
    'response_added': (resolved(), 'resolve', {'happened': True, 'response': '{"total": 1}'}),
    'response_replaced': (resolved(response='{"total": 1}'), 'resolve', {'happened': True, 'response': '{"total": 1}'}),
    'reference_added': (resolved(), 'reference', {'reference': 'pay_1'}),
    'business_key_freed': (resolved(), 'repeat', {'free_key': True}),
    'erased': (resolved(), 'erase', {}),
    'dismissed': (failed_in_background, 'dismiss', {}),
    'cancelled': (unapproved, 'cancel', {}),
    'lock_forced': (lambda desk, n: desk.reach('unknown', f'/deploy/{n}', drop()), 'release', {}),
}


@pytest.mark.every_case
@pytest.mark.parametrize('event', DECISIONS)
def test_one_of_several_clicks_counts_and_is_in_the_proof(desk: Desk, number: int, tmp_path: pathlib.Path,
                                                          event: str) -> None:
    prepare, verb, body = DECISIONS[event]
    id = prepare(desk, number)
    before = desk.show(id)
    replies = at_once(6, lambda _: decide(desk.ana, id, verb, revision=before['revision'], **body))
    assert sorted(reply.slug or '' for reply in replies) == [''] + ['operation-changed'] * 5
    [decision] = desk.show(id)['attempts'][len(before['attempts']):]
    assert (decision['by'], decision['agent']) == ('operator', 'ana') and decision['note'].endswith('; as agreed')
    assert op(desk.gate, 'explain', id, '--proof', str(tmp_path / 'proof')).returncode == 0
    vkey = (desk.gate.data / 'keys/audit.vkey').read_text().strip()
    proof = command('audit', 'verify', '--proof', str(tmp_path / 'proof'), '--vkey', vkey)
    assert proof.returncode == 0 and event in (line := proof.stdout.splitlines()[-1])
    assert line.endswith(f'by ana {desk.ana.id}: as agreed')
    [entry] = [each for each in desk.ana.ask(f'/api/audit?operation={id}&event={event}').json()['entries']]
    assert (entry['agent'], entry['reason']) == ('ana', 'as agreed')


def test_retries_keep_the_revision_and_a_resend_changes_it(desk: Desk, number: int) -> None:
    id = unknown(desk, number)
    seen = desk.show(id)['revision']
    desk.send(f'/pay/{number}')
    assert eventually(lambda: (now := desk.show(id))['attempt_count'] == 2 and now)['revision'] == seen
    assert decide(desk.ben, id, 'resolve', happened=False, retry=True, revision=seen).status == 200
    assert unknown(desk, number) == id
    for stale in seen, '':
        assert_problem(decide(desk.ana, id, 'resolve', happened=False, retry=True, revision=stale), 409,
                       'operation-changed', operation=False)
    desk.send(f'/pay/{number}')
    assert (desk.show(id)['state'], desk.upstream.effects(f'/pay/{number}')) == ('unknown', 2)


def test_replacement_says_what_changed_and_spares_a_colleagues(desk: Desk, number: int) -> None:
    id = resolved(response='{"id": "first", "total": 1, "same": 1}')(desk, number)
    seen = desk.show(id)['revision']
    replaced = decide(desk.ben, id, 'resolve', happened=True, revision=seen,
                      response='{"id": "second", "total": 2, "same": 1}').json()
    assert replaced['attempts'][-1]['note'] == (
        'replaced the response, changing /id, /total (its reference was first); as agreed')
    for check in {'dry_run': True}, {}:
        assert decide(desk.ana, id, 'resolve', happened=True, revision=seen, response='{"id": "third"}',
                      **check).slug == 'operation-changed'
    assert desk.send(f'/pay/{number}').json()['id'] == 'second' and replaced['revision'] == desk.show(id)['revision']


def test_bulk_resolution_skips_a_changed_write(desk: Desk, number: int) -> None:
    ids = [desk.reach('unknown', f'/deploy/{number}{n}x', drop()) for n in range(2)]

    def resolve_all(operations: list, **more: object) -> list[dict]:
        return desk.ana.ask('/api/operations/resolve', 'POST', {
            'operations': operations, 'happened': True, 'why': 'seen', **more}).json()['results']
    seen = [{'id': each['id'], 'revision': each['revision']} for each in resolve_all(ids, dry_run=True)]
    assert decide(desk.ben, ids[0], 'release').status == 200
    assert [each['result'] for each in resolve_all(seen)] == ['changed', 'resolved']
    assert [desk.show(id)['state'] for id in ids] == ['unknown', 'completed']


def test_approver_must_have_seen_the_other_approval(desk: Desk, number: int) -> None:
    def answer(who: Person, verb: str, seen: dict):
        return who.ask(f'/api/approvals/{id}/{verb}', 'POST', {
            'fingerprint': seen['fingerprint'], 'revision': seen['operation']['revision'], 'why': 'checked'})
    id = unapproved(desk, number)
    seen, outsider = desk.ana.see(id), person(desk.gate, 'cy')
    assert seen['may_decide'] and not outsider.see(id)['may_decide'] and not outsider.waiting()[0]['may_decide']
    assert answer(desk.ana, 'approve', seen).status == 200
    assert [answer(desk.ben, verb, seen).slug for verb in ('approve', 'deny')] == ['operation-changed'] * 2
    assert (desk.show(id)['state'], desk.upstream.effects(f'/refund/{number}')) == ('awaiting_approval', 0)
    assert answer(desk.ben, 'approve', desk.ben.see(id)).status == 200
    eventually(lambda: desk.show(id)['state'] == 'completed')
    later = desk.ana.see(unapproved(desk, f'{number}b', 4000))
    assert (later['previous']['amounts'], later['amounts']) == ({'/amount': '30.00 EUR'}, {'/amount': '40.00 EUR'})


def test_account_sees_the_foreign_lock_that_it_waits_for(desk: Desk, number: int) -> None:
    def locks() -> list[dict]:
        return [lock for lock in waiter.ask('/api/locks').json()['locks'] if lock['name'] == f'n={number}']
    holder, waiter = desk.reach('unknown', f'/deploy/{number}', drop()), person(desk.gate, 'di', account='other')
    assert locks() == []
    queued = desk.send(f'/deploy/{number}', 'other').operation
    [lock] = locks()
    assert (lock['waiters'], lock['account'], lock['holder']['id']) == ([queued], None, None)
    assert 'acme' not in json.dumps(lock) and desk.show(holder)['rules']['lock']['waiting'] == 1


def test_failed_background_write_shows_what_was_sent(desk: Desk, number: int) -> None:
    id = failed_in_background(desk, number)
    assert json.loads(desk.show(id)['request_preview']['body']) == {'card': 'declined'}
    assert decide(desk.ana, id, 'erase').status == 200 and 'request_preview' not in desk.show(id)


def test_request_for_a_probe_is_among_the_operations_entries(desk: Desk, number: int) -> None:
    id = unknown(desk, number)
    desk.ana.ask('/api/operations/resolve', 'POST', {'operations': [id], 'probe': True, 'why': 'after the outage'})
    [entry] = eventually(lambda: desk.ana.ask(f'/api/audit?operation={id}&event=probe_requested').json()['entries'])
    assert (entry['agent'], entry['reason']) == ('ana', 'after the outage')
